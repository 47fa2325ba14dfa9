#include "cli/monitoring/health_files.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "cli/files/risk_text.h"
#include "health/item.h"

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

void NameLostWrites(AdminClient& client, const Address& leader, v1::GetHealthResponse& health,
                    Deadline deadline) {
  const std::string code(HealthCodeName(HealthCode::kWritesLost));
  if (std::ranges::count(health.items(), code, &v1::HealthItem::code) == 0) return;
  v1::ListEventsResponse listed;
  if (!client.CallAt(leader, "ListEvents", v1::ListEventsRequest(), listed, deadline).ok()) return;
  std::map<std::string, const v1::EventRecord*> latest;
  for (const v1::EventRecord& event : listed.events()) {
    if (event.code() == code) latest[event.subject()] = &event;
  }
  for (v1::HealthItem& item : *health.mutable_items()) {
    const auto found = latest.find(item.subject());
    if (item.code() != code || found == latest.end()) continue;
    const v1::EventRecord& event = *found->second;
    if (event.paths().empty() || !item.text().starts_with(event.text())) continue;
    item.mutable_text()->insert(event.text().size(),
                                fmt::format(" ({})", fmt::join(event.paths(), ", ")));
  }
}

void PrintHealthFiles(const v1::GetHealthResponse& health, const Console& console) {
  for (const v1::HealthItem& item : health.items()) {
    if (item.has_files()) console.out << "\n" << FilesAtRiskText(item.files());
  }
}

}  // namespace cairn
