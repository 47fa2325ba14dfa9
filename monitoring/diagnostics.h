// What an administrator asks of one server process: another log level for a while, and its
// configuration, recent log and metrics.
#pragma once

#include <cstdint>
#include <string>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/monitoring.pb.h"
#include "common/status.h"
#include "common/thread_pool.h"
#include "monitoring/probes.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Thread-safe.
class Diagnostics {
 public:
  static constexpr uint32_t kMaxLevelSeconds = 7 * 24 * 3600;

  Diagnostics(std::string configuration, std::string log_level, Probes probes);

  // Adds the handlers, which refuse the ordinary users of this host. REQUIRES: this outlives them.
  void Register(Dispatcher& dispatcher);
  Result<v1::SetLogLevelResponse> ChangeLogLevel(const v1::SetLogLevelRequest& request);
  // No handler uses the probes after this returns.
  void Stop() { worker_.Stop(); }

 private:
  void RestoreLogLevel(uint64_t change);
  v1::GetDiagnosticsResponse Collect() const;

  const std::string configuration_;
  const std::string configured_level_;
  const Probes probes_;
  absl::Mutex mu_;
  uint64_t changes_ ABSL_GUARDED_BY(mu_) = 0;  // Only the timer of the latest change acts.
  ThreadPool worker_{"diagnostics"};
};

}  // namespace cairn
