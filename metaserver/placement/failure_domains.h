// How many bytes the disks can take if the copies of each group are kept apart. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

struct DiskRoom {
  const PlacementTarget* disk = nullptr;
  double bytes = 0;
};

// A domain is a rack if there are several, else a host, else a chunkserver, else a disk. Placement
// spreads the copies of a group evenly over them, whatever that does to the balance.
class FailureDomains {
 public:
  explicit FailureDomains(std::span<const DiskRoom> disks);

  // Returns how many bytes of files with so many copies fit.
  double RoomForFiles(uint32_t copies) const;
  // Returns the bytes that each disk holds when all are as equally full as the domains allow.
  // `stored` has the bytes of one copy, by the number of copies.
  absl::flat_hash_map<ServerId, double> EvenBytes(const std::map<uint32_t, double>& stored) const;

 private:
  struct Domain {
    std::vector<DiskRoom> disks;
    double room = 0;
  };

  // A domain has at least and at most so many copies of a group.
  double FewestCopies(uint32_t copies) const;
  double MostCopies(uint32_t copies) const;

  std::vector<Domain> domains_;
  uint32_t disk_count_ = 0;
  double room_ = 0;
};

// Returns how many bytes of the pool's files fit into that figure of the disks.
uint64_t SpaceForFiles(std::span<const PlacementTarget* const> disks, const v1::Pool& pool,
                       uint64_t PlacementTarget::* bytes);

}  // namespace cairn
