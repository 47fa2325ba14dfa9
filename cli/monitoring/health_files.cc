#include "cli/monitoring/health_files.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "cli/files/risk_text.h"

namespace cairn {

v1::GetHealthResponse AwaitHealthFiles(AdminClient& client, const Address& leader,
                                       v1::GetHealthResponse health, Deadline deadline) {
  const auto is_searched = [](const v1::HealthItem& item) { return item.files().searching(); };
  for (Duration rest = kRest; rest < deadline.Left(); rest *= 2) {
    if (std::none_of(health.items().begin(), health.items().end(), is_searched)) break;
    std::this_thread::sleep_for(rest);
    v1::GetHealthResponse later;
    if (!client.CallAt(leader, "GetHealth", v1::GetHealthRequest(), later, deadline).ok()) break;
    // A metaserver that has stopped leading reports nothing, which would pass for good health.
    const auto has_files = [](const v1::HealthItem& item) { return item.has_files(); };
    if (std::none_of(later.items().begin(), later.items().end(), has_files)) break;
    health = std::move(later);
  }
  return health;
}

void PrintHealthFiles(const v1::GetHealthResponse& health, const Console& console) {
  for (const v1::HealthItem& item : health.items()) {
    if (item.has_files()) console.out << "\n" << FilesAtRiskText(item.files());
  }
}

}  // namespace cairn
