// The sets of groups of erasure-coded pools, and which disks may hold their parts (rule E6). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "metaserver/placement/plan_moves.h"
#include "rpc/pool_layout.h"

namespace cairn {

// No domain gets more parts of a set than the code has parity parts.
enum class PartDomain { kHost, kChunkserver, kDisk };

// Returns the widest domain of which the disks have enough.
PartDomain ChoosePartDomain(std::span<const PlacementTarget* const> disks, CodeGeometry code);
bool ShareDomain(PartDomain domain, const PlacementTarget& a, const PlacementTarget& b);

// Returns the other groups of the set, or none for a replicated group.
std::vector<const v1::PlacementGroup*> SiblingsOf(const std::map<PoolId, v1::Pool>& pools,
                                                  const IdTable<PgId, v1::PlacementGroup>& groups,
                                                  const v1::PlacementGroup& group);

// Returns the member that is decoding the group's parts, or null.
const v1::Member* FindRebuilder(const v1::PlacementGroup& group);
// Returns the member that serves all parts of the group, or null.
const v1::Member* FindPartHolder(const v1::PlacementGroup& group, const ServerViews& views);
ServerViews ViewsOf(const ClusterShape& shape);

// Returns how many more parts the set can lose. It is negative if it cannot be read.
int CountSpareParts(const std::map<PoolId, v1::Pool>& pools,
                    const IdTable<PgId, v1::PlacementGroup>& groups,
                    const v1::PlacementGroup& group, const ServerViews& views);

// Only a cluster of one host may keep more parts on a host than the code can lose.
// kInvalidArgument says how many hosts or disks are missing.
Status CheckDisksForCode(const ClusterShape& shape, const v1::Pool& pool);

// Returns the code that `--code auto` stands for.
v1::ErasureCode ChooseCode(const ClusterShape& shape, std::string_view disk_class,
                           uint32_t chunk_size);

// The shape must outlive it. Thread-compatible.
class PartSpread {
 public:
  explicit PartSpread(const ClusterShape& shape) : shape_(shape) {}

  // It is true for a replicated group.
  bool MayHold(const v1::PlacementGroup& group, const PlacementTarget& disk) const;

 private:
  const ClusterShape& shape_;
  mutable std::map<PoolId, PartDomain> domains_;
};

}  // namespace cairn
