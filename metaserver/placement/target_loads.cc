#include "metaserver/placement/target_loads.h"

#include <algorithm>

#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/failure_domains.h"
#include "metaserver/placement/plan_groups.h"

namespace cairn {
namespace {

// It counts only if no disk has told its size, and then nothing is too large to fit.
constexpr double kRoomOfUnknownDisks = 1e18;
// A light group holds no more than this part of the mean of its generation.
constexpr double kLightPart = 0.25;

// Its place is about to be free: nobody need keep away from it.
bool IsOnItsWayOut(const PlacementTarget& target) {
  const bool gone = target.view.presence == ServerView::Presence::kGone;
  return target.draining || ((gone || target.view.ailing()) && !target.in_maintenance);
}

}  // namespace

double TargetLoads::Disk::FillWith(double more_bytes) const {
  return (bytes + more_bytes) / std::max(even_bytes, 1.0);
}

TargetLoads::Counts& TargetLoads::Tally::CountsOf(Scale generation) {
  const auto found = std::ranges::find(counts, generation, &Counts::generation);
  return found != counts.end() ? *found : counts.emplace_back(Counts{generation, 0, 0});
}

TargetLoads::TargetLoads(const ClusterShape& shape, const MovePolicy& policy) : shape_(shape) {
  tallies_.reserve(shape.targets.size());
  for (const auto& [id, target] : shape.targets) {
    tallies_[id].disk.target = &target;
    tallies_[id].disk.stays = KeepsItsCopies(target, policy);
  }
  StoredBytes stored;
  for (const auto& [id, group] : *shape.groups) {
    const auto pool = shape.pools->find(PoolId(group.pool()));
    if (group.lost() || pool == shape.pools->end()) continue;
    const uint64_t bytes = BytesOf(group);
    ClassBytes& of_class = stored[pool->second.disk_class()];
    of_class.by_copies[pool->second.copies()] += static_cast<double>(bytes);
    of_class.wanted += static_cast<double>(bytes) * pool->second.copies();
    if (pool->second.has_disk_class()) CountMisplaced(group, pool->second, of_class);
    CountGroup(group, bytes);
  }
  MeasureRooms();
  DivideBytes(stored);
}

void TargetLoads::CountGroup(const v1::PlacementGroup& group, uint64_t bytes) {
  const Scale generation = GenerationOf(group);
  generations_[generation].bytes += static_cast<double>(bytes);
  ++generations_[generation].groups;
  const v1::Member* primary = PrimaryOf(group);
  for (const v1::Member& member : group.members()) {
    const auto found = tallies_.find(ServerId(member.server()));
    if (found == tallies_.end() || member.state() == v1::MEMBER_LEAVING) continue;
    Tally& tally = found->second;
    Counts& counts = tally.CountsOf(generation);
    ++counts.memberships;
    counts.primaries += &member == primary ? 1 : 0;
    tally.disk.bytes += static_cast<double>(bytes);
    tally.disk.groups.push_back(&group);
    if (member.state() == v1::MEMBER_ACTIVE) tally.active_bytes += static_cast<double>(bytes);
  }
}

// A disk of unknown size counts as average. The sums are taken in the order of the ids, so that
// they are the same each time.
void TargetLoads::MeasureRooms() {
  double rooms = 0;
  double weights = 0;
  double known = 0;
  for (const auto& [id, target] : shape_.targets) {
    if (target.total_bytes == 0) continue;
    Tally& tally = tallies_.at(id);
    const auto available = static_cast<double>(target.available_bytes);
    tally.disk.room = available + (target.stored_bytes ? static_cast<double>(*target.stored_bytes)
                                                       : tally.active_bytes);
    tally.disk.weight = WeightForNewGroups(tally.disk.room, available);
    rooms += tally.disk.room;
    weights += tally.disk.weight;
    ++known;
  }
  for (auto& [id, tally] : tallies_) {
    if (tally.disk.target->total_bytes != 0) {
      tally.disk.weight *= known / weights;
    } else {
      tally.disk.room = known > 0 ? rooms / known : kRoomOfUnknownDisks;
    }
  }
}

// The balance cannot move a misplaced copy to another such disk, so it counts as its disk's share.
void TargetLoads::CountMisplaced(const v1::PlacementGroup& group, const v1::Pool& pool,
                                 ClassBytes& stored) {
  const auto bytes = static_cast<double>(BytesOf(group));
  for (const v1::Member& member : group.members()) {
    const auto found = tallies_.find(ServerId(member.server()));
    if (found == tallies_.end() || member.state() != v1::MEMBER_ACTIVE) continue;
    Disk& disk = found->second.disk;
    if (IsOfClass(*disk.target, pool.disk_class())) continue;
    disk.even_bytes += bytes;
    stored.misplaced += bytes;
  }
}

// The pools without a class come last, and share the room that the others leave or will leave.
void TargetLoads::DivideBytes(const StoredBytes& stored) {
  absl::flat_hash_map<ServerId, double> reserved;
  for (auto each = stored.rbegin(); each != stored.rend(); ++each) {
    const auto& [disk_class, of_class] = *each;
    std::vector<DiskRoom> staying;
    for (const auto& [id, target] : shape_.targets) {
      const Disk& disk = DiskOf(id);
      if (!disk.stays || !IsOfClass(target, disk_class)) continue;
      staying.push_back({&target, std::max(disk.room - reserved[id], 0.0)});
    }
    if (staying.empty()) continue;
    const double placed = std::max(1 - of_class.misplaced / std::max(of_class.wanted, 1.0), 0.0);
    for (const auto& [id, bytes] : FailureDomains(staying).EvenBytes(of_class.by_copies)) {
      tallies_.at(id).disk.even_bytes += placed * bytes;
      reserved[id] = bytes;
    }
  }
}

const TargetLoads::Disk& TargetLoads::DiskOf(ServerId server) const {
  static const Disk kUnknown;
  const auto found = tallies_.find(server);
  return found == tallies_.end() ? kUnknown : found->second.disk;
}

uint64_t TargetLoads::BytesOf(const v1::PlacementGroup& group) const {
  const auto size = shape_.sizes.find(PgId(group.id()));
  return size == shape_.sizes.end() ? 0 : size->second.bytes;
}

bool TargetLoads::IsLight(const v1::PlacementGroup& group) const {
  const auto found = generations_.find(GenerationOf(group));
  if (found == generations_.end()) return true;
  const GenerationSize& all = found->second;
  return static_cast<double>(BytesOf(group)) * all.groups <= kLightPart * all.bytes;
}

TargetLoads::Scale TargetLoads::ScaleOf(const v1::PlacementGroup& group) const {
  return IsLight(group) ? GenerationOf(group) : kByteScale;
}

TargetLoads::Scale TargetLoads::GenerationOf(const v1::PlacementGroup& group) const {
  const auto pool = shape_.pools->find(PoolId(group.pool()));
  uint32_t generation = 0;  // This stands for the current one.
  if (pool != shape_.pools->end()) {
    for (const v1::PoolGeneration& earlier : pool->second.earlier()) {
      const bool has_group = group.id() - earlier.first_group() < earlier.group_count();
      if (has_group) generation = earlier.generation();
    }
  }
  return (uint64_t{group.pool()} + 1) << 32 | generation;
}

TargetLoads::Counts TargetLoads::Find(Scale generation, ServerId server) const {
  const auto tally = tallies_.find(server);
  if (tally == tallies_.end()) return {};
  const auto found = std::ranges::find(tally->second.counts, generation, &Counts::generation);
  return found == tally->second.counts.end() ? Counts() : *found;
}

double TargetLoads::LoadOn(Scale scale, ServerId server) const {
  const Disk& disk = DiskOf(server);
  return scale == kByteScale ? disk.fill() : MembershipsOf(scale, server) / disk.weight;
}

int TargetLoads::MembershipsOf(Scale generation, ServerId server) const {
  return Find(generation, server).memberships;
}

int TargetLoads::PrimariesOf(const v1::PlacementGroup& group, ServerId server) const {
  return Find(GenerationOf(group), server).primaries;
}

void TargetLoads::Count(const v1::PlacementGroup& group, ServerId server, int change) {
  const auto found = tallies_.find(server);
  if (found == tallies_.end()) return;
  found->second.CountsOf(GenerationOf(group)).memberships += change;
  found->second.disk.bytes += change * static_cast<double>(BytesOf(group));
}

void TargetLoads::MovePrimary(const v1::PlacementGroup& group, ServerId from, ServerId to) {
  --tallies_.at(from).CountsOf(GenerationOf(group)).primaries;
  ++tallies_.at(to).CountsOf(GenerationOf(group)).primaries;
}

TargetLoads::Neighbourhood TargetLoads::StayingMembers(const v1::PlacementGroup& group,
                                                       ServerId left_out) const {
  Neighbourhood staying;
  for (const v1::PlacementGroup* sibling : SiblingsOf(*shape_.pools, *shape_.groups, group)) {
    const PlacementTarget* last = nullptr;  // Of two, the newer one stays.
    for (const v1::Member& member : sibling->members()) {
      const PlacementTarget* other = shape_.targets.Find(ServerId(member.server()));
      if (other == nullptr || member.state() == v1::MEMBER_LEAVING) continue;
      if (last == nullptr || !IsOnItsWayOut(*other)) last = other;
    }
    if (last != nullptr) staying.push_back(last);
  }
  if (group.holds_parts()) return staying;
  const std::string_view disk_class = ClassOf(shape_, group);
  for (const v1::Member& member : group.members()) {
    const PlacementTarget* other = shape_.targets.Find(ServerId(member.server()));
    if (other == nullptr || other->id == left_out || !IsOfClass(*other, disk_class)) continue;
    if (member.state() != v1::MEMBER_LEAVING && !IsOnItsWayOut(*other)) staying.push_back(other);
  }
  return staying;
}

int TargetLoads::Neighbours(const v1::PlacementGroup& group, const PlacementTarget& target,
                            ServerId left_out) const {
  int neighbours = 0;
  for (const PlacementTarget* other : StayingMembers(group, left_out)) {
    if (other->id != target.id || group.holds_parts()) neighbours += NearnessOf(target, *other);
  }
  return neighbours;
}

int TargetLoads::NearnessGained(const v1::PlacementGroup& group, ServerId from, ServerId to) const {
  return Neighbours(group, shape_.targets.at(to), from) -
         Neighbours(group, shape_.targets.at(from), to);
}

// Weights follow the free room, and a small change of that must not move a group back.
bool TargetLoads::MoveImproves(const v1::PlacementGroup& group, ServerId from, ServerId to) const {
  if (const int gained = NearnessGained(group, from, to); gained != 0) return gained < 0;
  const Scale scale = ScaleOf(group);
  return scale != kByteScale &&
         (MembershipsOf(scale, to) + 1.5) / DiskOf(to).weight <= LoadOn(scale, from);
}

}  // namespace cairn
