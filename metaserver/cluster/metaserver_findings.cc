#include "metaserver/cluster/metaserver_findings.h"

#include <string>
#include <utility>

namespace cairn {
namespace {

v1::HealthItem Finding(const char* code, const char* severity, std::string text) {
  v1::HealthItem item;
  item.set_code(code);
  item.set_severity(severity);
  item.set_text(std::move(text));
  return item;
}

}  // namespace

std::vector<v1::HealthItem> FindingsOf(const RaftNodeStatus& status) {
  std::vector<v1::HealthItem> items;
  if (status.core.conflict) items.push_back(Finding("META_CONFLICT", "error", status.trouble));
  if (status.hears_clone) {
    items.push_back(Finding("META_CLONED", "warning",
                            "a copy of its directory runs at another address, which its log names. "
                            "The copy takes no part: stop it"));
  }
  if (status.core.has_lost_entries && !status.core.recovering) {
    items.push_back(Finding("META_DAMAGED", "warning",
                            "its log was damaged or came from an old image, and was refilled from "
                            "the leader: check its disk. A restart clears this warning"));
  }
  return items;
}

}  // namespace cairn
