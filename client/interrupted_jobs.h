// Keeps the locks of jobs that an outage has ended until their files are synced or marked.
// Otherwise a retry on another host could run as soon as a leader is back (decision 0062).
#pragma once

#include <map>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "client/incomplete_files.h"
#include "client/write_back.h"

namespace cairn::client {

// Thread-safe.
class InterruptedJobs {
 public:
  InterruptedJobs(const MountParts& mount, WriteBack& write_back, IncompleteFiles& incomplete)
      : mount_(mount), write_back_(write_back), incomplete_(incomplete) {}

  // The servers may have lost power.
  void OnNewLeader();
  // A job has ended without syncing these files. `subject` is its lock file, or its file in a
  // queue.
  void Add(InodeId subject, const std::vector<InodeId>& files, BootTime began);
  bool HoldsLockOf(InodeId file);
  // A job of a queue is also held for some seconds without an outage, as when its worker is killed.
  bool HoldsJob(InodeId file, Duration waited);
  // A job that is running at a handover may have spanned this outage.
  BootTime last_outage() {
    const absl::MutexLock lock(&mu_);
    return last_outage_;
  }
  void InheritOutage(BootTime time) {
    const absl::MutexLock lock(&mu_);
    last_outage_ = time;
  }

 private:
  struct Job {
    BootTime began{};
    BootTime hold_until{};
    absl::flat_hash_set<InodeId> files;
  };

  bool SpansOutage(const Job& job) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool HasUncheckedFiles(InodeId subject) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ForgetExpired() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const MountParts& mount_;
  WriteBack& write_back_;
  IncompleteFiles& incomplete_;
  absl::Mutex mu_;
  BootTime last_outage_ ABSL_GUARDED_BY(mu_){};
  std::map<InodeId, Job> jobs_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
