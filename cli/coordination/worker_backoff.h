// Slows down a worker whose attempts keep failing. One that is over its quota or lacks a program
// fails at once, and would use up the attempts of every job before a healthy worker gets to it.
#pragma once

#include <atomic>
#include <memory>

#include "absl/functional/function_ref.h"
#include "common/status.h"

namespace cairn {

// Forked processes share the count of consecutive failures. Thread-compatible.
class WorkerBackoff {
 public:
  static Result<WorkerBackoff> Create();

  void OnSuccess() { *failures_ = 0; }
  void OnFailure() { ++*failures_; }
  // The failure that follows is for lack of space, which would fail the next job too.
  void OnShortage() { lacks_space_ = true; }

  // Pauses after consecutive failures. Without a shortage, the jobs may be at fault, so it pauses
  // only while other workers serve the queue.
  void Wait(absl::FunctionRef<bool()> are_others_working);
  // Leaves a new job to idle workers for some seconds if the last one has failed. The leader wakes
  // the worker that has become idle last, and others if that one does not take the job.
  void Yield(absl::FunctionRef<bool()> is_job_ready) const;

 private:
  std::shared_ptr<std::atomic<int>> failures_;
  int paused_at_ = 0;  // Each failure causes one pause, however often the worker looks for a job.
  bool lacks_space_ = false;
};

}  // namespace cairn
