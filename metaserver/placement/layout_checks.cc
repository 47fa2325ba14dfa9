#include "metaserver/placement/layout_checks.h"

#include <algorithm>
#include <set>
#include <vector>

#include "common/units.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/explain_wait.h"
#include "metaserver/placement/failure_domains.h"
#include "metaserver/placement/fault_tolerance.h"

namespace cairn {
namespace {

using DiskList = std::vector<const PlacementTarget*>;

// Over how many of each the copies of a group are spread. All but one of them may fail.
struct CopySpread {
  size_t disks = 0;
  size_t hosts = 0;
  size_t racks = 0;
};

CopySpread SpreadOver(const DiskList& disks, size_t copies) {
  std::set<std::string_view> hosts;
  std::set<std::string_view> racks;
  for (const PlacementTarget* disk : disks) {
    hosts.insert(disk->host);
    racks.insert(disk->rack);
  }
  return {std::min(copies, disks.size()), std::min(copies, hosts.size()),
          std::min(copies, racks.size())};
}

Status CheckTolerance(const std::string& subject, const CopySpread& before, const CopySpread& after,
                      bool allows_less_safe) {
  std::vector<std::string> losses;
  const auto compare = [&](size_t CopySpread::* part, const char* unit) {
    const size_t spare = std::max<size_t>(after.*part, 1) - 1;
    if (after.*part >= before.*part || before.*part <= 1) return;
    losses.push_back(
        fmt::format("{} {}{} instead of {}", spare, unit, spare == 1 ? "" : "s", before.*part - 1));
  };
  compare(&CopySpread::disks, "disk");
  compare(&CopySpread::hosts, "host");
  compare(&CopySpread::racks, "rack");
  if (losses.empty() || allows_less_safe) return OkStatus();
  return Status::Error(ErrorCode::kNotEmpty,
                       "{} would survive the loss of {} (--less-safe allows that)", subject,
                       fmt::join(losses, ", and of "));
}

// In terms of copies that would survive as much.
CopySpread SpreadOfPlan(const ClusterShape& shape, const v1::Pool& pool) {
  const v1::FaultTolerance tolerance = PlanTolerance(shape, pool).value_or(v1::FaultTolerance());
  return {size_t{tolerance.disks()} + 1, size_t{tolerance.hosts()} + 1,
          size_t{PlanRackTolerance(shape, pool)} + 1};
}

Status CheckEnoughDisks(const DiskList& disks, const v1::Pool& pool) {
  if (disks.size() >= pool.copies()) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "the layout needs {} {}disk{}, and {} are in service (see 'cairn disk ls')",
                       pool.copies(), pool.has_disk_class() ? pool.disk_class() + " " : "",
                       pool.copies() == 1 ? "" : "s", disks.size());
}

// Returns the size of one copy of the pool.
Result<uint64_t> SumPool(const ClusterShape& shape, const v1::Pool& pool) {
  uint64_t bytes = 0;
  for (const auto& [id, group] : *shape.groups) {
    if (group.pool() != pool.id() || group.lost()) continue;
    const auto size = shape.sizes.find(id);
    if (size == shape.sizes.end()) {
      return Fail(ErrorCode::kBusy,
                  "the size of pool {} is not known, because not all of it is online: see 'cairn "
                  "health'",
                  pool.id());
    }
    bytes += size->second.bytes;
  }
  return bytes;
}

// Returns the bytes that the other pools still have to copy to these disks.
double SumPendingCopies(const ClusterShape& shape, const v1::Pool& pool,
                        std::string_view disk_class) {
  double bytes = 0;
  for (const auto& [id, group] : *shape.groups) {
    if (group.pool() == pool.id() || !ClassAdmits(disk_class, ClassOf(shape, group))) continue;
    const auto is_there = [&](const v1::Member& member) {
      const PlacementTarget* disk = shape.targets.Find(ServerId(member.server()));
      return member.state() == v1::MEMBER_ACTIVE && disk != nullptr && !disk->draining &&
             IsOfClass(*disk, disk_class);
    };
    const GroupCopies copies = CountCopies(shape, group);
    const int64_t missing = copies.wanted - std::ranges::count_if(group.members(), is_there);
    if (missing > 0) bytes += static_cast<double>(missing) * static_cast<double>(copies.bytes);
  }
  return bytes;
}

// Pools without a class make way for one with a class, so within a class they count as free.
Status CheckPoolFits(const ClusterShape& shape, const MovePolicy& policy, const v1::Pool& pool,
                     uint64_t pool_bytes, std::string_view disk_class) {
  absl::flat_hash_map<ServerId, double> movable;
  for (const auto& [id, group] : *shape.groups) {
    const auto size = shape.sizes.find(id);
    const bool makes_way = !disk_class.empty() && ClassOf(shape, group) != disk_class;
    if (size == shape.sizes.end() || (group.pool() != pool.id() && !makes_way)) continue;
    for (const v1::Member& member : group.members()) {
      if (member.state() == v1::MEMBER_ACTIVE)
        movable[ServerId(member.server())] += static_cast<double>(size->second.bytes);
    }
  }
  std::vector<DiskRoom> rooms;
  for (const PlacementTarget* disk : ListDisksInService(shape, disk_class)) {
    const auto available = static_cast<double>(disk->available_bytes);
    const double room = available + static_cast<double>(disk->stored_bytes.value_or(0));
    const double kept_free = room * static_cast<double>(100 - policy.full_percent) / 100;
    rooms.push_back({disk, std::max(available + movable[disk->id] - kept_free, 0.0)});
  }
  const double pending = SumPendingCopies(shape, pool, disk_class) / pool.copies();
  const double fits = std::max(FailureDomains(rooms).RoomForFiles(pool.copies()) - pending, 0.0);
  if (static_cast<double>(pool_bytes) <= fits) return OkStatus();
  return Status::Error(
      ErrorCode::kNoSpace, "pool {} holds {}, and with {} cop{} the {}{}disks have space for {}",
      pool.id(), FormatBytes(pool_bytes), pool.copies(), pool.copies() == 1 ? "y" : "ies",
      disk_class, disk_class.empty() ? "" : " ", FormatBytes(static_cast<uint64_t>(fits)));
}

}  // namespace

