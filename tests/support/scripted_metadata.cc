#include "tests/support/scripted_metadata.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "namespace/operations/queries.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/run_set.h"
#include "rpc/chunk_token.h"
#include "tests/common/require.h"
#include "tests/support/memory_metaserver.h"

namespace cairn::testing {

namespace {

constexpr Duration kTickInterval = std::chrono::milliseconds(20);
constexpr Duration kAnswerPatience = std::chrono::seconds(20);

using Message = google::protobuf::MessageLite;

// A call whose answer goes to a function. `response` is null if the call has failed.
class CapturedCall final : public ServerCall {
 public:
  using Done = std::function<void(const Status& status, const Message* response)>;
  CapturedCall(std::string body, PeerIdentity peer, Done done)
      : body_(std::move(body)), peer_(std::move(peer)), done_(std::move(done)) {}

  std::string_view body() const override { return body_; }
  const Payload& payload() const override { return payload_; }
  const PeerIdentity& peer() const override { return peer_; }
  Deadline deadline() const override { return Deadline::After(kAnswerPatience); }
  void Reply(const Message& response, Payload) override { done_(OkStatus(), &response); }
  void Fail(const Status& status) override { done_(status, nullptr); }

 private:
  const std::string body_;
  const Payload payload_;
  const PeerIdentity peer_;
  const Done done_;
};

template <typename Request>
Request RequestOf(const ServerCall& call) {
  Request request;
  CAIRN_CHECK(request.ParseFromString(std::string(call.body())));
  return request;
}

std::shared_ptr<Message> CopyOf(const Message& message) {
  std::shared_ptr<Message> copy(message.New());
  copy->CheckTypeAndMergeFrom(message);
  return copy;
}

v1::SetAttributesRequest TruncateRequest(InodeId inode, uint64_t size) {
  v1::SetAttributesRequest request;
  request.set_inode(inode.value);
  request.set_size(size);
  return request;
}

}  // namespace

// The machine's clock, whose wall time a test can move.
class ScriptedMetadata::ShiftedClock final : public Clock {
 public:
  explicit ShiftedClock(std::chrono::seconds offset) : offset_seconds_(offset.count()) {}
  BootTime Now() const override { return SystemClock().Now(); }
  WallTime WallNow() const override {
    WallTime now = SystemClock().WallNow();
    now.seconds += offset_seconds_;
    return now;
  }
  void Advance(Duration by) { offset_seconds_ += by / std::chrono::seconds(1); }

