// Tells whether a thread of another process is at rest, and how long it has run.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/clock.h"

namespace cairn::fuse {

struct ThreadActivity {
  bool rests = false;  // It sleeps interruptibly, is stopped, or has ended.
  std::optional<Duration> run_time;
};

// Of a thread that /proc hides, it tells only whether it has ended. If the thread exits meanwhile,
// this call may be the one that writes its mapped files back.
ThreadActivity ObserveThread(uint32_t thread);

// Tells whether a thread that waited for a reply, which is written now, has taken it.
// `first_run_time` is kept between the observations of that thread.
bool HasTakenReply(const ThreadActivity& activity, std::optional<Duration>& first_run_time);

// Returns false if the thread is in a system call or hidden. Nothing can be seen of one that runs:
// if it is `about_to_wait`, this waits for that, and otherwise returns true.
bool MayBeInPageFault(uint32_t thread, bool about_to_wait);

// The system calls that check a directory's permissions while they hold its lock.
enum class LockingCall {
  kNone,          // Any other call, or the thread is hidden.
  kByPath,        // The kernel retries it after ESTALE.
  kByDescriptor,  // It resolves no name.
};
LockingCall FindLockingCall(uint32_t thread);

// Returns the descriptor if the thread is in lseek(2), read(2) or a variant of that.
// REQUIRES: it waits, or is about to.
std::optional<uint32_t> FindReadOrSeekDescriptor(uint32_t thread);

// Parses the texts of /proc/THREAD/status and /proc/THREAD/schedstat.
ThreadActivity ParseThreadActivity(std::string_view status, std::string_view schedstat);

}  // namespace cairn::fuse