Status CheckPoolChange(const ClusterShape& shape, const MovePolicy& policy, const v1::Pool& wanted,
                       bool allows_less_safe) {
  const v1::Pool& now = shape.pools->at(PoolId(wanted.id()));
  const bool grows = wanted.copies() > now.copies();
  const bool enters_class = wanted.has_disk_class() && wanted.disk_class() != now.disk_class();
  const DiskList disks = ListDisksInService(shape, wanted.disk_class());
  if (now.has_code()) {
    return Status::Error(
        ErrorCode::kInvalidArgument,
        "pool {} is erasure-coded: use 'cairn layout set' and 'cairn layout apply' "
        "to move its files",
        now.id());
  }
  if (grows || enters_class) {
    RETURN_IF_ERROR(CheckEnoughDisks(disks, wanted));
    ASSIGN_OR_RETURN(const uint64_t bytes, SumPool(shape, now));
    RETURN_IF_ERROR(CheckPoolFits(shape, policy, wanted, bytes, wanted.disk_class()));
    if (grows) RETURN_IF_ERROR(CheckPoolFits(shape, policy, wanted, bytes, ""));
  }
  // Copies that are missing now would be repaired, so they count.
  CopySpread before = SpreadOver(ListDisksInService(shape, now.disk_class()), now.copies());
  CopySpread after = SpreadOver(disks, wanted.copies());
  before.disks = now.copies();
  after.disks = wanted.copies();
  return CheckTolerance(fmt::format("pool {}", now.id()), before, after, allows_less_safe);
}

Status CheckClassOfLayout(const ClusterShape& shape, const v1::Pool& wanted,
                          bool allows_less_safe) {
  const DiskList disks = ListDisksInService(shape, wanted.disk_class());
  RETURN_IF_ERROR(CheckEnoughDisks(disks, wanted));
  return CheckTolerance(fmt::format("files on {} disks", wanted.disk_class()),
                        SpreadOver(ListDisksInService(shape, ""), wanted.copies()),
                        SpreadOver(disks, wanted.copies()), allows_less_safe);
}

Status CheckLaterPool(const ClusterShape& shape, const v1::Pool& writes, const v1::Pool& later,
                      bool allows_less_safe) {
  RETURN_IF_ERROR(later.has_code()
                      ? CheckDisksForCode(shape, later)
                      : CheckEnoughDisks(ListDisksInService(shape, later.disk_class()), later));
  return CheckTolerance(later.has_code()
                            ? fmt::format("files coded with {}", CodeName(later.code()))
                            : fmt::format("files on {} disks", later.disk_class()),
                        SpreadOfPlan(shape, writes), SpreadOfPlan(shape, later), allows_less_safe);
}

Status CheckDiskClassChange(const ClusterShape& shape, ServerId disk, const std::string& disk_class,
                            bool allows_less_safe) {
  for (const auto& [id, pool] : *shape.pools) {
    if (pool.is_removed() || ClassAdmits(pool.disk_class(), disk_class)) continue;
    if (pool.has_code()) {
      ClusterShape without = shape;
      without.targets[disk].disk_class = disk_class;
      if (CheckDisksForCode(shape, pool).ok()) RETURN_IF_ERROR(CheckDisksForCode(without, pool));
      RETURN_IF_ERROR(CheckTolerance(fmt::format("without it, pool {}", id),
                                     SpreadOfPlan(shape, pool), SpreadOfPlan(without, pool),
                                     allows_less_safe));
      continue;
    }
    DiskList disks = ListDisksInService(shape, pool.disk_class());
    const CopySpread before = SpreadOver(disks, pool.copies());
    std::erase_if(disks, [&](const PlacementTarget* each) { return each->id == disk; });
    RETURN_IF_ERROR(
        CheckTolerance(fmt::format("without it, pool {} on {} disks", id, pool.disk_class()),
                       before, SpreadOver(disks, pool.copies()), allows_less_safe));
  }
  return OkStatus();
}

}  // namespace cairn
