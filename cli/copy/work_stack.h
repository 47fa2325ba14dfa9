// Runs tasks on several threads, the newest first. A walk of a tree is therefore depth-first, and
// keeps few directories open. Thread-safe.
#pragma once

#include <functional>
#include <vector>

#include "absl/synchronization/mutex.h"

namespace cairn::copying {

class WorkStack {
 public:
  void Push(std::function<void()> task);
  // Returns when no task is left, including those that the tasks push or that their destructors do.
  // It uses fewer threads if the process reaches a limit.
  void Run(int threads);

 private:
  void Work();

  absl::Mutex mu_;
  absl::CondVar changed_;
  std::vector<std::function<void()>> tasks_ ABSL_GUARDED_BY(mu_);
  int running_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::copying
