#include "common/service_notifier.h"

#include <systemd/sd-daemon.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "common/printable.h"

namespace cairn {

ServiceNotifier::ServiceNotifier()
    : ServiceNotifier([](const std::string& message) { (void)sd_notify(0, message.c_str()); }) {}

ServiceNotifier::ServiceNotifier(Send send) : send_(std::move(send)) {}

void ServiceNotifier::SetStatus(const std::string& status) {
  if (std::exchange(status_, status) == status) return;
  // A second line would be read as another assignment.
  std::string line = status;
  std::replace(line.begin(), line.end(), '\n', ' ');
  send_("STATUS=" + Printable(line));
}

void ServiceNotifier::Update(const ServiceReport& report) {
  SetStatus(report.status);
  if (std::exchange(progress_, report.progress) != report.progress) send_("WATCHDOG=1");
}

int ServiceNotifier::WaitForSignal(const sigset_t& signals,
                                   const std::function<ServiceReport()>& report) {
  Update(report());
  send_("READY=1");
  const timespec period{1, 0};
  int number = 0;
  while ((number = sigtimedwait(&signals, nullptr, &period)) < 0) Update(report());
  send_("STOPPING=1");
  SetStatus("stopping");
  return number;
}

}  // namespace cairn
