// Only the mount that wrote a file can tell whether a power loss has damaged it. This marks such
// files as soon as the leader reports one, and lets jobs wait for all mounts' marks (decision
// 0062).
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/incomplete_files.h"
#include "client/write_back.h"

namespace cairn::client {

// The counts are as in ListenResponse. Thread-safe.
class PowerLossCheck {
 public:
  PowerLossCheck(const MountParts& mount, ClusterMapCache& map, UnsyncedFiles& unsynced,
                 WriteBack& write_back, IncompleteFiles& incomplete)
      : mount_(mount),
        map_(map),
        unsynced_(unsynced),
        write_back_(write_back),
        incomplete_(incomplete) {}
  void Stop() { pool_.Stop(); }

  // Does not block.
  void OnListenReply(const v1::ListenResponse& response);
  uint64_t checked_here() const { return checked_here_; }
  uint64_t checked_everywhere() const { return checked_everywhere_; }
  uint64_t known() const { return std::max<uint64_t>(reported_, map_.power_losses()); }
  // Waits until all mounts have checked their files for the power losses that this one knows.
  Status AwaitAllMounts();
  // Takes the counts of a predecessor.
  void Inherit(uint64_t checked_here, uint64_t checked_everywhere) {
    checked_here_ = reported_ = checked_here;
    checked_everywhere_ = checked_everywhere;
  }

 private:
  bool IsDamaged(const FileWriter& writer) const;
  Status MarkDamagedFiles();
  Status MarkRemovedFiles();
  void ExpireRemovedFiles(std::vector<FileWriterPtr> files);

  const MountParts& mount_;
  ClusterMapCache& map_;
  UnsyncedFiles& unsynced_;
  WriteBack& write_back_;
  IncompleteFiles& incomplete_;
  std::atomic<bool> is_checking_{false};
  std::atomic<uint64_t> checked_here_{0};
  std::atomic<uint64_t> reported_{0};
  absl::Mutex mu_;
  std::atomic<uint64_t> checked_everywhere_{0};     // Changes only under mu_.
  bool is_supported_ ABSL_GUARDED_BY(mu_) = false;  // By the leader.
  ThreadPool pool_{"client-power"};
};

}  // namespace cairn::client
