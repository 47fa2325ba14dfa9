// What each disk holds once the moves under way have ended, how that compares with its room, and
// who is whose neighbour (decision 0040). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "metaserver/placement/disk_ranking.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// A group that holds bytes loads a disk by them, whatever its pool. A light one is spread with the
// others of its generation, because all of those will grow alike. Confined to one plan.
class TargetLoads {
 public:
  // Groups with the same scale are compared with each other.
  using Scale = uint64_t;
  static constexpr Scale kByteScale = 0;
  using Neighbourhood = absl::InlinedVector<const PlacementTarget*, 4>;

  struct Disk {
    const PlacementTarget* target = nullptr;
    double room = 0;        // Cairn's bytes and those that it may still write.
    double weight = 1;      // Its part of new groups. It is 1 for an average disk.
    double bytes = 0;       // of its groups
    double even_bytes = 0;  // It would hold these in a perfect balance.
    bool stays = false;     // It is not drained, and has not been away for too long.
    std::vector<const v1::PlacementGroup*> groups;  // as the rows are before the plan

    // It is 1 in a perfect balance.
    double fill() const { return FillWith(0); }
    double FillWith(double more_bytes) const;
  };

  explicit TargetLoads(const ClusterShape& shape, const MovePolicy& policy = {});

  const Disk& DiskOf(ServerId server) const;
  // Returns 0 if the group is empty or its size is not known.
  uint64_t BytesOf(const v1::PlacementGroup& group) const;
  // Returns whether the group is empty, or holds little beside the others of its generation.
  bool IsLight(const v1::PlacementGroup& group) const;
  Scale ScaleOf(const v1::PlacementGroup& group) const;
  Scale GenerationOf(const v1::PlacementGroup& group) const;
  double LoadOn(Scale scale, ServerId server) const;
  double LoadOf(const v1::PlacementGroup& group, ServerId server) const {
    return LoadOn(ScaleOf(group), server);
  }
  int MembershipsOf(Scale generation, ServerId server) const;
  // Counts those of the group's generation that the server leads.
  int PrimariesOf(const v1::PlacementGroup& group, ServerId server) const;

  // Returns the members that stay, except `left_out`. Who drains, is gone or is misplaced does not
  // stay. For a group of parts, it returns those of the other groups of its set.
  Neighbourhood StayingMembers(const v1::PlacementGroup& group, ServerId left_out = {}) const;
  // Returns how close the target is to the other members that stay, by NearnessOf().
  int Neighbours(const v1::PlacementGroup& group, const PlacementTarget& target,
                 ServerId left_out = {}) const;
  // Returns how much nearer to each other the copies lie with `to` in place of `from`.
  int NearnessGained(const v1::PlacementGroup& group, ServerId from, ServerId to) const;
  // Would the distances inside the group, or else the memberships of a light one, be more even?
  bool MoveImproves(const v1::PlacementGroup& group, ServerId from, ServerId to) const;

  void Add(const v1::PlacementGroup& group, ServerId server) { Count(group, server, 1); }
  void Remove(const v1::PlacementGroup& group, ServerId server) { Count(group, server, -1); }
  void MovePrimary(const v1::PlacementGroup& group, ServerId from, ServerId to);

 private:
  struct Counts {
    Scale generation = 0;
    int memberships = 0;
    int primaries = 0;
  };
  struct Tally {
    Disk disk;
    absl::InlinedVector<Counts, 4> counts;
    double active_bytes = 0;

    Counts& CountsOf(Scale generation);
  };

  struct GenerationSize {
    double bytes = 0;
    double groups = 0;
  };

  // What the pools of one class store.
  struct ClassBytes {
    std::map<uint32_t, double> by_copies;  // Of one copy.
    double wanted = 0;                     // Of all copies.
    double misplaced = 0;                  // The part of that which lies on other classes.
  };
  using StoredBytes = std::map<std::string_view, ClassBytes>;

  Counts Find(Scale generation, ServerId server) const;
  void Count(const v1::PlacementGroup& group, ServerId server, int change);
  void CountGroup(const v1::PlacementGroup& group, uint64_t bytes);
  void MeasureRooms();
  void CountMisplaced(const v1::PlacementGroup& group, const v1::Pool& pool, ClassBytes& stored);
  void DivideBytes(const StoredBytes& stored);

  const ClusterShape& shape_;
  absl::flat_hash_map<ServerId, Tally> tallies_;
  std::map<Scale, GenerationSize> generations_;
};

}  // namespace cairn
