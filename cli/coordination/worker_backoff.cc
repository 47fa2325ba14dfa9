#include "cli/coordination/worker_backoff.h"

#include <sys/mman.h>

#include <algorithm>
#include <cerrno>
#include <thread>
#include <utility>

#include "common/clock.h"

namespace cairn {
namespace {

constexpr int kFailuresBeforePause = 3;
constexpr int kMaxPauseDoublings = 6;
constexpr int kMaxYieldSeconds = 4;
constexpr Duration kBackoffStep = std::chrono::milliseconds(500);

}  // namespace

Result<WorkerBackoff> WorkerBackoff::Create() {
  using Counter = std::atomic<int>;
  void* shared =
      ::mmap(nullptr, sizeof(Counter), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return Fail(Status::FromErrno(errno, "mmap"));
  WorkerBackoff backoff;
  backoff.failures_.reset(new (shared) Counter(0),
                          [](Counter* counter) { ::munmap(counter, sizeof(Counter)); });
  return backoff;
}

void WorkerBackoff::Wait(absl::FunctionRef<bool()> are_others_working) {
  const bool lacks_space = std::exchange(lacks_space_, false);
  const int failures = *failures_;
  if (failures == std::exchange(paused_at_, failures) || failures < kFailuresBeforePause) return;
  const int steps = 1 << std::min(failures - kFailuresBeforePause, kMaxPauseDoublings);
  for (int step = 0; step < steps && *failures_ > 0; ++step) {
    if (!lacks_space && !are_others_working()) return;
    std::this_thread::sleep_for(kBackoffStep);
  }
}

void WorkerBackoff::Yield(absl::FunctionRef<bool()> is_job_ready) const {
  const std::chrono::seconds time(std::min(failures_->load(), kMaxYieldSeconds));
  for (const Deadline end = Deadline::After(time); *failures_ > 0 && !end.Passed();) {
    std::this_thread::sleep_for(kBackoffStep);
    if (!is_job_ready()) return;
  }
}

}  // namespace cairn
