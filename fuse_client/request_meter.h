// Measures the kernel's requests, for the mount's metrics and its reports to the leader.
#pragma once

#include <sys/uio.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/ids.h"
#include "fuse_client/call_watch.h"
#include "monitoring/activity_counter.h"
#include "monitoring/metrics.h"

namespace cairn::fuse {

class RequestSample;
struct StatsViewer;

// Variants of one operation share a name.
std::string OperationName(uint32_t opcode);

// What the kernel answers from its own cache never arrives here. Thread-safe.
class RequestMeter {
 public:
  RequestMeter();

  // REQUIRES: `reply` begins with a fuse_out_header.
  void Record(const CallWatch::Request& request, std::span<const iovec> reply);

  // Until it is removed, `sample` gets all requests. Returns false if its viewer has too many.
  bool AddSample(const std::shared_ptr<RequestSample>& sample);
  void RemoveSample(const std::shared_ptr<RequestSample>& sample);
  void SetCalls(CallWatch* calls);
  // Programs exit at the first EDQUOT or ENOSPC, so each user's last ones are kept for a minute.
  bool HasRecentlyReturned(int error, const StatsViewer& viewer);

  v1::ActivityReport Report();
  void Collect(Scrape& scrape) const;

 private:
  const SystemClock clock_{};
  OperationMetrics requests_;
  ActivityCounter activity_{clock_};
  std::atomic<bool> has_samples_{false};
  absl::Mutex mu_;
  std::vector<std::shared_ptr<RequestSample>> samples_ ABSL_GUARDED_BY(mu_);
  std::map<std::pair<int, uint32_t>, BootTime> space_errors_
      ABSL_GUARDED_BY(mu_);  // By errno and user.
  CallWatch* calls_ ABSL_GUARDED_BY(mu_) = nullptr;
};

}  // namespace cairn::fuse
