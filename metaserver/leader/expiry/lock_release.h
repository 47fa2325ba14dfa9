// Passes on what sessions had locked that were shut out (rule L1): not before their fences have
// passed, or the next holder would write beside somebody who believes that he has the lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "common/ids.h"
#include "common/status.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// RunOnce is confined to one thread. The state must be stopped before this ends.
class LockRelease {
 public:
  using Tell = std::function<void(const v1::Outcome&)>;

  // `passed_fences` answers up to which one all have passed (fence_watch.h); `tell` hears whose
  // requests wait no longer.
  LockRelease(ReplicatedState& state, std::function<uint64_t()> passed_fences, Tell tell)
      : state_(state), passed_fences_(std::move(passed_fences)), tell_(std::move(tell)) {}

  // To be called after each change of the state, and a few times a second while IsWaiting().
  Status RunOnce();
  // Returns true if the last run found a fence that has not passed, or locks to pass on.
  bool IsWaiting() const { return awaits_fence_ || under_way_ > 0; }

 private:
  void Release(SessionId session);

  ReplicatedState& state_;
  const std::function<uint64_t()> passed_fences_;
  const Tell tell_;
  bool awaits_fence_ = false;
  uint64_t settled_ = 0;           // sessions of fences up to this one hold nothing
  std::atomic<int> under_way_{0};  // proposals
};

}  // namespace cairn
