// Reads what a crashed worker has left, and decides the fate of its requests (decision 0073).
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "cairn/v1/crash_state.pb.h"
#include "common/mount_request.h"
#include "fuse_client/request_slots.h"

namespace cairn::fuse {

struct CrashedMount {
  v1::CrashState state;  // It lacks the handles that the kernel never got.
  v1::InterruptedWork work;
  std::vector<InheritedRequest> repeated;  // These are served again.
  std::vector<uint64_t> failed;            // These get EIO.
  std::vector<uint64_t> failed_calls;      // These are MountCalls, whose outcome is unknown.
};

// `is_unanswered` tells whether the kernel still waits for the reply to a request.
CrashedMount SortRequests(v1::CrashState state, int signal,
                          const std::function<bool(uint64_t)>& is_unanswered);
Result<CrashedMount> LoadCrashedMount(int state, int connection, int signal);

// REQUIRES: the losses are recorded, so that a caller that goes on finds the mount halted.
void FailInterruptedRequests(const CrashedMount& crashed, int connection);
MountCall DescribeInterruptedCall();

}  // namespace cairn::fuse
