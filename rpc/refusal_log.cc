#include "rpc/refusal_log.h"

#include "common/logging.h"
#include "common/printable.h"

namespace cairn {

bool LogThrottle::Admit(const std::string& line, BootTime now) {
  absl::MutexLock lock(&mu_);
  if (now >= minute_ends_) {
    minute_ends_ = now + std::chrono::minutes(1);
    admitted_.clear();
  }
  return admitted_.size() < kMostLines && admitted_.insert(line).second;
}

void LogRefusal(const std::string& line) {
  constexpr size_t kLongestLine = 2048;
  // It is never destroyed, because threads of gRPC may log while the process exits.
  static auto* const throttle = new LogThrottle();
  const std::string printable = Printable(line, kLongestLine);
  if (throttle->Admit(printable, SystemClock().Now())) LOG_WARN("{}", printable);
}

std::string_view WithoutPort(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

}  // namespace cairn
