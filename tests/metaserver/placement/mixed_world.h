// A cluster whose hosts have one SSD and one HDD each.
#pragma once

#include "metaserver/placement/pool_progress.h"
#include "tests/metaserver/placement/moving_world.h"

namespace cairn {

// Odd disks are SSDs. Pool 1 has three copies and no class, and each of its groups has
// `kGroupBytes`.
class MixedWorld : public MovingWorld {
 public:
  static constexpr uint64_t kGroupBytes = 1000;

  explicit MixedWorld(uint32_t hosts) : MovingWorld(2 * hosts, 3, /*per_host=*/2), hosts_(hosts) {
    for (uint32_t id = 1; id <= 2 * hosts; ++id) {
      server(id).disk_class = id % 2 == 1 ? "ssd" : "hdd";
      SetRoom(id, 1000 * kGroupBytes);
    }
    Fill(1, kGroupBytes);
  }

  void Fill(uint32_t pool, uint64_t group_bytes) {
    for (const auto& [id, group] : groups()) {
      if (group.pool() == pool) sizes()[id] = {1, group_bytes};
    }
    Report();
  }
  void SetRoom(uint32_t disk, uint64_t bytes) {
    server(disk).total_bytes = bytes;
    Report();
  }
  // Settles while the disks report what they store.
  void SettleWithReports(const std::function<void()>& after_step = [] {}) {
    for (int steps = 0; Step(); ++steps) {
      ASSERT_LT(steps, 2000) << "it never comes to rest";
      Report();
      after_step();
    }
  }

  int CopiesOn(uint32_t pool, const std::string& disk_class) {
    int copies = 0;
    for (uint32_t id = 1; id <= 2 * hosts_; ++id)
      copies += server(id).disk_class == disk_class ? ActiveIn(pool, id) : 0;
    return copies;
  }
  v1::PoolProgress Progress(uint32_t pool) const {
    return MeasurePools(Shape(), policy_).at(pool - 1);
  }

 private:
  void Report() {
    std::map<uint32_t, uint64_t> stored;
    for (const auto& [id, group] : groups()) {
      for (const v1::Member& member : group.members()) {
        if (member.state() == v1::MEMBER_ACTIVE) stored[member.server()] += sizes()[id].bytes;
      }
    }
    for (uint32_t id = 1; id <= 2 * hosts_; ++id) {
      PlacementTarget& disk = server(id);
      disk.stored_bytes = stored[id];
      disk.available_bytes = disk.total_bytes - std::min(disk.total_bytes, stored[id]);
    }
  }

  const uint32_t hosts_;
};

}  // namespace cairn
