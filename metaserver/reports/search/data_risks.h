// Which placement groups and chunks lack copies, and which would if some disks were removed. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cairn/v1/monitoring.pb.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/reports/search/server_health.h"

namespace cairn {

// A leader waits so long for a server that it has never heard before it calls data unreachable.
inline constexpr Duration kTimeToComeUp = std::chrono::seconds(60);

struct GroupRisk {
  v1::Risk risk = v1::RISK_NONE;
  uint32_t copies = 0;    // That serve.
  bool is_empty = false;  // Its primary is up and has said so.
};

// It lists only what is at risk.
struct DataRisks {
  std::map<PgId, GroupRisk> groups;
  std::map<ChunkId, v1::Risk> chunks;  // These are damaged, whatever their group is.

  bool empty() const { return groups.empty() && chunks.empty(); }
  // Returns true if all that `other` lists is listed here, at the same risk.
  bool Covers(const DataRisks& other) const;
};

// Returns true if the group would serve without anybody's help once the servers are up that are
// starting, or that the leader has not had the time to hear. REQUIRES: no member serves.
bool IsNotUpYet(const v1::PlacementGroup& group, const ServersHealth& servers);

// Returns what is at the risk `least` or a worse one.
DataRisks LookAtRisks(const MapSnapshot& map, const ServersHealth& servers, v1::Risk least);

// Returns the chunks whose replicas differ, each at RISK_DIVERGED.
std::map<ChunkId, v1::Risk> FindDiverged(const ServersHealth& servers);

// Returns what would or might be lost without `disks`. Data is safe only if a disk that was heard
// a moment ago serves it.
DataRisks LookAtRemoval(const MapSnapshot& map, const ServersHealth& servers,
                        const std::set<ServerId>& disks);

// Says what giving up the disk would lose, and which command names the files.
std::string DescribeRemoval(const MapSnapshot& map, const ServersHealth& servers,
                            const ClusterShape& shape, ServerId disk);

}  // namespace cairn
