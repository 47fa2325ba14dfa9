#include "fuse_client/thread_activity.h"

#include <sys/syscall.h>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <sstream>
#include <string>
#include <thread>

#include "common/proc_file.h"

namespace cairn::fuse {
namespace {

constexpr std::string_view kRunning = "running";

std::string ReadSystemCall(uint32_t thread, bool about_to_wait) {
  const std::string path = "/proc/" + std::to_string(thread) + "/syscall";
  for (const Deadline end = Deadline::After(std::chrono::milliseconds(20));;) {
    std::string call = ReadProcFile(path);
    if (!call.starts_with(kRunning) || !about_to_wait || end.Passed()) return call;
    std::this_thread::sleep_for(std::chrono::microseconds(20));
  }
}

}  // namespace

ThreadActivity ParseThreadActivity(std::string_view status, std::string_view schedstat) {
  constexpr std::string_view kStateLine = "\nState:\t";
  constexpr std::string_view kRestingStates = "STtZX";  // See proc(5).
  ThreadActivity activity;
  const size_t line = status.find(kStateLine);
  if (line != std::string_view::npos && line + kStateLine.size() < status.size()) {
    activity.rests = kRestingStates.find(status[line + kStateLine.size()]) != std::string::npos;
  }
  int64_t nanoseconds = 0;
  const char* end = schedstat.data() + schedstat.size();
  if (std::from_chars(schedstat.data(), end, nanoseconds).ec == std::errc()) {
    activity.run_time = Duration(nanoseconds);
  }
  return activity;
}

// A written reply makes its thread runnable, and the thread takes it before it rests again.
bool HasTakenReply(const ThreadActivity& activity, std::optional<Duration>& first_run_time) {
  // Taking a reply costs microseconds. A thread that has run this much longer is past it.
  constexpr Duration kRunTimePastReply = std::chrono::milliseconds(2);
  if (!first_run_time) first_run_time = activity.run_time;
  return activity.rests || (first_run_time && activity.run_time &&
                            *activity.run_time - *first_run_time >= kRunTimePastReply);
}

// The file "stat" would tell both, but reading it waits for an execve(2), which may wait for us.
ThreadActivity ObserveThread(uint32_t thread) {
  if (kill(static_cast<pid_t>(thread), 0) != 0 && errno == ESRCH) return {true, std::nullopt};
  const std::string directory = "/proc/" + std::to_string(thread);
  return ParseThreadActivity(ReadProcFile(directory + "/status"),
                             ReadProcFile(directory + "/schedstat"));
}

LockingCall FindLockingCall(uint32_t thread) {
  std::istringstream call(ReadProcFile("/proc/" + std::to_string(thread) + "/syscall"));
  int number = -1;
  std::string first_argument;
  std::string second_argument;
  if (!(call >> number >> first_argument >> second_argument)) return LockingCall::kNone;
  switch (number) {
#ifdef SYS_open  // Newer architectures have only the *at calls.
    case SYS_open:
    case SYS_creat:
    case SYS_mkdir:
    case SYS_rmdir:
    case SYS_link:
    case SYS_symlink:
    case SYS_unlink:
    case SYS_rename:
#endif
#ifdef SYS_renameat
    case SYS_renameat:
#endif
    case SYS_openat:
    case SYS_openat2:
    case SYS_mkdirat:
    case SYS_mknodat:
    case SYS_linkat:
    case SYS_symlinkat:
    case SYS_unlinkat:
    case SYS_renameat2:
    case SYS_setxattr:
    case SYS_lsetxattr:
    case SYS_removexattr:
    case SYS_lremovexattr:
      return LockingCall::kByPath;
    case SYS_utimensat:
      return second_argument == "0x0" ? LockingCall::kByDescriptor : LockingCall::kByPath;
    case SYS_fsetxattr:
    case SYS_fremovexattr:
      return LockingCall::kByDescriptor;
    default:
      return LockingCall::kNone;
  }
}

bool MayBeInPageFault(uint32_t thread, bool about_to_wait) {
  const std::string call = ReadSystemCall(thread, about_to_wait);
  return call.starts_with(kRunning) ? !about_to_wait : call.starts_with("-1 ");
}

std::optional<uint32_t> FindReadOrSeekDescriptor(uint32_t thread) {
  std::istringstream call(ReadSystemCall(thread, /*about_to_wait=*/true));
  int number = -1;
  uint32_t descriptor = 0;
  if (!(call >> number >> std::hex >> descriptor)) return std::nullopt;
  switch (number) {
    case SYS_lseek:
    case SYS_read:
    case SYS_readv:
    case SYS_pread64:
    case SYS_preadv:
    case SYS_preadv2:
      return descriptor;
    default:
      return std::nullopt;
  }
}

}  // namespace cairn::fuse
