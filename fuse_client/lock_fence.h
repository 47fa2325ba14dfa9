// Refuses the changes of processes that still believe in a lock that was lost (rule L14).
// Decision 0029 gives the reasons.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/crash_state.pb.h"
#include "client/file_locks.h"
#include "fuse_client/process_table.h"
#include "rpc/record_store.h"

namespace cairn::fuse {

// A process *holds* a lost lock if it has a descriptor of the locked file from the lost session.
// The process that took the lock may be long gone, so the fence looks at descriptors and not at
// recorded pids. It looks at nothing while `lost` is empty. Thread-safe.
class LockFence {
 public:
  explicit LockFence(const ProcessTable& processes, RecordStore* records = nullptr)
      : processes_(processes), records_(records) {}

  // Returns kIoError if the thread's process or one of its ancestors holds one of the locks.
  // `thread` is 0 for a caller outside the mount's pid namespace.
  Status CheckChange(const std::vector<LostLock>& lost, uint32_t thread);
  // A process is about to get a new descriptor of the inode. It looks like the old ones from
  // outside, so this notes who has those.
  void BeforeOpen(const std::vector<LostLock>& lost, InodeId inode);
  // Takes over the known holders after a crash, except where that has lost a further lock.
  void Restore(const std::vector<LostLock>& lost, const v1::CrashState& state);

 private:
  using FileKey = std::pair<SessionId, InodeId>;
  // The processes that took the lost locks of each file. It has 0 for one that cannot be named.
  using Lockers = std::map<FileKey, std::set<uint32_t>>;
  struct LockedFile {
    // Until the file is opened again, every descriptor of it is an old one. From then on only
    // these processes can have one.
    std::optional<std::set<uint32_t>> holders;
    bool logged = false;
  };

  Lockers FindLockers(const std::vector<LostLock>& lost) const;
  // Returns the files whose lost locks the process holds.
  std::vector<FileKey> FindHeld(const Lockers& lockers, uint32_t process);
  // Returns the processes that may hold a lost lock of the inode.
  std::vector<uint32_t> ListSuspects(const Lockers& lockers, InodeId inode, bool& is_everybody);
  Status Refuse(const FileKey& file, uint32_t holder);
  void SetHolders(const FileKey& key, std::set<uint32_t> holders)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ProcessTable& processes_;
  RecordStore* const records_;
  absl::Mutex mu_;  // It is not held while the table is read.
  std::map<FileKey, LockedFile> files_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
