// A member of a group of three that hears messages no member would send: a leader, or with the
// first byte odd a follower. Each message has its length in a byte before it; 0 lets time pass.
#include <algorithm>

#include "raft/core/raft_core.h"
#include "raft/raft_wire.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

using raft::Time;

constexpr ServerId kSelf{1};
constexpr ServerId kOther{2};

raft::CoreOptions Options() {
  raft::CoreOptions options;
  options.self = kSelf;
  options.incarnation = Incarnation(1);
  return options;
}

raft::StartState BornWithThree() {
  raft::StartState start;
  start.applied.membership.voters = {{kSelf, ""}, {kOther, ""}, {ServerId(3), ""}};
  start.first_index = LogIndex(1);
  return start;
}

class KeptEntries final : public raft::LogReader {
 public:
  void Write(const std::vector<LogEntry>& entries) {
    if (entries.empty()) return;
    std::erase_if(entries_, [&](const LogEntry& one) { return one.index >= entries[0].index; });
    entries_.insert(entries_.end(), entries.begin(), entries.end());
  }
  void Clear() { entries_.clear(); }
  Result<std::vector<LogEntry>> ReadEntries(LogIndex from, size_t) override {
    for (const LogEntry& entry : entries_) {
      if (entry.index == from) return std::vector{entry};
    }
    return Fail(ErrorCode::kCorruption, "no entry {}", from);
  }

 private:
  std::vector<LogEntry> entries_;
};

class Member {
 public:
  void Step(raft::Message message) {
    message.to = kSelf;
    core_.Step(message, now_);
    DoWhatItWants();
  }
  void Wait(Time time) {
    now_ += time;
    core_.Tick(now_);
    DoWhatItWants();
  }
  void Lead() {
    Wait(std::chrono::seconds(3));
    Step({kOther, kSelf, Term(1), Incarnation(1), 0, raft::VoteReply{true, true}});
    Step({kOther, kSelf, Term(1), Incarnation(1), 0, raft::VoteReply{false, true}});
    CAIRN_CHECK(core_.LeadingTerm() == Term(1));
  }
  // No answer speaks of a time that is yet to come (rule M6).
  void CheckLease() const { CAIRN_CHECK(!core_.LeaseHolds(now_ + std::chrono::seconds(1))); }

 private:
  void DoWhatItWants() {
    for (raft::Ready ready = core_.TakeReady(); !ready.empty(); ready = core_.TakeReady()) {
      for (const LogEntry& entry : ready.committed) {
        CAIRN_CHECK(entry.index.value == core_.applied().value + 1);
        core_.Applied(entry.index);
      }
      if (ready.incoming_piece && ready.incoming_piece->last) {
        disk_.Clear();
        core_.SnapshotInstalled(ready.incoming_piece->point, now_);
      }
      if (!ready.write) continue;
      disk_.Write(ready.write->entries);
      core_.Persisted(ready.write->number, now_);
    }
    const raft::CoreStatus status = core_.Describe();
    CAIRN_CHECK(status.term >= term_ && status.commit >= commit_);
    CAIRN_CHECK(status.commit <= status.last_index);
    term_ = status.term;
    commit_ = status.commit;
  }

  KeptEntries disk_;
  Time now_ = std::chrono::seconds(1000);
  raft::Core core_{Options(), BornWithThree(), disk_, now_};
  Term term_;
  LogIndex commit_;
};

}  // namespace

CAIRN_FUZZ_TARGET(raft_core, std::string_view bytes) {
  Member member;
  if (TakeByte(bytes) % 2 == 0) member.Lead();
  while (!bytes.empty()) {
    const size_t length = std::min<size_t>(TakeByte(bytes), bytes.size());
    v1::RaftMessage proto;
    if (length == 0) {
      member.Wait(std::chrono::milliseconds(600));
    } else if (proto.ParseFromArray(bytes.data(), static_cast<int>(length))) {
      if (const Result<raft::Message> message = FromProto(proto)) member.Step(*message);
    }
    member.CheckLease();
    bytes.remove_prefix(length);
  }
}

}  // namespace cairn
