// The interface for flock(2) and fcntl(2) locks on open files. The locks are cluster-wide: they
// apply to the processes of all mounts.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <vector>

#include "common/ids.h"
#include "common/status.h"

namespace cairn {

class OpenFile;

struct FileLock {
  enum class Type { kNone, kShared, kExclusive };  // kNone releases the lock.

  Type type = Type::kNone;
  // A flock(2) lock covers the whole file and never conflicts with an fcntl(2) lock.
  bool flock = false;
  uint64_t owner = 0;  // The kernel's id for the lock owner.
  // The pid is informational. Test() returns the conflicting holder's, or 0 if it is on another
  // mount.
  uint32_t pid = 0;
  uint64_t first = 0;  // The lock covers bytes [first, last].
  uint64_t last = std::numeric_limits<int64_t>::max();
};

// A lock that has ended with its session, while its holder still has the file open.
struct LostLock {
  SessionId session;
  InodeId inode;
  uint32_t pid = 0;  // It is that of the holder's latest request.
};

// Thread-safe. A lock is released when its owner closes the file or the mount's session ends. Calls
// fail with kIoError on a file that has stayed with a lost session, as locked ones do (rule L1).
class FileLocks {
 public:
  // Delivers the result and returns whether the calling process received it. If not, the process
  // was killed, and a lock it was just granted is released unless it already held one in that
  // range.
  using Decided = std::function<bool(const Status&)>;
  virtual ~FileLocks() = default;

  // Acquires or releases a lock without waiting; a conflict gives kWouldBlock. `decided` runs once,
  // before this returns.
  virtual void Set(const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                   const Decided& decided) = 0;
  // Returns a lock that conflicts with `lock`, or one of type kNone if there is no conflict.
  virtual Result<FileLock> Test(const std::shared_ptr<OpenFile>& file, const FileLock& lock) = 0;

  // Asks the leader for the token of the flock(2) that was taken through this file. It is 0 if
  // there is no such lock, or no longer.
  virtual Result<uint64_t> FlockToken(const std::shared_ptr<OpenFile>& /*file*/) { return 0; }

  // Returns an id for Await(). The wait can be interrupted from now on.
  virtual uint64_t NumberWait() = 0;
  // Waits for the lock, possibly for days, without occupying a thread. `decided` runs once, on any
  // thread, possibly before Await() returns. It gets kCancelled if the wait was interrupted without
  // acquiring the lock, and kDeadlock if waiting would deadlock.
  virtual void Await(uint64_t wait, const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                     Decided decided) = 0;
  // Interrupts a wait unless it is already decided. It does not block.
  virtual void Interrupt(uint64_t wait) = 0;
  // Fails all waits with kIoError. Their callbacks do not run afterwards.
  virtual void EndWaits() = 0;

  // Releases the fcntl(2) locks of `owner` on the file, as POSIX requires when it closes any
  // descriptor of that file. It sends no request if the owner has no locks.
  virtual void ReleaseOwner(const std::shared_ptr<OpenFile>& file, uint64_t owner) = 0;
  // Releases the locks that belong to the open file itself, after its last descriptor is closed.
  virtual void ReleaseFile(const std::shared_ptr<OpenFile>& file) = 0;

  // A lost lock is listed until one of the two calls above names it. An unlock does not end that.
  // This asks no server, and takes constant time while no lock is lost.
  virtual std::vector<LostLock> LostLocks() const { return {}; }
};

}  // namespace cairn
