// The questions to those who have a lease, and their answers.
#include <algorithm>
#include <memory>
#include <utility>

#include "metaserver/leader/sessions/lease_table.h"
#include "namespace/times.h"

namespace cairn {

namespace {

// A mount that goes on listening is alive, and tries to bring its bytes to chunkservers that may
// come back. Whoever waits for them does so for less than his mount's timeout.
constexpr Duration kSettling = std::chrono::seconds(50);
constexpr size_t kMostWriters = 16;  // that are passed over, in search of a lease to be given back
// Under way; beyond, only what stands in the way of somebody is recalled.
constexpr size_t kMostRecalls = 1000;
// Likewise for the leases that sessions give back. This counts the recalls of all sessions.
constexpr size_t kMostRecallsOfReturns = 64'000;

// Returns a function that takes `count` answers, and then tells their largest size and latest time.
LeaseTable::Told AfterAllAnswers(size_t count, LeaseTable::Told told) {
  struct Answers {
    absl::Mutex mu;
    size_t count ABSL_GUARDED_BY(mu) = 0;
    v1::RecallAnswer merged ABSL_GUARDED_BY(mu);
  };
  return [count, told = std::move(told),
          answers = std::make_shared<Answers>()](const v1::RecallAnswer& answer) {
    absl::ReleasableMutexLock lock(&answers->mu);
    answers->merged.set_size(std::max(answers->merged.size(), answer.size()));
    if (IsLater(answer.modify_time(), answers->merged.modify_time())) {
      *answers->merged.mutable_modify_time() = answer.modify_time();
    }
    if (++answers->count < count) return;
    const v1::RecallAnswer merged = answers->merged;
    lock.Release();
    told(merged);
  };
}

}  // namespace

void LeaseTable::AskWriter(SessionId session, InodeId inode, bool settle, Told told) {
  Ready ready;
  bool asked = false;
  {
    absl::MutexLock lock(&mu_);
    if (const Holder* delegate = FindDelegate(inode, session)) {
      const auto again = [=, this, wait = waits_.Begin(session, delegate->session, inode)] {
        AskWriter(session, inode, settle, told);
      };
      RecallDelegation(delegate->session, inode, again, ready);
      asked = true;
    } else if (const auto found = objects_.find(inode); found != objects_.end()) {
      std::vector<std::pair<Holder*, v1::LeaseMode>> writers;
      for (Holder& holder : found->second.holders) {
        if (settle && HoldsRanges(found->second, holder.session)) {
          writers.emplace_back(&holder, v1::LEASE_NONE);
        } else if (holder.session != session && holder.mode == v1::LEASE_WRITE) {
          writers.emplace_back(&holder, settle ? v1::LEASE_READ : v1::LEASE_WRITE);
        }
      }
      if (!writers.empty()) {
        const std::shared_ptr<void> wait = waits_.Begin(session, writers[0].first->session, inode);
        told = [inner = std::move(told), wait](const v1::RecallAnswer& answer) { inner(answer); };
      }
      const Told collect = writers.size() > 1 ? AfterAllAnswers(writers.size(), told) : told;
      for (const auto& [holder, keep] : writers) Recall(inode, *holder, keep, collect, ready);
      asked = !writers.empty();
    }
  }
  Run(ready);
  if (!asked) told(v1::RecallAnswer());
}

void LeaseTable::Recall(InodeId inode, Holder& holder, v1::LeaseMode keep, Told told,
                        Ready& ready) {
  holder.keeps = std::min(holder.keeps, keep);
  v1::Recall recall;
  recall.set_number(++last_recall_);
  recall.set_inode(inode.value);
  recall.set_keep(keep);
  questions_[recall.number()] = {holder.session, inode, keep, clock_.Now(), std::move(told)};
  asked_.emplace(inode, recall.number());
  ready.push_back([this, session = holder.session, recall] { notices_.Recall(session, recall); });
}

// The session has one more than it is to have. A recall has a number: its answer is not taken for
// one about a lease that the session gets later. What it writes it keeps. Whatever was looked at
// stands last from now on, so that the next search finds another.
void LeaseTable::RecallOldest(SessionId session, Ready& ready) {
  if (questions_.size() >= kMostRecalls) return;
  Leases& leases = sessions_.at(session);
  for (size_t looks = std::min(kMostWriters, leases.size() - 1); looks > 0; --looks) {
    const InodeId oldest = leases.front();
    leases.splice(leases.end(), leases, leases.begin());
    Holder& holder = *Find(objects_.at(oldest), session);
    if (IsPlainReader(holder)) return Recall(oldest, holder, v1::LEASE_NONE, nullptr, ready);
  }
}

bool LeaseTable::IsPlainReader(const Holder& holder) const {
  return holder.mode != v1::LEASE_WRITE && holder.keeps != v1::LEASE_NONE && !IsDelegated(holder);
}

void LeaseTable::GiveBack(SessionId session, const std::vector<InodeId>& inodes) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  if (questions_.size() >= kMostRecallsOfReturns) return;
  for (const InodeId inode : inodes) {
    const auto found = objects_.find(inode);
    Holder* holder = found == objects_.end() ? nullptr : Find(found->second, session);
    if (holder == nullptr || !IsPlainReader(*holder)) continue;
    Recall(inode, *holder, v1::LEASE_NONE, nullptr, ready);
  }
}

