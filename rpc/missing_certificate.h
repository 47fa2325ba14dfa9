// Lets the metaservers log a host that cannot start because it has no usable certificate. Whoever
// wonders why a host does not join looks at their logs first.
#pragma once

#include <vector>

#include "common/clock.h"
#include "rpc/address.h"

namespace cairn {

// A process that is about to exit spends at most this long on being refused.
inline constexpr Duration kRefusalReportTime = std::chrono::milliseconds(600);

// Connects to each TCP address without TLS, which both ports refuse and log. Errors are ignored.
void ReportMissingCertificate(const std::vector<Address>& metaservers);

}  // namespace cairn
