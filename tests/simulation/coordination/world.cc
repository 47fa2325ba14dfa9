#include "tests/simulation/coordination/world.h"

#include "common/logging.h"
#include "common/printable.h"
#include "namespace/mount_rules.h"
#include "namespace/rows/find_inode.h"
#include "tests/metaserver/machine/apply/walk.h"

namespace cairn::testing {
namespace {

constexpr Duration kPatienceOfClient = 2s;
constexpr Duration kLongestCalm = 20min;

class SimulatedCall final : public ServerCall {
 public:
  SimulatedCall(std::string body, std::function<void(Result<std::string>)> answer)
      : body_(std::move(body)), answer_(std::move(answer)) {}

  std::string_view body() const override { return body_; }
  const Payload& payload() const override { return payload_; }
  const PeerIdentity& peer() const override { return peer_; }
  Deadline deadline() const override { return Deadline::After(1h); }
  void Reply(const google::protobuf::MessageLite& response, Payload) override {
    answer_(response.SerializeAsString());
  }
  void Fail(const Status& status) override { answer_(cairn::Fail(status)); }

 private:
  const std::string body_;
  const std::function<void(Result<std::string>)> answer_;
  const Payload payload_;
  const PeerIdentity peer_;
};

simulation::Time InTicks(Duration time) {
  return std::chrono::duration_cast<simulation::Time>(time);
}

bool MayBeRepeated(ErrorCode code) {
  return code == ErrorCode::kUnavailable || code == ErrorCode::kNotLeader ||
         code == ErrorCode::kBusy;
}

}  // namespace

World::World(uint64_t seed) : random_(seed, 1), fibers_(scheduler_, seed) {
  CAIRN_CHECK(SetLogLevel("error").ok());
}

void World::Prepare(const Steps& steps) {
  const auto check = [](const Result<std::string>& reply) { CAIRN_CHECK(reply.has_value()); };
  group_.leader().gate.Dispatch(
      v1::FILES_TRANSACT,
      std::make_shared<SimulatedCall>(TransactionOf(steps).SerializeAsString(), check));
  group_.CommitAll();
}

void World::Run(Duration faulty) {
  After(faulty, [this] { Calm(); });
  Repeat(60ms, [this] {
    for (int i = random_.Between(1, 3); i > 0; --i) group_.CommitOne();
  });
  Repeat(400ms, [this] {
    if (Now() >= follower_stalls_until_) group_.CatchUp();
    group_.leader().sessions.Touch(SessionId(spared_), std::nullopt);
    group_.Tend();
  });
  Repeat(16s, [this] { InjectFault(); });
  while (fibers_.alive() > 0) {
    fibers_.RunOne(simulation::Time::max());
    Expect(Now() - start_ < faulty + kLongestCalm, "the clients do not get on without faults");
  }
  group_.CatchUp();
  Expect(LoadState(*group_.View())->state_hash() ==
             LoadState(*group_.follower().state->View())->state_hash(),
         "rule M7: the metaservers have different rows");
  Expect(BooksWalk::FindFault(*group_.View()).empty(), "rule M11: the sums are not a walk's");
}

void World::Expect(bool holds, const char* otherwise) {
  if (holds || !IsSound()) return;
  report_.violation = fmt::format("{}, after {} ms", otherwise, (Now() - start_) / 1ms);
}

void World::Trace(const std::string& event, const std::string& bytes) {
  if (!traces_) return;
  fmt::print("{} ms, term {}, entry {}: {} {}\n", (Now() - start_) / 1ms, group_.term().value,
             group_.commit_times().size(), event, Printable(bytes, 100));
}

Duration World::Below(Duration limit) {
  return 1ms * (1 + static_cast<int64_t>(random_.Below(static_cast<uint64_t>(limit / 1ms))));
}

void World::FollowScheduler() {
  group_.clock().Advance(start_ + scheduler_.now() - Now());
}

void World::Sleep(Duration time) {
  fibers_.Sleep(InTicks(time));
  FollowScheduler();
}

void World::Rest(Duration usual) {
  const bool pauses = IsFaulty() && random_.Chance(10);
  if (pauses) Count("pauses");
  Sleep(Below(pauses ? 45s : usual));
}

void World::After(Duration delay, std::function<void()> event) {
  scheduler_.After(InTicks(delay), [this, event = std::move(event)] {
    FollowScheduler();
    const size_t entries = group_.commit_times().size();
    event();
    if (group_.commit_times().size() == entries) return;
    for (const std::function<void()>& invariant : invariants_) invariant();
  });
}

void World::Repeat(Duration longest_pause, const std::function<void()>& event) {
  After(Below(longest_pause), [this, longest_pause, event] {
    event();
    Repeat(longest_pause, event);
  });
}

void World::Transmit(std::function<void()> arrival) {
  if (IsFaulty() && random_.Chance(20)) return Count("lost messages");
  After(Below(IsFaulty() && random_.Chance(10) ? 8s : 30ms), std::move(arrival));
}

void World::Deliver(v1::Method method, const std::string& request, bool anybody,
                    const Reply& reply) {
  Trace(v1::Method_Name(method), request);
  const auto answer = [this, method, reply](const Result<std::string>& response) {
    Trace("reply to " + v1::Method_Name(method),
          response ? *response : response.error().ToString());
    Transmit([this, reply, response] {
      if (!*reply) *reply = response;
      fibers_.Touch(domain_);
    });
  };
  GroupMember& member = anybody ? group_.member(random_.Below(2)) : group_.leader();
  member.gate.Dispatch(method, std::make_shared<SimulatedCall>(request, answer));
}

Result<std::string> World::Exchange(v1::Method method, const std::string& request, bool anybody) {
  const auto reply = std::make_shared<Reply::element_type>();
  const auto deliver = [=, this, term = group_.term()] {
    // This one tells a leader that the mount has forgotten older leases, so it reaches no other.
    if (method == v1::METADATA_OPEN_SESSION && term != group_.term()) return;
    Deliver(method, request, anybody, reply);
  };
  Transmit(deliver);
  if (IsFaulty() && random_.Chance(20)) Transmit(deliver);
  fibers_.Wait([&] { return reply->has_value(); }, scheduler_.now() + InTicks(kPatienceOfClient));
  FollowScheduler();
  return reply->value_or(Fail(ErrorCode::kUnavailable, "no reply"));
}

void World::InjectFault() {
  if (!IsFaulty() || !group_.leader().state->Serves()) return;
  const uint64_t kind = random_.Below(10);
  if (kind < 2) {
    Count("leaders");
    group_.Depose(random_.Below(4));
    After(Below(random_.Chance(200) ? 25s : 2s), [this] { group_.Elect(); });
  } else if (kind < 5) {
    std::vector<SessionId> sessions;
    const auto add = [&](std::string_view, const v1::SessionRecord& session) {
      if (session.id() != spared_) sessions.emplace_back(session.id());
      return true;
    };
    const std::string_view prefix = schema::kSessionPrefix;
    CAIRN_CHECK(ScanRows<v1::SessionRecord>(*group_.View(), prefix, prefix, add).ok());
    if (sessions.empty()) return;
    Count("evictions");
    group_.leader().service.keeper().ShutOut(sessions[random_.Below(sessions.size())],
                                             [](const Status&) {});
  } else if (kind < 6) {
    Count("clock steps");
    group_.clock().Step(random_.Chance(500) ? 1h : -1h);
  } else if (kind < 9) {
    follower_stalls_until_ = Now() + Below(20s);
  }
}

uint64_t World::InodeAt(const std::string& path) {
  return FindInode(*group_.View(), InodeId(), "/" + path).value_or(InodeId()).value;
}

v1::InodeRecord World::RecordAt(const std::string& path) {
  return LoadInode(*group_.View(), InodeId(InodeAt(path))).value_or(v1::InodeRecord());
}

std::vector<std::string> World::NamesIn(const std::string& path) {
  std::vector<std::string> names;
  const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
    if (!entry.name().starts_with('.')) names.push_back(entry.name());
    return true;
  };
  const std::string prefix = schema::DentryPrefix(InodeId(InodeAt(path)));
  CAIRN_CHECK(ScanRows<v1::DentryRecord>(*group_.View(), prefix, prefix, add).ok());
  return names;
}

