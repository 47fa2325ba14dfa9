#include "client/recalls.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/synchronization/notification.h"
#include "common/backoff.h"

namespace cairn::client {

namespace {
constexpr int kSettlers = 8;
// Pages are forgotten in microseconds unless one is locked, or was stored in: the kernel writes
// back one after the other.
constexpr Duration kPageTime = std::chrono::milliseconds(50);
constexpr Duration kPageWriteTime = std::chrono::seconds(1);  // or that a read has it locked
constexpr Duration kMostPagesTime = std::chrono::seconds(20);

bool IsClean(const InodeState& state) {
  absl::MutexLock lock(&state.mu);
  return state.Clean();
}
}  // namespace

Recalls::Recalls(LeaseBook* leases, InodeTable* table, WriteBehind* writes, KernelView* kernel)
    : leases_(leases),
      table_(table),
      writes_(writes),
      kernel_(kernel),
      settling_("client-recall", kSettlers),
      clean_("client-clean", kSettlers),
      forgetting_("client-kernel", kSettlers) {}

void Recalls::Stop() {
  settling_.Stop();
  clean_.Stop();
  forgetting_.Stop();
}

// Size and time as a stat on this mount would show them.
v1::RecallAnswer Recalls::Report(const v1::Recall& recall, const InodeStatePtr& state) const {
  v1::RecallAnswer answer;
  answer.set_number(recall.number());
  if (state == nullptr) return answer;
  absl::MutexLock lock(&state->mu);
  if (state->Clean()) return answer;
  const v1::Attributes shown = state->Overlaid();
  answer.set_size(shown.size());
  *answer.mutable_modify_time() = shown.modify_time();
  return answer;
}

void Recalls::Take(const v1::Recall& recall, Listener& listener) {
  const InodeId inode(recall.inode());
  if (recall.keep() == v1::LEASE_WRITE) {
    return listener.Answer(Report(recall, table_->Find(inode)));
  }
  leases_->Lower(inode, recall.keep());
  // Whoever opens it from now on has no lease to write.
  const InodeStatePtr state = table_->Find(inode);
  const bool rested = recall.keep() == v1::LEASE_NONE && table_->EndRest(inode);
  if (state == nullptr || rested) return listener.Answer(Report(recall, nullptr));
  {
    absl::MutexLock lock(&mu_);
    std::vector<v1::Recall>& asked = under_way_[inode];
    const bool is_first = asked.empty();
    const bool is_repeated = std::ranges::any_of(
        asked, [&](const v1::Recall& other) { return other.number() == recall.number(); });
    if (!is_repeated) asked.push_back(recall);
    if (!is_first) return;
  }
  (IsClean(*state) ? clean_ : settling_).Submit([this, state, &listener] { Settle(state, listener); });
}

v1::LeaseMode Recalls::Wanted(InodeId inode) {
  absl::MutexLock lock(&mu_);
  v1::LeaseMode least = v1::LEASE_READ;
  for (const v1::Recall& recall : under_way_[inode]) least = std::min(least, recall.keep());
  return least;
}

// Nothing is buffered any more once the lease is lowered and the lock was free: whoever writes
// looks at the lease under it. What cannot be brought to the servers keeps the answer waiting,
// until the metaserver shuts this mount out.
void Recalls::Settle(const InodeStatePtr& state, Listener& listener) {
  Drain(state);
  const v1::LeaseMode keep = Wanted(state->id);
  if (keep == v1::LEASE_NONE) ForgetContents(state);
  if (IsClean(*state)) return AnswerAll(state, keep, listener);
  settling_.Submit([this, state, keep, &listener] {
    Drain(state);
    AnswerAll(state, keep, listener);
  });
}

void Recalls::Drain(const InodeStatePtr& state) {
  const Deadline deadline = Deadline::After(timing::kRecall);
  Backoff backoff;
  while (!IsClean(*state)) {
    const Status flushed = writes_->Flush(state);
    if (!flushed.ok() && !backoff.Sleep(deadline)) return;
  }
}

void Recalls::ForgetContents(const InodeStatePtr& state) {
  {
    absl::MutexLock lock(&state->mu);
    state->cache.Clear();
    state->cached_version = 0;
    ++state->pages_outdated;
    state->takes_pages = true;
  }
  // Whoever asks for attributes from now on waits until the pages are gone, and every read(2) does.
  kernel_->ForgetAttributes(state->id);
  ForgetPages(state);
  absl::MutexLock lock(&state->mu);
  state->takes_pages = false;
}

void Recalls::AnswerAll(const InodeStatePtr& state, v1::LeaseMode keep, Listener& listener) {
  const bool clean = IsClean(*state);
  std::vector<v1::Recall> asked;
  {
    absl::MutexLock lock(&mu_);
    asked = std::move(under_way_.extract(state->id).mapped());
  }
  if (!clean) return;  // they come again
  for (const v1::Recall& recall : asked) {
    // One that wants more has come since: it is repeated.
    if (recall.keep() >= keep) listener.Answer(Report(recall, nullptr));
  }
}

void Recalls::ForgetPages(const InodeStatePtr& state) {
  auto done = std::make_shared<absl::Notification>();
  forgetting_.Submit([this, state, done] {
    RefreshKernel(*state);
    done->Notify();
  });
  const Deadline most = Deadline::After(kMostPagesTime);
  Deadline patience = Deadline::After(kPageWriteTime);
  uint64_t newest = 0;
  {
    absl::MutexLock lock(&state->mu);
    newest = state->last_write;
  }
  while (!AwaitUntil(*done, Deadline::After(kPageTime)) && !most.Passed()) {
    absl::MutexLock lock(&state->mu);
    const bool moves = std::exchange(newest, state->last_write) != state->last_write;
    if (moves) patience = Deadline::After(kPageWriteTime);
    if (!moves && (state->lease_waits > 0 || patience.Passed())) return;
  }
}

void Recalls::OutdatePages(const InodeStatePtr& state) {
  {
    absl::MutexLock lock(&state->mu);
    ++state->pages_outdated;
    if (std::exchange(state->forgetting_pages, true)) return;
  }
  forgetting_.Submit([this, state] {
    for (;;) {
      RefreshKernel(*state);
      absl::MutexLock lock(&state->mu);
      state->forgetting_pages = state->pages_forgotten != state->pages_outdated;
      if (!state->forgetting_pages) return;
    }
  });
}

void Recalls::OutdateAllPages() {
  for (const InodeStatePtr& state : table_->All()) OutdatePages(state);
}

void Recalls::RefreshKernel(InodeState& state) {
  uint64_t outdated = 0;
  {
    absl::MutexLock lock(&state.mu);
    outdated = state.pages_outdated;
    if (state.pages_forgotten == outdated) return;
  }
  kernel_->ForgetPages(state.id);
  absl::MutexLock lock(&state.mu);
  state.pages_forgotten = std::max(state.pages_forgotten, outdated);
}

}  // namespace cairn::client
