// Keeps the retry of a job from relying on what an earlier attempt has lost (decision 0062).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/file_system.h"

namespace cairn::fuse {

// A history is the number of files that an attempt wrote, and the inodes that it could not confirm.
// Inode 0 stands for any file of the user. Thread-safe.
class EarlierOutputs {
 public:
  EarlierOutputs(MountedFileSystem& files, uint32_t uid, std::string_view history, bool is_queued);

  bool empty() const;
  bool MayInclude(const Entry& entry) const;
  // A process of the job has looked up such a file.
  void OnLookedUp(const Entry& entry);
  // To be called when the job has ended. Returns the files that it relies on.
  std::vector<InodeId> Finish(uint64_t files_written);
  // Returns those of them that are incomplete. REQUIRES: they are synced.
  Result<LostFiles> FindSkipped();
  // Returns the history for the next attempt, or "" if that has nothing to beware of.
  std::string Describe(const std::vector<InodeId>& unconfirmed) const;

 private:
  struct Output {
    timespec modify_time{};  // Before this attempt.
    bool is_relied_on = false;
  };

  MountedFileSystem& files_;
  const uint32_t uid_;
  const bool is_queued_;
  mutable absl::Mutex mu_;  // Not held while the file system is called.
  bool includes_any_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t files_written_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<InodeId, Output> outputs_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