bool LeaseTable::HasOnlyReaders(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  if (found == objects_.end()) return false;
  size_t readers = 0;
  for (const Holder& holder : found->second.holders) {
    if (holder.session == session) continue;
    if (!IsPlainReader(holder)) return false;
    ++readers;
  }
  return readers > 0;
}

void LeaseTable::RecallReaders(SessionId session, const std::vector<InodeId>& inodes) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  for (const InodeId inode : inodes) {
    const auto found = objects_.find(inode);
    if (found == objects_.end() || questions_.size() >= kMostRecallsOfReturns) continue;
    for (Holder& holder : found->second.holders) {
      if (holder.session == session || !IsPlainReader(holder)) continue;
      Recall(inode, holder, v1::LEASE_NONE, nullptr, ready);
    }
  }
}

InodeId LeaseTable::AskedFor(uint64_t recall) const {
  absl::MutexLock lock(&mu_);
  const auto question = questions_.find(recall);
  return question == questions_.end() ? InodeId(0) : question->second.inode;
}

InodeId LeaseTable::TakeAnswer(SessionId session, const v1::RecallAnswer& answer) {
  notices_.Answered(session, answer.number());
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  const auto question = questions_.find(answer.number());
  if (question == questions_.end()) return EndPresumption(session, answer.number());
  if (question->second.holder == session) Settle(answer.number(), answer, ready);
  return InodeId(0);
}

bool LeaseTable::AllowOpens(SessionId session) {
  absl::MutexLock lock(&mu_);
  if (!sessions_.contains(session)) return false;
  openers_.try_emplace(session);
  return true;
}

std::vector<SessionId> LeaseTable::PresumedHolders(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  std::vector<SessionId> holders;
  const auto [first, end] = presumed_.equal_range(inode);
  for (auto presumed = first; presumed != end; ++presumed) holders.push_back(presumed->second);
  return holders;
}

// Notices goes on repeating the recall, so the answer comes if the session is ever heard again.
void LeaseTable::SettleUnanswered(uint64_t recall, Ready& ready) {
  const Question& question = questions_.at(recall);
  const auto opener = openers_.find(question.holder);
  if (opener != openers_.end() && question.keep == v1::LEASE_NONE) {
    opener->second.emplace(recall, question.inode);
    presumed_.emplace(question.inode, question.holder);
  }
  Settle(recall, v1::RecallAnswer(), ready);
}

InodeId LeaseTable::EndPresumption(SessionId session, uint64_t recall) {
  const auto opener = openers_.find(session);
  if (opener == openers_.end()) return InodeId(0);
  const auto unanswered = opener->second.extract(recall);
  if (unanswered.empty()) return InodeId(0);
  auto presumed = presumed_.lower_bound(unanswered.mapped());
  while (presumed->second != session) ++presumed;
  presumed_.erase(presumed);
  return unanswered.mapped();
}

void LeaseTable::Settle(uint64_t recall, const v1::RecallAnswer& answer, Ready& ready) {
  const auto node = questions_.extract(recall);
  const Question& question = node.mapped();
  asked_.erase({question.inode, recall});
  if (question.told) ready.push_back([told = question.told, answer] { told(answer); });
  if (question.keep == v1::LEASE_WRITE) return;
  // Whatever asked for less is answered by it: everything is committed. An answer to that one,
  // which may be on its way, must not lower a lease that is given from now on.
  auto other = asked_.lower_bound({question.inode, 0});
  while (other != asked_.end() && other->first == question.inode) {
    const auto weaker = questions_.find(other->second);
    if (weaker->second.holder != question.holder || weaker->second.keep < question.keep) {
      ++other;
      continue;
    }
    if (weaker->second.told) {
      ready.push_back([told = weaker->second.told] { told(v1::RecallAnswer()); });
    }
    questions_.erase(weaker);
    other = asked_.erase(other);
  }
  Lower(question.holder, question.inode, question.keep, ready);
}

