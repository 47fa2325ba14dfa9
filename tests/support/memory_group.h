// Two real metaservers on one log in memory. The caller says when a proposal is committed, when the
// follower catches up, and when the other one leads.
#pragma once

#include <array>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/api/admin/service_gate.h"
#include "metaserver/api/metadata/metadata_service.h"
#include "metaserver/leader/transactions/coordination.h"
#include "namespace/rows/scan_rows.h"
#include "tests/metaserver/api/metadata/service_test.h"
#include "tests/metaserver/store/memory_store.h"
#include "tests/support/new_cluster.h"

namespace cairn::testing {

// Its wall time can be set apart from the time that passes. Thread-compatible.
class SteppedClock final : public Clock {
 public:
  BootTime Now() const override { return {passed_}; }
  WallTime WallNow() const override {
    const auto seconds = std::chrono::floor<std::chrono::seconds>(passed_ + step_);
    return {seconds.count(), static_cast<uint32_t>((passed_ + step_ - seconds).count())};
  }
  void Advance(Duration by) { passed_ += by; }
  void Step(Duration by) { step_ += by; }

 private:
  Duration passed_ = std::chrono::seconds(1000);
  Duration step_ = std::chrono::seconds(1'800'000'000);
};

// Confined to one thread, like all of this file.
class GroupLog final : public ReplicatedLog {
 public:
  explicit GroupLog(StateMachine& applier) : machine(applier) {}

  void Propose(std::string command, Done done) override {
    if (term == Term()) return done(Fail(ErrorCode::kNotLeader, "not leading"));
    proposed.emplace_back(std::move(command), std::move(done));
  }
  Term ServingTerm() const override { return term; }
  bool LeaseHolds(Term asked) const override { return asked == term && term != Term(); }
  void ConfirmLeadership(Term asked, std::function<void(bool)> done) override {
    done(LeaseHolds(asked));
  }
  void Stop() override {
    term = Term();
    for (auto& [command, done] : std::exchange(proposed, {})) {
      done(Fail(ErrorCode::kUnavailable, "leadership was lost"));
    }
  }

  StateMachine& machine;
  Term term;  // It is 0 on a follower.
  std::deque<std::pair<std::string, Done>> proposed;
};

struct GroupMember {
  explicit GroupMember(const Clock& clock)
      : tasks(clock),
        state(Open(clock)),
        sessions(clock),
        admission(*state),
        tokens(*state, admission, clock),
        notices(clock),
        leases(clock, notices),
        service(*state, sessions, notices, leases, cluster, cluster, tokens, tasks),
        gate(MakeServiceGate(handlers, *state, nullptr, nullptr, nullptr)) {
    state->OnAdmissionChange(
        [this](bool shown) { shown ? admission.EndChange() : admission.BeginChange(); });
    tasks.Follow(*state);
    service.Register(handlers);
  }

  std::unique_ptr<ReplicatedState> Open(const Clock& clock) {
    const OpenLog open = [&](StateMachine& machine, LeadershipObserver&) {
      auto made = std::make_unique<GroupLog>(machine);
      log = made.get();
      return Result<std::unique_ptr<ReplicatedLog>>(std::move(made));
    };
    return OpenReplicatedState(MakeMemoryHome(), open, clock).value();
  }

  FakeClusterView cluster;
  GroupLog* log = nullptr;
  size_t applied = 0;
  TaskScheduler tasks;
  const std::unique_ptr<ReplicatedState> state;
  SessionTable sessions;
  AdmissionCache admission;
  TokenIssuer tokens;
  Notices notices;
  LeaseTable leases;
  MetadataService service;
  Dispatcher handlers;
  Dispatcher gate;
};

class MemoryGroup {
 public:
  static constexpr uint32_t kUnfounded = 0;

