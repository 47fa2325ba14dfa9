#include "metaserver/leader/moves/move_route.h"

#include <algorithm>
#include <utility>

#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/reclaim/removal_round.h"
#include "metaserver/placement/coded_sets.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// Returns whether the chunk takes at most so many quarters of its space afterwards.
bool ShrinksTo(const MapSnapshot& map, const v1::MoveOrder& order, const v1::Pool& to,
               uint64_t quarters) {
  const v1::Pool* from = map.FindPool(PoolId(order.sources(0).place().pool()));
  const bool has_other_disks = from != nullptr && from->has_disk_class() && to.has_disk_class() &&
                               from->disk_class() != to.disk_class();
  return from != nullptr && !has_other_disks &&
         4 * DiskBytesIn(to, kMinChunkSize) <= quarters * DiskBytesIn(*from, kMinChunkSize);
}

}  // namespace

MoveRouter::MoveRouter(std::shared_ptr<const MapSnapshot> map, const ServerRegistry& registry)
    : map_(std::move(map)),
      registry_(registry),
      disks_(LookAtDisks(*map_, registry)),
      diverged_(*map_, registry) {}

// A move that needs more space leaves the last tenth of each disk to writes and repairs.
Status MoveRouter::CheckTarget(const v1::Pool& pool, PgId id, bool frees_space) const {
  const v1::PlacementGroup* group = map_->FindGroup(id);
  uint32_t copies = 0;
  if (group != nullptr && IsActivated(*group) && IsGroupQuiet(*group, *map_, registry_)) {
    for (const v1::Member& member : group->members()) {
      if (member.state() != v1::MEMBER_ACTIVE) continue;
      ++copies;
      PlacementTarget disk = disks_.targets.at(ServerId(member.server()));
      if (!spread_.MayHold(*group, disk)) {
        return Status::Error(ErrorCode::kUnavailable,
                             "pool {} takes no data while a host has too many of its parts",
                             pool.id());
      }
      disk.draining = disk.in_maintenance = false;
      if (frees_space || IsOpenForGroups(disk, MovePolicy())) continue;
      return Status::Error(ErrorCode::kNoSpace, "disk {} is too full to take more data of pool {}",
                           disk.id, pool.id());
    }
  }
  if (copies >= pool.copies()) return OkStatus();
  return Status::Error(ErrorCode::kUnavailable,
                       "pool {} is degraded, and takes no data until it is repaired", pool.id());
}

Result<ServerId> MoveRouter::FindSourceDisk(const v1::MoveOrder& order) const {
  ServerId disk;
  for (const v1::BaseLayer& source : order.sources()) {
    if (!CountsForChunk(source, order.index())) continue;
    if (diverged_.MayContain(InodeId(source.id()))) {
      return Fail(ErrorCode::kBusy, "replicas may differ: see 'cairn scrub diverged'");
    }
    const auto groups = LocateGroups(map_->FindPool(PoolId(source.place().pool())),
                                     LayoutIn(source.place(), order.layout()), order.index());
    ServerId own;
    for (uint32_t part = 0; groups && part < groups->count() && own == ServerId(); ++part) {
      const v1::PlacementGroup* group = map_->FindGroup(groups->Of(part));
      const v1::Member* primary = group == nullptr ? nullptr : PrimaryOf(*group);
      if (primary == nullptr || !IsActivated(*group)) continue;
      const PlacementTarget* holder = disks_.targets.Find(ServerId(primary->server()));
      // Of several parts, one on a disk that answers is preferred.
      const bool may_be_late = !groups->code().is_coded();
      if (holder == nullptr || !MayServe(*primary, holder->view)) continue;
      if (may_be_late || holder->view.answers()) own = holder->id;
    }
    if (own == ServerId()) {
      return Fail(ErrorCode::kUnavailable, "some data of pool {} is unavailable",
                  source.place().pool());
    }
    disk = own;  // The lowest source tends to be the largest.
  }
  return disk;
}

Result<ServerId> MoveRouter::Route(v1::MoveOrder& order) {
  const v1::Pool* pool = map_->FindPool(PoolId(order.layout().pool()));
  const std::optional<ChunkGroups> groups = LocateGroups(pool, order.layout(), order.index());
  if (!groups) {
    return Fail(ErrorCode::kNotFound, "pool {} has no placement groups yet", order.layout().pool());
  }
  if (pool->has_code()) {
    const auto [checked, is_new] = codes_.try_emplace(PoolId(pool->id()));
    if (is_new) checked->second = CheckDisksForCode(disks_, *pool);
    RETURN_IF_ERROR(checked->second);
  }
  if (!ShrinksTo(*map_, order, *pool, 3)) order.clear_is_urgent();  // It must leave the reserve.
  order.clear_epochs();
  for (uint32_t part = 0; part < groups->count(); ++part) {
    RETURN_IF_ERROR(CheckTarget(*pool, groups->Of(part), ShrinksTo(*map_, order, *pool, 4)));
    order.add_epochs(map_->FindGroup(groups->Of(part))->epoch());
  }
  ASSIGN_OR_RETURN(const ServerId disk, FindSourceDisk(order));
  // No source counts for a chunk that a redirected move has passed and found absent.
  return disk != ServerId() ? disk : ServerId(PrimaryOf(*map_->FindGroup(groups->Of(0)))->server());
}

bool MoveRouter::HasEpochsOf(const v1::MoveOrder& order) const {
  const auto groups =
      LocateGroups(map_->FindPool(PoolId(order.layout().pool())), order.layout(), order.index());
  for (uint32_t part = 0; groups && part < groups->count(); ++part) {
    const v1::PlacementGroup* group = map_->FindGroup(groups->Of(part));
    if (group == nullptr || group->epoch() != order.epochs(static_cast<int>(part))) return false;
  }
  return groups.has_value();
}

uint64_t MoveRouter::CountAvailableBytes(const v1::Pool& pool) const {
  uint64_t bytes = 0;
  for (const PlacementTarget* disk : ListDisksInService(disks_, pool.disk_class())) {
    bytes += std::min(disk->available_bytes, UINT64_MAX - bytes);
  }
  return bytes;
}

}  // namespace cairn
