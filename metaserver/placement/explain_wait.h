// Why a group lacks a copy and nobody makes one, in words for an operator. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "metaserver/placement/plan_moves.h"

namespace cairn {

// One group's copies.
struct GroupCopies {
  const v1::PlacementGroup* group = nullptr;
  uint32_t wanted = 0;
  uint32_t serving = 0;  // members that may serve
  uint32_t staying = 0;  // of those, on servers that are not drained
  uint64_t bytes = 0;    // as its primary last said
  // For a group of parts that does not serve: how many more its set can lose.
  std::optional<int> spare_parts;

  bool is_readable() const { return serving > 0 || spare_parts.value_or(-1) >= 0; }
  bool has_nothing_to_spare() const { return IsLastCopy(serving, wanted) || spare_parts == 0; }
};
GroupCopies CountCopies(const ClusterShape& shape, const v1::PlacementGroup& group);

// Empty when a copy is on its way. REQUIRES: the group lacks a copy.
std::string ExplainWait(const ClusterShape& shape, const v1::PlacementGroup& group,
                        const MovePolicy& policy);

// The seconds until copying starts, by the disks whose grace it waits for.
std::map<ServerId, uint32_t> ListGraces(const ClusterShape& shape, const MovePolicy& policy);

}  // namespace cairn
