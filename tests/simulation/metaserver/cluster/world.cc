#include "tests/simulation/metaserver/cluster/world.h"

#include "absl/strings/escaping.h"
#include "common/printable.h"
#include "namespace/rows/find_inode.h"
#include "tests/support/new_cluster.h"

namespace cairn::testing {
namespace {

constexpr Duration kClientDelay = 30ms;
constexpr Duration kClientTimeout = 2s;
constexpr Duration kLongestCall = 5min;

using ReplySlot = std::shared_ptr<std::optional<Result<std::string>>>;

// Each call has its own random stream, so a run does not depend on the order in which a server
// answers the calls in a hash table.
class SimulatedCall final : public ServerCall {
 public:
  SimulatedCall(World& world, Host& host, std::string body, ReplySlot reply)
      : world_(world), host_(host), body_(std::move(body)), reply_(std::move(reply)) {}
  ~SimulatedCall() override { Answer(Broken()); }

  std::string_view body() const override { return body_; }
  const Payload& payload() const override { return payload_; }
  const PeerIdentity& peer() const override { return peer_; }
  Deadline deadline() const override { return Deadline::After(1h); }
  void Reply(const google::protobuf::MessageLite& response, Payload) override {
    Answer(response.SerializeAsString());
  }
  void Fail(const Status& status) override { Answer(cairn::Fail(status)); }

 private:
  static Result<std::string> Broken() {
    return cairn::Fail(ErrorCode::kUnavailable, "the connection broke");
  }

  void Answer(Result<std::string> response) {
    if (reply_ == nullptr) return;
    const std::optional<Duration> delay = world_.DrawDelay(random_, kClientDelay);
    if (!delay || host_.process() == nullptr) response = Broken();
    world_.After(delay.value_or(random_.Around(500ms)),
                 [&world = world_, reply = std::move(reply_), answer = std::move(response)] {
                   if (!*reply) *reply = answer;
                   world.WakeClients();
                 });
  }