void LeaseTable::ExtendRecalls(SessionId session, bool is_draining) {
  constexpr Duration kSlowRecall = std::chrono::seconds(2);
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  if (is_draining) draining_[session] = now;
  for (auto& [number, question] : questions_) {
    if (question.holder != session) continue;
    question.asked = now;
    if (!is_draining) continue;
    if (!question.draining_since) question.draining_since = now;
    if (now - *question.draining_since >= kSlowRecall) {
      awaits_backlog_until_ = now + timing::kRecall;
    }
  }
}

void LeaseTable::RefuseStuckChanges(SessionId holder) {
  constexpr Duration kMaxStuckTime = std::chrono::seconds(3);
  std::vector<OperationPointer> stuck;
  {
    absl::MutexLock lock(&mu_);
    const BootTime now = clock_.Now();
    for (const auto& [number, question] : questions_) {
      const auto object = objects_.find(question.inode);
      if (question.holder != holder || object == objects_.end()) continue;
      for (const OperationPointer& operation : object->second.queue) {
        if (!operation->refuse) continue;
        const BootTime since = operation->stuck_since.value_or(now);
        operation->stuck_since = since;
        if (now - since >= kMaxStuckTime) stuck.push_back(operation);
      }
    }
  }
  for (const OperationPointer& operation : stuck) {
    if (!Cancel(operation)) continue;
    operation->refuse(Status::Error(ErrorCode::kUnavailable,
                                    "session {} cannot flush its writes to the file", holder));
  }
}

bool LeaseTable::AwaitsBacklog() const {
  absl::MutexLock lock(&mu_);
  return clock_.Now() < awaits_backlog_until_;
}

bool LeaseTable::IsDraining(SessionId session) const {
  absl::MutexLock lock(&mu_);
  return draining_.contains(session);
}

bool LeaseTable::IsRecallingWrites(SessionId session) const {
  absl::MutexLock lock(&mu_);
  const auto delegation = delegations_.find(session);
  if (delegation != delegations_.end() && delegation->second.recall != 0) return true;
  return std::ranges::any_of(questions_, [&](const auto& entry) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    if (entry.second.holder != session) return false;
    const auto object = objects_.find(entry.second.inode);
    return object != objects_.end() && IsWriter(object->second, session);
  });
}

bool LeaseTable::IsWaiting() const {
  absl::MutexLock lock(&mu_);
  const auto is_recalled = [](const auto& entry) { return entry.second.recall != 0; };
  return !questions_.empty() || (!strangers_.empty() && clock_.Now() < strangers_until_) ||
         !held_back_.empty() || std::ranges::any_of(delegations_, is_recalled);
}

std::vector<SessionId> LeaseTable::Tick() {
  ReadyOnExit ready;
  std::vector<SessionId> to_shut_out;
  absl::MutexLock lock(&mu_);
  ready.swap(left_over_);
  const BootTime now = clock_.Now();
  if (!held_back_.empty()) WakeHeldBack(ready);
  absl::erase_if(draining_,
                 [now](const auto& entry) { return now - entry.second >= timing::kSessionLife; });
  FindSilentDelegates(to_shut_out);
  std::vector<uint64_t> void_ones;
  for (auto& [number, question] : questions_) {
    if (shut_out_.contains(question.holder)) continue;
    const auto gone = notices_.GoneFor(question.holder);
    const auto silent = notices_.SilentFor(question.holder);
    const bool dead = gone && *gone >= timing::kRecallClosed;
    const auto found = objects_.find(question.inode);
    const bool writes = found != objects_.end() && IsWriter(found->second, question.holder);
    const bool awaited =
        question.told || (found != objects_.end() &&
                          !std::ranges::all_of(found->second.queue, &Operation::is_patient));
    const bool listens = silent && *silent < timing::kMountLeaseEnded;
    const Duration patience = listens ? kSettling : timing::kRecall;
    if (!writes && (dead || (silent && *silent >= timing::kMountLeaseEnded))) {
      void_ones.push_back(number);
    } else if (!awaited) {
      question.asked = now;  // patience is for those who wait
    } else if ((writes && dead) ||
               (now - question.asked >= patience && !draining_.contains(question.holder))) {
      shut_out_.insert(question.holder);
      to_shut_out.push_back(question.holder);
    }
  }
  for (const uint64_t number : void_ones) {
    if (questions_.contains(number)) SettleUnanswered(number, ready);
  }
  return to_shut_out;
}

}  // namespace cairn