 private:
  std::atomic<int64_t> offset_seconds_;
};

ScriptedMetadata::ScriptedMetadata(FaultScript* script, std::chrono::seconds clock_offset,
                                   uint32_t cluster_version)
    : script_(script),
      clock_(std::make_unique<ShiftedClock>(clock_offset)),
      leader_(std::make_unique<MemoryMetaserver>(
          entries_, *clock_, Term(1), nullptr,
          NewCluster{.version = cluster_version, .chunk_size = kMinChunkSize})) {
  ticker_.Start("test-ticker", kTickInterval, [this] { Tick(); });
}

ScriptedMetadata::~ScriptedMetadata() {
  ticker_.Stop();
}

// The fake chunkservers need no time to learn of a fence.
void ScriptedMetadata::Tick() {
  absl::MutexLock lock(&mu_);
  leader_->service().keeper().TendLeases(/*passed_fences=*/UINT64_MAX);
}

// ---- Calls of mounts ----

void ScriptedMetadata::Register(Dispatcher& dispatcher) {
  absl::MutexLock lock(&mu_);
  for (const v1::Method method : leader_->dispatcher().Methods()) {
    dispatcher.HandleRaw(method, std::bind_front(&ScriptedMetadata::Serve, this, method));
  }
}

void ScriptedMetadata::Serve(v1::Method method, std::shared_ptr<ServerCall> call) {
  const std::optional<Fault> fault = script_->Take(method);
  if (fault && !fault->run_first && !fault->hold) {
    script_->Saw(method);
    return call->Fail(fault->status);
  }
  if (method == v1::METADATA_LISTEN) return Dispatch(method, std::move(call));
  const bool gets_attributes = method == v1::METADATA_GET_ATTRIBUTES;
  if (gets_attributes && RequestOf<v1::GetAttributesRequest>(*call).to_read()) ++requests_to_read_;
  const auto done = [=, this](const Status& status, const Message* response) {
    script_->Saw(method);
    std::shared_ptr<Message> reply = response == nullptr ? nullptr : CopyOf(*response);
    if (reply != nullptr && gets_attributes && hides_contents_) {
      reply = CopyOf(WithoutContents(static_cast<const v1::EntryResponse&>(*reply)));
    }
    const Status told = fault && !fault->status.ok() ? fault->status : status;
    const auto answer = [=] { told.ok() ? call->Reply(*reply, {}) : call->Fail(told); };
    fault && fault->hold ? script_->Hold(answer) : answer();
  };
  if (method == v1::METADATA_FETCH_MAP) {
    const v1::ClusterMap map = MapSince(RequestOf<v1::FetchMapRequest>(*call).since());
    return done(OkStatus(), &map);
  }
  Dispatch(method, std::make_shared<CapturedCall>(std::string(call->body()), call->peer(), done));
}

void ScriptedMetadata::Dispatch(v1::Method method, std::shared_ptr<ServerCall> call) {
  absl::MutexLock lock(&mu_);
  leader_->dispatcher().Dispatch(method, std::move(call));
}

v1::ClusterMap ScriptedMetadata::MapSince(uint64_t version) const {
  absl::MutexLock lock(&mu_);
  v1::ClusterMap map = map_;
  map.clear_groups();
  for (const v1::PlacementGroup& group : map_.groups()) {
    if (group.changed_at() > version) *map.add_groups() = group;
  }
  return map;
}

// ---- The cluster ----

void ScriptedMetadata::SetMap(v1::ClusterMap map) {
  absl::MutexLock lock(&mu_);
  map_ = std::move(map);
}

void ScriptedMetadata::SetNearFull(bool near_full) {
  absl::MutexLock lock(&mu_);
  leader_->set_near_full(near_full);
}

void ScriptedMetadata::BeginNewTerm() {
  absl::MutexLock lock(&mu_);
  leader_->service().keeper().OnLeadership(Term(++term_));
}

void ScriptedMetadata::DropSessions() {
  {
    absl::MutexLock lock(&mu_);
    for (const SessionId session : Sessions()) {
      leader_->service().keeper().ShutOut(session,
                                          [](const Status& status) { CAIRN_CHECK(status.ok()); });
    }
  }
  Tick();
}

uint32_t ScriptedMetadata::RotateTokenKey() {
  absl::MutexLock lock(&mu_);
  v1::Command command;
  command.mutable_rotate_token_key()->set_id(++token_key_);
  command.mutable_rotate_token_key()->set_secret(std::string(kTokenKeyBytes, 'k'));
  RequireOk(leader_->state().ProposeAndWait(command));
  // The first key seals at once. A later one does when every chunkserver must have it.
  if (token_key_ > 1) clock_->Advance(kTokenKeySpread + std::chrono::seconds(1));
  return token_key_;
}

// ---- Other clients ----

Result<std::string> ScriptedMetadata::CallRaw(v1::Method method, const Message& request) {
  const auto reply = std::make_shared<std::promise<Result<std::string>>>();
  std::future<Result<std::string>> answer = reply->get_future();
  const auto done = [reply](const Status& status, const Message* response) {
    if (response == nullptr) return reply->set_value(Fail(status));
    reply->set_value(response->SerializeAsString());
  };
  PeerIdentity root;
  root.kind = PeerIdentity::Kind::kUnixSocket;
  Dispatch(method, std::make_shared<CapturedCall>(request.SerializeAsString(), root, done));
  if (answer.wait_for(kAnswerPatience) == std::future_status::ready) return answer.get();
  return Fail(ErrorCode::kDeadlineExceeded, "{} is not answered", v1::Method_Name(method));
}

void ScriptedMetadata::ApplySilently(const v1::Command& command) {
  absl::MutexLock lock(&mu_);
  const v1::Outcome outcome = ValueOf(leader_->state().ProposeAndWait(command));
  CAIRN_REQUIRE(outcome.code() == 0);
}

void ScriptedMetadata::TruncateByOther(InodeId inode, uint64_t size) {
  RequireOk(CallRaw(v1::METADATA_SET_ATTRIBUTES, TruncateRequest(inode, size)));
}

void ScriptedMetadata::TruncateSilently(InodeId inode, uint64_t size) {
  v1::Command command;
  *command.mutable_set_attributes() = TruncateRequest(inode, size);
  ApplySilently(command);
}

ScriptedMetadata::PendingRecall ScriptedMetadata::BeginRecall(InodeId inode, v1::LeaseMode keep) {
  const auto answer = std::make_shared<std::promise<v1::RecallAnswer>>();
  PendingRecall recall = answer->get_future();
  absl::MutexLock lock(&mu_);
  if (keep == v1::LEASE_NONE) {
    leader_->leases().BeginChange(SessionId(), {inode},
                                  [answer](const auto&) { answer->set_value({}); });
  } else {
    leader_->leases().AskWriter(SessionId(), inode, /*settle=*/keep == v1::LEASE_READ,
                                [answer](const auto& told) { answer->set_value(told); });
  }
  return recall;
}

bool ScriptedMetadata::AwaitAnswer(const PendingRecall& recall) {
  return recall.wait_for(kAnswerPatience) == std::future_status::ready;
}

bool ScriptedMetadata::RefuseLeases(InodeId inode) {
  {
    absl::MutexLock lock(&mu_);
    leader_->leases().BeginChange(SessionId(), {inode}, [this](LeaseTable::Change change) {
      mu_.AssertHeld();
      endless_changes_.push_back(std::move(change));
    });
  }
  return Recall(inode, v1::LEASE_NONE);
}

void ScriptedMetadata::ShareDuring(InodeId inode, const std::function<void()>& writes) {
  constexpr SessionId kOther{1'000'000};
  CAIRN_REQUIRE(Recall(inode, v1::LEASE_NONE));
  {
    v1::WriteRange range;
    range.set_begin(uint64_t{1} << 40);
    range.set_end(range.begin() + 1);
    absl::MutexLock lock(&mu_);
    LeaseTable& leases = leader_->leases();
    leases.Admit(kOther);
    leases.BeginWriting(kOther, inode, /*flushes=*/false, [&](const auto&) {
      CAIRN_REQUIRE(leases.MakeSharer(kOther, inode, range).has_value());
    });
    CAIRN_REQUIRE(leases.Shares(kOther, inode));
  }
  writes();
  absl::MutexLock lock(&mu_);
  leader_->leases().Drop(kOther);
}

// ---- What the leader knows ----

size_t ScriptedMetadata::Sharers(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return leader_->leases().CountSharers(inode);
}

bool ScriptedMetadata::IsRecalling() const {
  absl::MutexLock lock(&mu_);
  return leader_->leases().IsWaiting();
}

v1::InodeRecord ScriptedMetadata::Inode(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return LoadInode(*leader_->state().View(), inode).value_or(v1::InodeRecord());
}

v1::LockRecord ScriptedMetadata::Locks(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return ValueOf(LoadRow<v1::LockRecord>(*leader_->state().View(), schema::LockKey(inode)))
      .value_or(v1::LockRecord());
}

std::vector<SessionId> ScriptedMetadata::Sessions() const {
  std::vector<SessionId> sessions;
  const auto add = [&](std::string_view, const v1::SessionRecord& session) {
    sessions.emplace_back(session.id());
    return true;
  };
  RequireOk(ScanRows<v1::SessionRecord>(*leader_->state().View(), schema::kSessionPrefix,
                                        schema::kSessionPrefix, add));
  return sessions;
}

bool ScriptedMetadata::IsOpen(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const SessionTable& table = leader_->sessions();
  return std::ranges::any_of(Sessions(), [&](SessionId session) {
    return table.IsReclaimed(session) && table.MayHold(session, inode);
  });
}

uint64_t ScriptedMetadata::LogEntries() const {
  absl::MutexLock lock(&mu_);
  return entries_.size();
}

size_t ScriptedMetadata::Leases() const {
  absl::MutexLock lock(&mu_);
  size_t leases = 0;
  for (const SessionId session : Sessions()) leases += leader_->leases().LeasesOf(session);
  return leases;
}

std::set<uint64_t> ScriptedMetadata::Extended() const {
  absl::MutexLock lock(&mu_);
  std::set<uint64_t> inodes;
  const auto add = [&](std::string_view key, std::string_view) {
    inodes.insert(schema::KeyNumber(key.substr(1)));
    return true;
  };
  RequireOk(leader_->state().View()->Scan(schema::kExtendPrefix, schema::kExtendPrefix, add));
  return inodes;
}

uint64_t ScriptedMetadata::AnnouncedChunks(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto row =
      ValueOf(LoadRow<v1::ExtendRecord>(*leader_->state().View(), schema::ExtendKey(inode)));
  return row ? RunSet(row->runs()).count() : 0;
}

uint64_t ScriptedMetadata::inodes_made() const {
  absl::MutexLock lock(&mu_);
  return ValueOf(LoadState(*leader_->state().View())).inode_count() - 1;
}

uint64_t ScriptedMetadata::sessions_opened() const {
  absl::MutexLock lock(&mu_);
  return ValueOf(LoadState(*leader_->state().View())).next_session() - 1;
}

}  // namespace cairn::testing
