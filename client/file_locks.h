// LockManager of open files, as flock(2) and fcntl(2) ask for them: of the whole cluster, so that
// processes of all mounts meet.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>

#include "common/status.h"

namespace cairn {

class OpenFile;

struct FileLock {
  enum class Type { kNone, kShared, kExclusive };  // kNone lets go

  Type type = Type::kNone;
  bool flock = false;  // of the whole file; never in the way of fcntl(2)'s
  uint64_t owner = 0;  // as the kernel names it
  uint32_t pid = 0;    // for people. Tested: who is in the way, 0 for one of another mount
  uint64_t first = 0;  // bytes [first, last]
  uint64_t last = std::numeric_limits<int64_t>::max();
};

// Thread-safe. What is locked is let go when its owner closes the file, or the mount's session
// ends. kIoError: the session under which the file was opened is lost, and its locks with it (rule
// L1).
class FileLocks {
 public:
  // Answers whether somebody takes the word. If not, its caller was killed: a lock that it got it
  // does not keep, unless it had one there before.
  using Decided = std::function<bool(const Status&)>;
  virtual ~FileLocks() = default;

  // Without waiting: kWouldBlock. `decided` runs once, before this returns.
  virtual void Set(const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                   const Decided& decided) = 0;
  // Who is in the way of `lock`; type kNone: nobody.
  virtual Result<FileLock> Test(const std::shared_ptr<OpenFile>& file, const FileLock& lock) = 0;

  // A wait that may last for days and holds no thread. It has a number first, by which it can be
  // interrupted from then on; `decided` runs once, on any thread, maybe before Await returns.
  // kCancelled: interrupted, and the lock is not there; kDeadlock.
  virtual uint64_t NumberWait() = 0;
  virtual void Await(uint64_t wait, const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                     Decided decided) = 0;
  // Does not block. One that is decided already is left alone.
  virtual void Interrupt(uint64_t wait) = 0;
  // Whoever waits is told kIoError, and nobody is told anything afterwards.
  virtual void EndWaits() = 0;

  // `owner` closed a descriptor of the file: its fcntl(2) locks there are gone, as POSIX has it.
  // Costs nothing when it has none.
  virtual void ReleaseOwner(const std::shared_ptr<OpenFile>& file, uint64_t owner) = 0;
  // The last descriptor of the open file is closed: what belongs to it alone is gone.
  virtual void ReleaseFile(const std::shared_ptr<OpenFile>& file) = 0;
};

}  // namespace cairn