  explicit MemoryGroup(uint32_t version = kMaxClusterVersion) {
    for (std::unique_ptr<GroupMember>& member : members_) {
      member = std::make_unique<GroupMember>(clock_);
      member->service.coordination().freshness().SetLeaderQuery(
          [this](const Freshness::Done& done) { done(ConfirmOwnIndex(*leader().state)); });
    }
    Elect();
    if (version == kUnfounded) return;
    Propose(FoundingOf({.version = version}));
    CommitAll();
    Tend();
  }
  ~MemoryGroup() { Depose(); }

  SteppedClock& clock() { return clock_; }
  // It has applied the whole log, also while it is deposed.
  GroupMember& leader() { return *members_.at(term_.value % 2); }
  GroupMember& follower() { return *members_.at((term_.value + 1) % 2); }
  GroupMember& member(size_t number) { return *members_.at(number); }
  std::unique_ptr<ReadView> View() { return leader().state->View(); }
  Term term() const { return term_; }
  // The entry with index i was committed at element i - 1.
  const std::vector<BootTime>& commit_times() const { return commit_times_; }

  void Propose(const v1::Command& command) {
    leader().service.proposer().Propose(command, [](const auto&) {});
  }
  // Returns false if nothing was proposed.
  bool CommitOne() {
    GroupLog& log = *leader().log;
    if (log.proposed.empty()) return false;
    auto [command, done] = std::move(log.proposed.front());
    log.proposed.pop_front();
    done(Append(std::move(command)));
    return true;
  }
  void CommitAll() {
    while (CommitOne()) continue;
  }
  void CatchUp() {
    GroupMember& member = follower();
    if (member.applied == entries_.size()) return;
    member.log->machine.Apply(std::span(entries_).subspan(member.applied));
    member.applied = entries_.size();
  }

  // So many of the open proposals are committed, but their proposers do not hear it.
  void Depose(size_t survivors = 0) {
    GroupMember& member = leader();
    member.log->term = Term();
    for (size_t i = 0; i < survivors && i < member.log->proposed.size(); ++i) {
      Append(member.log->proposed[i].first);
    }
    member.service.keeper().OnLeadership(Term());
    member.log->Stop();
    member.service.keeper().TendLeases(0);
  }
  // REQUIRES: nobody leads.
  void Elect() {
    CatchUp();
    ++term_.value;
    leader().service.keeper().OnLeadership(term_);
    leader().log->term = term_;
    passed_fences_ = 0;
  }

  // Does what the threads of the metaservers do.
  void Tend() {
    if (leader().state->Serves()) PassFences();
    for (const std::unique_ptr<GroupMember>& member : members_) {
      member->service.keeper().TendLeases(passed_fences_);
      member->service.keeper().ExpireSilentSessions();
      member->tasks.RunNow("expiry");
      member->tasks.RunNow("queue-waiters");
      member->service.coordination().freshness().Tick();
    }
  }

 private:
  std::string Append(std::string command) {
    entries_.push_back({term_, LogIndex(entries_.size() + 1), std::move(command)});
    commit_times_.push_back(clock_.Now());
    ++leader().applied;
    return leader().log->machine.Apply({&entries_.back(), 1}).front();
  }

  // There are no chunkservers, so a fence passes at once, and the locks of its session end.
  void PassFences() {
    const auto pass = [&](std::string_view, const v1::Fence& fence) {
      passed_fences_ = fence.sequence();
      v1::Command command;
      command.mutable_break_lock()->set_session(fence.session());
      Propose(command);
      return true;
    };
    const std::string from = schema::FenceKey(passed_fences_ + 1);
    CAIRN_CHECK(ScanRows<v1::Fence>(*View(), schema::kFencePrefix, from, pass).ok());
  }

  SteppedClock clock_;
  std::vector<LogEntry> entries_;
  std::vector<BootTime> commit_times_;
  Term term_;
  uint64_t passed_fences_ = 0;
  std::array<std::unique_ptr<GroupMember>, 2> members_;
};

}  // namespace cairn::testing
