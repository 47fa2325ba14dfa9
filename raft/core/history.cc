// How a member notices that it, or another one, runs on an old image or on a clone (rule M9).
#include <algorithm>
#include <utility>

#include "raft/core/raft_core.h"
#include "raft/core/seeded_bug.h"

namespace cairn::raft {

CommitPoint Core::CommittedPoint() const {
  const std::optional<Term> term = log_.TermAt(commit_);
  return term ? CommitPoint{commit_, *term} : CommitPoint();
}

// Terms never fall along a log, so an entry beyond the commit index can contradict it too.
bool Core::ContradictsCommitted(const CommitPoint& theirs) const {
  if (theirs.index > commit_) return theirs.term < CommittedPoint().term;
  return log_.TermAt(theirs.index).value_or(theirs.term) != theirs.term;
}

bool Core::WouldReplaceCommitted(const AppendRequest& request) const {
  const auto replaces = [this](LogIndex index, Term term) {
    return index <= commit_ && ContradictsCommitted({index, term});
  };
  return replaces(request.previous_index, request.previous_term) ||
         std::any_of(request.entries.begin(), request.entries.end(),
                     [&](const LogEntry& entry) { return replaces(entry.index, entry.term); });
}

// A log that ends before a committed entry cannot win in a sound group (Raft 5.4.1), so this check
// delays no election there.
bool Core::ReachesKnownCommit(LogIndex last_index, Term last_term) const {
  if (SeededBugIs(SeededBug::kVoteIgnoresLog) || SeededBugIs(SeededBug::kVoteWhileDamaged)) {
    return true;
  }
  return last_index >= known_commit_.index && last_term >= known_commit_.term;
}

void Core::NoteCommitOf(const Message& message, Time now) {
  const CommitPoint& theirs = message.committed;
  if (theirs.index == LogIndex() || message.from == options_.self) return;
  // A member that was removed for its history must not stop the group again.
  if (!membership().Contains(message.from)) return;
  const bool must_have_it = LeadingTerm() >= message.term && LeadingTerm() != Term();
  const bool lacks_it = theirs.index > log_.last_index() ||
                        log_.TermAt(theirs.index).value_or(theirs.term) != theirs.term;
  if (ContradictsCommitted(theirs) || (must_have_it && lacks_it)) {
    return Withdraw({Conflict::Kind::kDiverged, message.from}, now);
  }
  if (theirs.index > known_commit_.index) known_commit_ = theirs;
}

// The leader has counted on these entries, so this member is as one whose log was damaged (M5).
void Core::NoteAcknowledged(LogIndex acknowledged) {
  if (acknowledged <= log_.last_index() || acknowledged <= lost_through_) return;
  lost_through_ = acknowledged;
  lost_in_term_ = hard_state_.term;
  has_lost_entries_ = true;
}

// Raft allows any later term. Entries are compared by index and term alone, so two histories can be
// told apart only if their terms differ.
Term Core::NextTerm() const {
  const bool may_have_gone_back = !has_known_leader_ && hard_state_.term != Term();
  const uint64_t skipped = may_have_gone_back ? process_ % options_.first_term_choices : 0;
  return Term(hard_state_.term.value + 1 + skipped);
}

void Core::Withdraw(const Conflict& conflict, Time now) {
  if (conflict_) return;
  conflict_ = conflict;
  BecomeFollower(hard_state_.term, ServerId(), now);
  next_greeting_ = now;
}

// The others are greeted until they have answered, unless a leader tells what is committed. The
// member's own address is greeted until it is known who listens there. A member in conflict goes on
// greeting, so that the others learn of the conflict too.
std::vector<ServerId> Core::MembersToGreet() const {
  std::vector<ServerId> members = membership().All();
  if (conflict_) return members;
  std::erase_if(members, [this](ServerId id) {
    return greeted_.contains(id) || (id != options_.self && has_known_leader_);
  });
  return members;
}

void Core::Greet(Time now) {
  if (now < next_greeting_) return;
  const std::vector<ServerId> members = MembersToGreet();
  for (const ServerId id : members) {
    Message message = MessageTo(id, hard_state_.term);
    message.body = Greeting{process_, conflict_ && conflict_->kind == Conflict::Kind::kDiverged};
    Send(id, std::move(message));
  }
  const bool elections_wait = !has_known_leader_ && !conflict_;
  next_greeting_ = now + (elections_wait ? options_.heartbeat : options_.election_max);
}

void Core::OnGreeting(const Message& message, const Greeting& greeting, Time now) {
  if (message.from == options_.self && greeting.process != process_) clone_heard_ = now;
  if (greeting.diverged && message.from != options_.self && membership().Contains(message.from)) {
    Withdraw({Conflict::Kind::kDiverged, message.from}, now);
  }
  Message reply = ReplyTo(message);
  reply.body = GreetingReply{greeting.process, process_};
  Send(message.from, std::move(reply));
}

void Core::OnGreetingReply(const Message& message, const GreetingReply& reply, Time now) {
  if (reply.greeter != process_) return;  // It answers an earlier life.
  greeted_.insert(message.from);
  if (message.from == options_.self && reply.process != process_) {
    Withdraw({Conflict::Kind::kClone, options_.self}, now);
  }
}

bool Core::HearsClone(Time now) const {
  return clone_heard_ && now - *clone_heard_ < 5 * options_.election_max;
}

}  // namespace cairn::raft
