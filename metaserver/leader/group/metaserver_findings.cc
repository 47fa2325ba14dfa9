#include "metaserver/leader/group/metaserver_findings.h"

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
        "a clone of this metaserver is running at another address and is ignored: find the address "
        "in this metaserver's log, and stop the clone");
  }
  const bool has_lost = status.core.has_lost_entries || (found != nullptr && found->lost_records);
  if (found != nullptr && found->unreadable_rows) {
    add(HealthCode::kMetaDamaged,
        "part of its metadata cannot be read (its log names the file): check its disk, and replace "
        "this metaserver. Keep its directory until 'cairn meta ls' shows the new one as a voter: "
        "until then it may hold the last copy of some metadata");
  } else if (has_lost && !status.core.recovering) {
    add(HealthCode::kMetaDamaged,
        "its log or state was corrupt or came from an old image, and was resynchronized: check its "
        "disk. A restart clears this warning");
  }
  return items;
}

}  // namespace cairn
