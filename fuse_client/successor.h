// Starts the program that takes a mount over, and passes it the mount's state (decision 0072).
//
// The successor replaces the running program in its process, with the same command line. So the
// mount keeps its process id, namespaces, cgroup and limits. The state travels in a memory file,
// whose descriptor is named by an environment variable.
#pragma once

#include <optional>

#include "cairn/v1/handover.pb.h"
#include "common/status.h"

namespace cairn::fuse {

inline constexpr uint32_t kHandoverFormat = 1;
// With this flag, the program only checks that it could take the mount over. If so, it prints the
// flag, which no other program in its place would do.
inline constexpr char kCheckTakeoverFlag[] = "--check-takeover";

// Describes how this process was started. Call it before the working directory changes.
v1::MountLaunch DescribeLaunch(int argc, char** argv);

// Fails if the path leads through the mount. Nobody answers there while a successor starts.
Status CheckOutsideMount(const std::string& path, const std::string& mounted_device);

// In the predecessor.

// Runs the installed program with kCheckTakeoverFlag, and returns why it has failed.
Status CheckSuccessor(const v1::MountLaunch& launch, const std::string& mounted_device);
// Replaces this program with the installed one. It returns only if that cannot be executed.
Status BecomeSuccessor(v1::MountHandover handover);

// In the successor.

// Returns what a predecessor has passed on, if there is one. Call it before any thread exists.
Result<std::optional<v1::MountHandover>> ReceiveHandover();
// Replaces this program with the predecessor, which reports the cause. It returns that cause only
// if this is the predecessor already, or that cannot be executed.
// REQUIRES: this program has neither read a request nor used the session.
Status ReturnToPredecessor(v1::MountHandover handover, const Status& cause);
// There is no way back after this. It unblocks the signals that end a mount, so the calling thread
// must have installed their handlers.
void CommitTakeover(const v1::MountHandover& handover);

}  // namespace cairn::fuse
