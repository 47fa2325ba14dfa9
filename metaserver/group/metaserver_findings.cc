#include "metaserver/group/metaserver_findings.h"

#include <string>

#include "health/item.h"

namespace cairn {

std::vector<v1::HealthItem> FindingsOf(const RaftNodeStatus& status, const FoundDamage* found) {
  std::vector<v1::HealthItem> items;
  const auto add = [&](HealthCode code, const std::string& text) {
    items.push_back(MakeHealthItem(code, "", text));
  };
  if (status.core.conflict) add(HealthCode::kMetaConflict, status.trouble);
  if (status.hears_clone) {
    add(HealthCode::kMetaCloned,
        "a copy of its directory runs at another address, which its log names. The copy takes no "
        "part: stop it");
  }
  const bool has_lost = status.core.has_lost_entries || (found != nullptr && found->lost_records);
  if (found != nullptr && found->unreadable_rows) {
    add(HealthCode::kMetaDamaged,
        "a part of its metadata cannot be read, and its log names the file: check its disk, and "
        "replace this metaserver. Keep its directory until 'cairn meta ls' shows that the new one "
        "votes: until then it may hold the last copy of some metadata");
  } else if (has_lost && !status.core.recovering) {
    add(HealthCode::kMetaDamaged,
        "its log or its state was damaged or came from an old image, and was refilled: check its "
        "disk. A restart clears this warning");
  }
  return items;
}

}  // namespace cairn
