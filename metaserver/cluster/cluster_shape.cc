#include "metaserver/cluster/cluster_shape.h"

#include "metaserver/placement/chunkserver_of.h"
#include "metaserver/placement/group_row.h"

namespace cairn {

ClusterShape LookAtShape(const MapSnapshot& map, const ServerRegistry& registry, WallTime now) {
  ClusterShape shape{&map.pools, &map.groups, {}, {}, {}};
  for (const auto& [id, record] : map.servers) {
    const ServerCounters counters = registry.Counters(id);
    PlacementTarget& target = shape.targets[id];
    target.id = id;
    target.chunkserver = ChunkserverOf(record);
    target.host = record.host();
    target.rack = record.rack();
    target.view = registry.View(record);
    target.silence = registry.Silence(id);
    target.draining = record.state() == v1::SERVER_DRAINING;
    target.in_maintenance = InMaintenance(record, now);
    target.skip_grace = registry.SkipsGrace(id);
    target.total_bytes = counters.total_bytes;
    target.available_bytes = counters.available_bytes;
    for (const v1::GroupUsage& usage : counters.usage) {
      // The last report of a former primary counts only until the present one has made its own.
      const v1::PlacementGroup* group = map.FindGroup(PgId(usage.group()));
      const v1::Member* primary = group == nullptr ? nullptr : PrimaryOf(*group);
      const bool is_primary = primary != nullptr && primary->server() == id.value;
      if (!is_primary && shape.sizes.contains(PgId(usage.group()))) continue;
      shape.sizes[PgId(usage.group())] = {usage.chunks(), usage.bytes()};
    }
    for (const v1::CopyProgress& copy : counters.copies) {
      shape.copies[{PgId(copy.group()), ServerId(copy.member())}] = {
          copy.total_bytes(), copy.done_bytes(), copy.throttled()};
    }
  }
  return shape;
}

}  // namespace cairn