  World& world_;
  Host& host_;
  const std::string body_;
  ReplySlot reply_;
  Random random_{world_.random().Next(), 0};
  const Payload payload_;
  const PeerIdentity peer_;
};

std::string DescribeOwnRows(const ReadView& view, const ReadView& other) {
  std::string rows = " " + LoadState(view)->ShortDebugString();
  const auto add = [&](std::string_view key, std::string_view value) {
    if (other.Get(key).value() != value) rows += " " + absl::CHexEscape(std::string(key));
    return true;
  };
  CAIRN_CHECK(view.Scan("", "", add).ok());
  return rows;
}

bool MayBeRepeated(ErrorCode code) {
  return code == ErrorCode::kUnavailable || code == ErrorCode::kNotLeader ||
         code == ErrorCode::kBusy;
}

}  // namespace

void World::Run(const Action& main) {
  Spawn([&] {
    Found();
    if (IsSound()) main();
    is_running_ = false;
    Calm();
    Sleep(1ms);
    for (Host& host : hosts_) host.LosePower();
  });
  for (; fibers().alive() > 0; ++steps_) {
    CAIRN_CHECK(fibers().RunOne(24h));
    Expect(fibers().steps_at_once() < 100'000, "threads wake each other without end");
    if (!step_actions_.empty() && step_actions_.begin()->first <= steps_) {
      step_actions_.extract(step_actions_.begin()).mapped()();
    }
  }
}

void World::Found() {
  for (Host& host : hosts_) {
    host.Start();
    Sleep(random().Around(10ms));
  }
  v1::Command command = FoundingOf({.chunk_size = kModelChunkSize});
  command.mutable_found_cluster()->set_membership(
      raft::Encode(raft::Membership{Founders(), {}, {}}));
  command.mutable_found_cluster()->set_last_metaserver(3);
  SleepUntil([&] {
    if (newest_ != nullptr && !LoadState(*newest_)->cluster_id().empty()) return true;
    PickLeader().Enter(
        [command](HostProcess& process) { process.state->Propose(command, [](const auto&) {}); });
    return false;
  });
  Spawn([this] { chunkserver_.Run(); });
  SleepUntil([this] { return chunkserver_.HasLease(); });
  v1::FetchMapRequest first_use;
  first_use.set_pool(kDefaultPool.value);
  Expect(Call<v1::ClusterMap>(v1::METADATA_FETCH_MAP, first_use).has_value(),
         "the pool gets no groups");
}

void World::Calm() {
  is_calm_ = true;
  loses_messages = false;
}

Host& World::PickLeader() {
  const size_t first = random().Below(hosts_.size());
  for (size_t i = 0; i < hosts_.size(); ++i) {
    Host& host = hosts_[(first + i) % hosts_.size()];
    if (host.ServingTerm() != Term()) return host;
  }
  return hosts_[first];
}

void World::Rest(Duration usual) {
  const bool pauses = IsFaulty() && random().Chance(10);
  if (pauses) Count("pauses");
  const BootTime end = Now() + random().Between(1ms, pauses ? 45s : usual);
  do {
    Sleep(std::min<Duration>(end - Now(), 1s));
  } while (Now() < end && IsFaulty());
}

Result<std::string> World::Exchange(v1::Method method, const std::string& request,
                                    Delivery delivery) {
  const bool is_connected = delivery == Delivery::kConnected;
  const auto reply = std::make_shared<ReplySlot::element_type>();
  for (int copies = is_connected ? 1 : DrawCopies(); copies > 0; --copies) {
    const std::optional<Duration> delay = DrawDelay(random(), kClientDelay);
    After(delay.value_or(kClientDelay), [=, this, term = term_] {
      Host& host = delivery == Delivery::kAnyMember ? hosts_[random().Below(3)] : PickLeader();
      const auto call = std::make_shared<SimulatedCall>(*this, host, request, reply);
      // This one tells a leader that the mount has forgotten older leases, so it reaches no other.
      if (!delay || (method == v1::METADATA_OPEN_SESSION && term != term_)) return;
      host.Enter([method, call](HostProcess& process) { process.gate.Dispatch(method, call); });
    });
  }
  fibers().Wait([&] { return reply->has_value(); },
                (Now() + (is_connected ? kLongestCall : kClientTimeout)).since_boot);
  if (is_connected && !*reply) Expect(false, v1::Method_Name(method) + " is never answered");
  Result<std::string> result = reply->value_or(Fail(ErrorCode::kUnavailable, "no reply"));
  Trace([&] {
    return fmt::format("{} {} -> {}", v1::Method_Name(method), Printable(request, 60),
                       result ? Printable(*result, 60) : result.error().ToString());
  });
  return result;
}

Result<std::string> World::Insist(v1::Method method, const std::string& request,
                                  Delivery delivery) {
  for (;; Sleep(200ms)) {
    Result<std::string> reply = Exchange(method, request, delivery);
    if (reply || !MayBeRepeated(reply.error().code()) || !IsSound()) return reply;
  }
}

void World::NoteState(std::shared_ptr<const ReadView> view) {
  const v1::StateRecord state = LoadState(*view).value();
  const std::string row = state.SerializeAsString();
  const auto& first = states_.try_emplace(state.applied_index(), view).first->second;
  if (LoadState(*first)->SerializeAsString() != row) {
    Expect(false, fmt::format("rule M7: two members differ at index {}:{} against{}",
                              state.applied_index(), DescribeOwnRows(*first, *view),
                              DescribeOwnRows(*view, *first)));
  }
  if (state.applied_index() <= commit_times_.size()) return;
  commit_times_.resize(state.applied_index(), Now());
  AddToHistory(row);
  if (term_ != Term() && term_.value != state.applied_term()) Count("leaders");
  term_ = Term(state.applied_term());
  newest_ = std::move(view);
  for (const Action& invariant : invariants) invariant();
}

void World::NoteCommand(const v1::Command& command, const v1::Outcome& outcome) {
  if (command.has_recover_appends() && outcome.changed()) Count("recovered appends");
  Trace([&] {
    return fmt::format("term {} applies {} -> {}", term_, command.ShortDebugString(),
                       outcome.ShortDebugString());
  });
  Expect(outcome.code() != static_cast<uint32_t>(ErrorCode::kCorruption), outcome.message());
  if (outcome.code() != 0) return;
  for (const auto& step : command.layer().steps())
    Count("layer " + v1::LayerCommand::Kind_Name(step.kind()));
  if (command.trash().has_purge() && outcome.purged().entries() > 0) Count("purges");
  if (command.has_remove_orphan()) Count("reaped files");
}

uint64_t World::InodeAt(const std::string& path) const {
  return FindInode(*newest_, InodeId(), "/" + path).value_or(InodeId()).value;
}

v1::InodeRecord World::RecordAt(const std::string& path) const {
  return LoadInode(*newest_, InodeId(InodeAt(path))).value_or(v1::InodeRecord());
}

std::vector<std::string> World::NamesIn(const std::string& path) const {
  std::vector<std::string> names;
  for (const auto& entry :
       RowsOf<v1::DentryRecord>(*newest_, schema::DentryPrefix(InodeId(InodeAt(path))))) {
    if (!entry.name().starts_with('.')) names.push_back(entry.name());
  }
  return names;
}

bool World::Lives(uint64_t session) const {
  return newest_->Get(schema::SessionKey(SessionId(session))).value().has_value();
}

}  // namespace cairn::testing
