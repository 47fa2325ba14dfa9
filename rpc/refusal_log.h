// Warnings about peers that are refused, and that try again several times a second.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/status.h"

namespace cairn {

// Admits each line once a minute, and at most kMostLines lines a minute. Thread-safe.
class LogThrottle {
 public:
  static constexpr size_t kMostLines = 100;
  bool Admit(const std::string& line, BootTime now);

 private:
  absl::Mutex mu_;
  BootTime minute_ends_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> admitted_ ABSL_GUARDED_BY(mu_);
};

// Logs a warning through the one LogThrottle that belongs to the log of the process.
void LogRefusal(const std::string& line);

// The port of a caller changes with every attempt, which would make every line a new one.
std::string_view WithoutPort(std::string_view address);

// Tells whether a connection failed for a reason that only a person can remove.
inline bool IsHandshakeRefusal(ErrorCode code) {
  return code == ErrorCode::kUnauthenticated || code == ErrorCode::kWrongPort;
}

}  // namespace cairn
