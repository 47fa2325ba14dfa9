#include "metaserver/leader/disks/release.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/placement/plan_loss.h"

namespace cairn {
namespace {

// The largest that any server said last of each group: its primary may be the one that is gone.
std::map<PgId, uint64_t> LastKnownBytes(const MapSnapshot& map, const ServerRegistry& registry) {
  std::map<PgId, uint64_t> bytes;
  for (const auto& [id, record] : map.servers) {
    for (const v1::GroupUsage& usage : registry.Counters(id).usage) {
      uint64_t& known = bytes[PgId(usage.group())];
      known = std::max(known, usage.bytes());
    }
  }
  return bytes;
}

// Others have everything, and no epoch is under way that it might still be needed for.
bool CanDoWithout(const v1::PlacementGroup& group, ServerId server) {
  const v1::Member* member = FindMember(group, server);
  return member != nullptr && member->state() == v1::MEMBER_SYNCING && IsActivated(group) &&
         PrimaryOf(group) != nullptr;
}

}  // namespace

std::string NeededGroups::Text(ServerId server) const {
  if (groups == 0) return fmt::format("server {} does not hold the only copy of any data", server);
  const std::string size =
      sized_groups == groups ? BytesText(bytes) + " at the last report" : "size unknown";
  return fmt::format(
      "server {0} may hold the last copies of {1} placement groups ({2}): bring it back online. "
      "'cairn disk remove {0} --dry-run' lists their files, and 'cairn pool rm' removes an unused "
      "pool's groups. If it is permanently lost, use --give-up {1} to accept the data loss",
      server, groups, size);
}

Release PlanRelease(const MapSnapshot& map, const ServerRegistry& registry, ServerId server) {
  Release release;
  const ServerViews others = [&](ServerId id) {
    const v1::ServerRecord* record = map.FindServer(id);
    ServerView view = record == nullptr ? ServerView() : registry.View(*record);
    if (id == server || !view.answers()) view.presence = ServerView::Presence::kGone;
    return view;
  };
  const std::map<PgId, uint64_t> bytes = LastKnownBytes(map, registry);
  for (const auto& [id, group] : map.groups) {
    std::optional<LossPlan> plan = PlanLoss(group, server);
    if (!plan) continue;
    if (group.lost()) continue;  // nobody needs what it has of it
    if (CanDoWithout(group, server)) {
      *release.command.mutable_update_groups()->add_groups() = std::move(plan->next);
      continue;
    }
    ++release.needed.groups;
    if (group.holds_parts() && CountSpareParts(map.pools, map.groups, group, others) >= 0) {
      ++release.needed.decodable_groups;
    }
    const auto known = bytes.find(id);
    if (known == bytes.end()) continue;
    release.needed.bytes += known->second;
    ++release.needed.sized_groups;
  }
  return release;
}

}  // namespace cairn
