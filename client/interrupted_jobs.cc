#include "client/interrupted_jobs.h"

#include <algorithm>

namespace cairn::client {
namespace {

// Storage hosts may boot later than the metaservers, or never.
constexpr Duration kLongestHoldAfterOutage = std::chrono::minutes(10);
constexpr Duration kLongestHoldAfterKill = std::chrono::seconds(10);

}  // namespace

void InterruptedJobs::OnNewLeader() {
  write_back_.SyncClosedSoon();
  const absl::MutexLock lock(&mu_);
  last_outage_ = SystemClock().Now();
}

bool InterruptedJobs::SpansOutage(const Job& job) {
  const BootTime now = SystemClock().Now();
  if (!mount_.cache.IsRenewed()) last_outage_ = now;
  return job.began <= last_outage_ && now < last_outage_ + kLongestHoldAfterOutage;
}

void InterruptedJobs::ForgetExpired() {
  const BootTime now = SystemClock().Now();
  for (auto job = jobs_.begin(); job != jobs_.end();)
    job = job->second.hold_until < now && !SpansOutage(job->second) ? jobs_.erase(job)
                                                                    : std::next(job);
}

void InterruptedJobs::Add(InodeId subject, const std::vector<InodeId>& files, BootTime began) {
  if (files.empty()) return;
  write_back_.SyncSoon(files);
  const absl::MutexLock lock(&mu_);
  ForgetExpired();
  Job& job = jobs_[subject];
  if (job.files.empty() || began < job.began) job.began = began;
  job.hold_until = SystemClock().Now() + kLongestHoldAfterKill;
  job.files.insert(files.begin(), files.end());
}

bool InterruptedJobs::HoldsLockOf(InodeId file) {
  const absl::MutexLock lock(&mu_);
  return jobs_.contains(file) && SpansOutage(jobs_.at(file)) && HasUncheckedFiles(file);
}

bool InterruptedJobs::HoldsJob(InodeId file, Duration waited) {
  // A killed worker's descriptors close in any order, and only that of the job leads to Add().
  if (waited < std::chrono::seconds(1) && mount_.files.Find(file) != nullptr) return true;
  const absl::MutexLock lock(&mu_);
  ForgetExpired();
  return jobs_.contains(file) && HasUncheckedFiles(file);
}

bool InterruptedJobs::HasUncheckedFiles(InodeId subject) {
  std::vector<InodeId> unchecked = write_back_.ListUnchecked();
  const Job& job = jobs_.at(subject);
  std::erase_if(unchecked, [&job](InodeId file) { return !job.files.contains(file); });
  write_back_.SyncSoon(unchecked);
  if (!unchecked.empty() || incomplete_.has_pending_histories()) return true;
  jobs_.erase(subject);
  return false;
}

}  // namespace cairn::client
