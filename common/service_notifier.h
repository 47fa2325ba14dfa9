// Readiness, status text and watchdog for a systemd service of Type=notify; see sd_notify(3).
// Without systemd the messages go nowhere.
#pragma once

#include <csignal>
#include <cstdint>
#include <functional>
#include <string>

#include "common/service_report.h"

namespace cairn {

// Confined to the main thread.
class ServiceNotifier {
 public:
  using Send = std::function<void(const std::string& message)>;

  ServiceNotifier();  // sends to $NOTIFY_SOCKET
  explicit ServiceNotifier(Send send);

  void SetStatus(const std::string& status);
  // Feeds the watchdog only if the server has made progress since the last report.
  void Update(const ServiceReport& report);
  // Announces that the server is ready and passes on its report once a second. When one of
  // `signals` arrives, announces that the server is stopping and returns the signal's number.
  // REQUIRES: `signals` are blocked in all threads.
  int WaitForSignal(const sigset_t& signals, const std::function<ServiceReport()>& report);

 private:
  const Send send_;
  std::string status_;
  uint64_t progress_ = 0;
};

}  // namespace cairn
