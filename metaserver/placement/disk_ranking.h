// Finds the disk that suits a group best: the farthest from its other copies, and of those the
// least loaded. That takes a few steps, however many disks there are. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// Is 0 for two servers that share nothing, and grows from rack over host to process.
int NearnessOf(const PlacementTarget& a, const PlacementTarget& b);

// The disks must outlive it. Thread-compatible.
class DiskRanking {
 public:
  struct Choice {
    const PlacementTarget* disk = nullptr;  // It is null if none is allowed.
    int nearness = 0;                       // to all neighbours together
  };

  // Adds the disk, or changes its load.
  void Set(const PlacementTarget& disk, double load);
  bool Has(ServerId disk) const { return entries_.contains(disk); }
  Choice Best(std::span<const PlacementTarget* const> neighbours,
              absl::FunctionRef<bool(const PlacementTarget&)> is_allowed) const;

 private:
  struct Entry {
    double load = 0;
    uint64_t tie = 0;  // Disks of equal load come in another order each time.
    const PlacementTarget* disk = nullptr;

    bool operator<(const Entry& other) const {
      return std::tie(load, tie, disk->id) < std::tie(other.load, other.tie, other.disk->id);
    }
  };
  using Rack = std::set<Entry>;

  std::map<std::string_view, Rack> racks_;  // Disks without a rack are under the empty name.
  std::map<Entry, const Rack*> by_first_;   // The racks, by their least loaded disk.
  absl::flat_hash_map<ServerId, Entry> entries_;
};

}  // namespace cairn
