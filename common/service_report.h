// What a running server tells its service manager about itself.
#pragma once

#include <cstdint>
#include <string>

namespace cairn {

struct ServiceReport {
  std::string status;     // one line for `systemctl status`
  uint64_t progress = 0;  // stops rising when the server hangs; does not depend on other hosts
};

}  // namespace cairn
