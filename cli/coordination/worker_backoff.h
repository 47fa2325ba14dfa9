// Slows down a worker whose attempts keep failing. One that is over its quota or lacks a program
// fails at once, and would use up the attempts of every job before a healthy worker gets to it.
#pragma once

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/functional/function_ref.h"
#include "common/clock.h"

namespace cairn {

// Thread-compatible.
class WorkerBackoff {
 public:
  void OnSuccess() { failures_ = 0; }
  void OnFailure() { ++failures_; }
  // The failure that follows is for lack of space, which would fail the next job too.
  void OnShortage() { lacks_space_ = true; }

  // Pauses after consecutive failures. Without a shortage, the jobs may be at fault, so it pauses
  // only while other workers serve the queue.
  void Wait(absl::FunctionRef<bool()> are_others_working) {
    const bool lacks_space = std::exchange(lacks_space_, false);
    if (failures_ == std::exchange(paused_at_, failures_) || failures_ < kFailuresBeforePause)
      return;
    const int doublings = std::min(failures_ - kFailuresBeforePause, kMaxDoublings);
    for (int step = 0; step < 1 << doublings && (lacks_space || are_others_working()); ++step)
      std::this_thread::sleep_for(kStep);
  }

 private:
  static constexpr int kFailuresBeforePause = 3;
  static constexpr int kMaxDoublings = 6;
  static constexpr Duration kStep = std::chrono::milliseconds(500);

  int failures_ = 0;
  int paused_at_ = 0;  // Each failure causes one pause, however often the worker looks for a job.
  bool lacks_space_ = false;
};

}  // namespace cairn
