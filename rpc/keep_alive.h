// The server's side of progress timeouts: which calls need a keep-alive, and when (decision 0053).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"

namespace cairn {

// The timeout of one call, as its caller sees it. Thread-safe.
struct CallerTimeout {
  CallerTimeout(uint64_t id, BootTime now, Duration time)
      : request_id(id), timeout(time), restarted(now) {}

  const uint64_t request_id;
  const Duration timeout;
  std::atomic<BootTime> restarted;  // Arrival of the request, or time of the last keep-alive.
};

// The calls of one connection that handlers keep alive. Thread-safe.
class KeepAliveList {
 public:
  static constexpr Duration kPollPeriod = std::chrono::milliseconds(100);

  // Lists the call until the pointer expires. Returns true if the caller must start polling.
  bool Add(std::weak_ptr<CallerTimeout> call);

  struct Due {
    std::vector<uint64_t> request_ids;
    bool poll_again = false;
  };
  // Returns the calls that have used two thirds of their timeout, and restarts it.
  Due Poll(BootTime now);

 private:
  absl::Mutex mu_;
  std::vector<std::weak_ptr<CallerTimeout>> calls_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
