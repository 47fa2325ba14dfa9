#include "client/interrupted_jobs.h"

#include <algorithm>

namespace cairn::client {
namespace {

// Storage hosts may boot later than the metaservers, or never.
constexpr Duration kLongestHoldAfterOutage = std::chrono::minutes(10);

}  // namespace

void InterruptedJobs::OnNewLeader() {
  write_back_.SyncClosedSoon();
  const absl::MutexLock lock(&mu_);
  hold_until_ = SystemClock().Now() + kLongestHoldAfterOutage;
}

void InterruptedJobs::Add(InodeId subject, const std::vector<InodeId>& files) {
  if (files.empty()) return;
  write_back_.SyncSoon(files);
  const bool is_leader_away = !mount_.cache.IsRenewed();
  const absl::MutexLock lock(&mu_);
  if (is_leader_away) hold_until_ = SystemClock().Now() + kLongestHoldAfterOutage;
  if (SystemClock().Now() >= hold_until_) return;
  subjects_.insert(subject);
  files_.insert(files.begin(), files.end());
}

bool InterruptedJobs::HoldsLockOf(InodeId file) {
  absl::ReleasableMutexLock lock(&mu_);
  const bool is_subject = subjects_.contains(file);
  lock.Release();
  return is_subject && HoldsAny();
}

// A lost file gets its pending mark before it stops being unsynced.
bool InterruptedJobs::HoldsAny() {
  const absl::MutexLock lock(&mu_);
  if (subjects_.empty()) return false;
  if (!mount_.cache.IsRenewed()) hold_until_ = SystemClock().Now() + kLongestHoldAfterOutage;
  std::vector<InodeId> open = write_back_.ListUnsynced();
  for (const LossLog::PendingMark& mark : mount_.session.losses().ListPendingMarks())
    open.push_back(mark.file);
  std::erase_if(open, [this](InodeId file)
                          ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !files_.contains(file); });
  if (SystemClock().Now() < hold_until_ && (!open.empty() || incomplete_.has_pending_histories())) {
    write_back_.SyncSoon(open);
    return true;
  }
  subjects_.clear();
  files_.clear();
  return false;
}

}  // namespace cairn::client
