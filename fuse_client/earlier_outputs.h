// Keeps the retry of a job from relying on what an earlier attempt has lost (decision 0062).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "client/file_system.h"

namespace cairn::fuse {

// Files that have only inherited the mark may be intact, and a repository needs them.
inline constexpr char kDerivedFilesAdvice[] =
    "Check the files that 'cairn sync --list-incomplete' shows: regenerate the wrong ones, and "
    "keep the others with --accept-incomplete";

struct JobDescription {
  uint64_t id = 0;  // These two are as in ScopeRequest.
  bool repeats_work = false;
  std::string history{};
  InodeId subject{};  // The lock file, or the job's file in a queue.
  bool adopts_orphans = false;
  // If set, the history of a job that ends without a finished sync is stored as this caller.
  std::optional<Identity> history_writer{};
};

// A history has the job's id, the number of files that it wrote, and the inodes that it could not
// confirm. Inode 0 stands for any file of the user. Thread-safe.
class EarlierOutputs {
 public:
  EarlierOutputs(MountedFileSystem& files, uint32_t uid, const JobDescription& job);

  bool empty() const;
  bool Contains(InodeId file) const;
  // These five are for calls by the job's processes.
  void OnLookedUp(const Entry& entry);
  void OnListed(InodeId file);
  void OnOpenedIncomplete(InodeId file);
  // Undoes OnOpenedIncomplete().
  void OnOpenedReadWrite(InodeId file);
  // A log or a database stays marked, but the job that goes on writing it has not skipped it.
  void OnModified(InodeId file);

  // To be called when the job has ended. Returns the files that it relies on.
  std::vector<InodeId> Finish(uint64_t files_written);
  // Returns those of them that are incomplete. REQUIRES: they are synced.
  Result<LostFiles> FindSkipped();
  // Returns the history for the next attempt, or "" if that has nothing to beware of.
  std::string Describe(const std::vector<InodeId>& unconfirmed) const;

  // For a handover. REQUIRES: the restoring object was constructed with the same arguments.
  void Save(v1::SavedEarlierOutputs& saved) const;
  void Restore(const v1::SavedEarlierOutputs& saved);

 private:
  struct Attempt {
    uint64_t job = 0;
    uint64_t files_written = 0;
  };
  enum class Use { kNone, kReliedOn, kRead, kModified };

  bool IsQueued() const;
  bool IsOlderThan(const Entry& entry, InodeId other) const;
  bool IsOfAnotherUsersCommand(const Entry& entry) const ABSL_LOCKS_EXCLUDED(mu_);
  bool IsSuspect(const Entry& entry) const;

  MountedFileSystem& files_;
  const uint32_t uid_;
  const bool repeats_work_;
  const InodeId job_file_;     // Exists only for a job of a queue.
  const InodeId lock_file_;    // 0 for other kinds of job.
  bool includes_any_ = false;  // Only the constructor sets these two.
  Attempt last_;
  mutable absl::Mutex mu_;  // Not held while the file system is called.
  Attempt own_ ABSL_GUARDED_BY(mu_);
  bool forgets_count_ ABSL_GUARDED_BY(mu_) = false;
  std::map<InodeId, Use> outputs_ ABSL_GUARDED_BY(mu_);
  std::set<InodeId> only_read_ ABSL_GUARDED_BY(mu_);  // No earlier attempt has written these.
};

}  // namespace cairn::fuse
