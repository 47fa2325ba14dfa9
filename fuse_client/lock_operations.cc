// Callbacks of locks. Whoever waits for one holds no thread: the reply comes when it is decided.
#include <sys/file.h>

#include <utility>

#include "client/file_locks.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/open_handle.h"

namespace cairn::fuse {

namespace {

FileLock::Type TypeOf(int type) {
  if (type == F_UNLCK) return FileLock::Type::kNone;
  return type == F_WRLCK ? FileLock::Type::kExclusive : FileLock::Type::kShared;
}

int KernelType(FileLock::Type type) {
  if (type == FileLock::Type::kNone) return F_UNLCK;
  return type == FileLock::Type::kExclusive ? F_WRLCK : F_RDLCK;
}

// A length of 0: to the end, however far that will be.
FileLock LockOf(const fuse_file_info* file, const struct flock& range) {
  FileLock lock;
  lock.type = TypeOf(range.l_type);
  lock.owner = file->lock_owner;
  lock.pid = static_cast<uint32_t>(range.l_pid);
  lock.first = static_cast<uint64_t>(range.l_start);
  if (range.l_len != 0) lock.last = static_cast<uint64_t>(range.l_start + range.l_len - 1);
  return lock;
}

// By its number: the interrupt may come when the reply has been sent.
void Interrupted(fuse_req_t request, void* wait) {
  FileSystemOf(request).locks().Interrupt(reinterpret_cast<uintptr_t>(wait));
}

// False: its caller was killed, and nobody waits for the answer.
bool Answer(fuse_req_t request, const Status& status) {
  return fuse_reply_err(request, ErrnoFromCode(status.code())) == 0;
}

void Wait(fuse_req_t request, const fuse_file_info* file, const FileLock& lock) {
  FileLocks& locks = FileSystemOf(request).locks();
  const uint64_t wait = locks.NumberWait();
  fuse_req_interrupt_func(request, Interrupted,
                          reinterpret_cast<void*>(wait));  // NOLINT(performance-no-int-to-ptr)
  locks.Await(wait, FileOf(request, file), lock,
              [request](const Status& status) { return Answer(request, status); });
}

// A lock promises that its holder sees what the last one has written.
bool RefuseIfLagging(fuse_req_t request) {
  if (!FileSystemOf(request).MayLag()) return false;
  fuse_reply_err(request, ENOLCK);
  return true;
}

void Set(fuse_req_t request, const fuse_file_info* file, const FileLock& lock, bool wait) {
  if (RefuseIfLagging(request)) return;
  if (wait && lock.type != FileLock::Type::kNone) return Wait(request, file, lock);
  FileSystemOf(request).locks().Set(
      FileOf(request, file), lock,
      [request](const Status& status) { return Answer(request, status); });
}

void GetLock(fuse_req_t request, fuse_ino_t, fuse_file_info* file, struct flock* range) {
  if (RefuseIfLagging(request)) return;
  const Result<FileLock> found =
      FileSystemOf(request).locks().Test(FileOf(request, file), LockOf(file, *range));
  if (!found.has_value()) return ReplyStatus(request, found.error());
  struct flock answer = *range;
  answer.l_type = static_cast<short>(KernelType(found->type));
  answer.l_whence = SEEK_SET;
  answer.l_start = static_cast<off_t>(found->first);
  answer.l_len =
      found->last >= FileLock().last ? 0 : static_cast<off_t>(found->last - found->first + 1);
  answer.l_pid = static_cast<pid_t>(found->pid);
  fuse_reply_lock(request, &answer);
}

void SetLock(fuse_req_t request, fuse_ino_t, fuse_file_info* file, struct flock* range, int sleep) {
  Set(request, file, LockOf(file, *range), sleep != 0);
}

void Flock(fuse_req_t request, fuse_ino_t, fuse_file_info* file, int operation) {
  FileLock lock;
  lock.flock = true;
  lock.owner = file->lock_owner;
  lock.pid = KernelLink::CallingThread();
  if ((operation & LOCK_SH) != 0) lock.type = FileLock::Type::kShared;
  if ((operation & LOCK_EX) != 0) lock.type = FileLock::Type::kExclusive;
  Set(request, file, lock, (operation & LOCK_NB) == 0);
}

}  // namespace

void AddLockOperations(fuse_lowlevel_ops& operations) {
  operations.getlk = GetLock;
  operations.setlk = SetLock;
  operations.flock = Flock;
}

}  // namespace cairn::fuse