bool World::Lives(uint64_t session) {
  return group_.View()->Get(schema::SessionKey(SessionId(session))).value().has_value();
}

Client::Client(World& world, bool takes_leases)
    : world_(world), takes_leases_(takes_leases), name_(std::to_string(world.random().Next())) {
  Open();
}

void Client::Open() {
  v1::OpenSessionRequest request;
  term_ = world_.group().term();
  request.set_client_id(name_);
  request.set_leases(takes_leases_);
  request.set_known_rules(kKnownRules);
  const auto opened = Parse<v1::OpenSessionResponse>(
      Insist(v1::METADATA_OPEN_SESSION, request.SerializeAsString()));
  if (opened) session_ = opened->session();
}

v1::RequestId Client::NextId() {
  v1::RequestId id;
  id.set_session(session_);
  id.set_sequence(++sequence_);
  id.set_lowest_unanswered(sequence_);
  return id;
}

Result<std::string> Client::Insist(v1::Method method, const std::string& request) {
  for (;; world_.Sleep(200ms)) {
    Result<std::string> reply = world_.Exchange(method, request, /*anybody=*/false);
    if (reply || !MayBeRepeated(reply.error().code()) || !world_.IsSound()) return reply;
  }
}

Result<v1::TransactResponse> Client::Transact(const Steps& steps, const Conditions& conditions) {
  v1::TransactRequest request = TransactionOf(steps, conditions);
  *request.mutable_id() = NextId();
  return Call<v1::TransactResponse>(v1::FILES_TRANSACT, request);
}

std::optional<v1::StepResult> Client::Run(const Steps& steps, const Conditions& conditions) {
  const Result<v1::TransactResponse> response = Transact(steps, conditions);
  if (!response || !response->has_succeeded()) return std::nullopt;
  return response->results(0);
}

uint64_t Client::Create(const std::string& directory, const std::string& name) {
  v1::CreateRequest request;
  *request.mutable_id() = NextId();
  request.set_parent(world_.InodeAt(directory));
  request.set_name(name);
  request.set_flags(O_WRONLY | O_EXCL);
  return Call(v1::METADATA_CREATE, request).value_or(v1::EntryResponse()).attributes().inode();
}

bool Client::Commit(uint64_t inode, bool last, const std::optional<std::string>& data) {
  v1::CommitWriteRequest request;
  *request.mutable_id() = NextId();
  request.set_inode(inode);
  request.mutable_modify_time()->set_seconds(1);
  request.set_last(last);
  if (data) {
    request.set_inline_data(*data);
    request.set_end(data->size());
  }
  return Call(v1::METADATA_COMMIT_WRITE, request).has_value();
}

}  // namespace cairn::testing
