// Server 1 with a lease, its table and its groups.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "chunkserver/replication/group/group_registry.h"
#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {

class RegistryFixture : public testing::Test {
 protected:
  RegistryFixture() {
    table_.SetSelf(kSelf, kStart);
    table_.ExtendLease(clock_.Now() + std::chrono::hours(1));
  }
  // Only the table hears of it.
  void Apply(uint64_t epoch, const std::string& letters) {
    v1::ClusterMap map;
    *map.add_groups() = Message(epoch, letters);
    table_.Apply(map, false);
  }
  void Follow(uint64_t epoch, const std::string& letters) {
    Apply(epoch, letters);
    groups_.FollowMap(kId);
  }
  PlacementGroup& group() { return groups_.Of(*table_.Current(kId).row); }
  static Deadline Now() { return Deadline::After(Duration::zero()); }

  ManualClock clock_;
  GroupTable table_{clock_};
  GroupRegistry groups_{table_};
};

}  // namespace cairn::rows
