#include "metaserver/placement/coded_sets.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "metaserver/placement/layout_pools.h"
#include "metaserver/placement/seeded_bug.h"

namespace cairn {
namespace {

using PartDisks = std::vector<const PlacementTarget*>;

std::pair<std::string_view, ServerId> KeyOfDomain(PartDomain domain, const PlacementTarget& disk) {
  if (domain == PartDomain::kHost) return {disk.host, ServerId()};
  const bool is_own = domain == PartDomain::kDisk || disk.chunkserver == ServerId();
  return {"", is_own ? disk.id : disk.chunkserver};
}

size_t CountDomains(PartDomain domain, std::span<const PlacementTarget* const> disks) {
  std::set<std::pair<std::string_view, ServerId>> keys;
  for (const PlacementTarget* disk : disks) keys.insert(KeyOfDomain(domain, *disk));
  return keys.size();
}

uint32_t CountNeededDomains(CodeGeometry code) {
  return (code.parts() + code.parity_parts - 1) / code.parity_parts;
}

PartDisks ListDisksOfClass(const ClusterShape& shape, std::string_view disk_class) {
  PartDisks disks;
  for (const auto& [id, target] : shape.targets) {
    if (IsOfClass(target, disk_class)) disks.push_back(&target);
  }
  return disks;
}

}  // namespace

PartDomain ChoosePartDomain(std::span<const PlacementTarget* const> disks, CodeGeometry code) {
  for (const PartDomain domain : {PartDomain::kHost, PartDomain::kChunkserver}) {
    if (CountDomains(domain, disks) >= CountNeededDomains(code)) return domain;
  }
  return PartDomain::kDisk;
}

bool ShareDomain(PartDomain domain, const PlacementTarget& a, const PlacementTarget& b) {
  return KeyOfDomain(domain, a) == KeyOfDomain(domain, b);
}

std::vector<const v1::PlacementGroup*> SiblingsOf(const std::map<PoolId, v1::Pool>& pools,
                                                  const IdTable<PgId, v1::PlacementGroup>& groups,
                                                  const v1::PlacementGroup& group) {
  std::vector<const v1::PlacementGroup*> siblings;
  const auto pool = group.holds_parts() ? pools.find(PoolId(group.pool())) : pools.end();
  const auto set = pool == pools.end() ? std::nullopt : FindSet(pool->second, PgId(group.id()));
  for (uint32_t position = 0; set && position < set->code.parts(); ++position) {
    const v1::PlacementGroup* other = groups.Find(set->At(position));
    if (other != nullptr && other->id() != group.id()) siblings.push_back(other);
  }
  return siblings;
}

const v1::Member* FindRebuilder(const v1::PlacementGroup& group) {
  const auto found = std::ranges::find_if(group.members(), &v1::Member::rebuilds);
  return found == group.members().end() ? nullptr : &*found;
}

const v1::Member* FindPartHolder(const v1::PlacementGroup& group, const ServerViews& views) {
  const auto found = std::ranges::find_if(group.members(), [&](const v1::Member& member) {
    return MayServe(member, views(ServerId(member.server())));
  });
  return found == group.members().end() || found->rebuilds() ? nullptr : &*found;
}

ServerViews ViewsOf(const ClusterShape& shape) {
  return [&shape](ServerId server) {
    const PlacementTarget* target = shape.targets.Find(server);
    return target == nullptr ? ServerView() : target->view;
  };
}

int CountSpareParts(const std::map<PoolId, v1::Pool>& pools,
                    const IdTable<PgId, v1::PlacementGroup>& groups,
                    const v1::PlacementGroup& group, const ServerViews& views) {
  const auto pool = pools.find(PoolId(group.pool()));
  if (pool == pools.end()) return -1;
  int spare = -static_cast<int>(pool->second.code().data_parts());
  std::vector<const v1::PlacementGroup*> set = SiblingsOf(pools, groups, group);
  set.push_back(&group);
  for (const v1::PlacementGroup* each : set)
    spare += FindPartHolder(*each, views) != nullptr ? 1 : 0;
  return spare;
}

Status CheckDisksForCode(const ClusterShape& shape, const v1::Pool& pool) {
  const CodeGeometry code = GeometryOf(pool.code());
  const bool has_hosts = CountDomains(PartDomain::kHost, ListDisksOfClass(shape, "")) > 1;
  const PartDomain domain =
      has_hosts ? PartDomain::kHost
                : ChoosePartDomain(ListDisksOfClass(shape, pool.disk_class()), code);
  const size_t count = CountDomains(domain, ListDisksInService(shape, pool.disk_class()));
  if (count >= CountNeededDomains(code)) return OkStatus();
  const std::string disks = pool.has_disk_class() ? pool.disk_class() + " disks" : "disks";
  std::string unit = domain == PartDomain::kHost ? "hosts" : "chunkservers";
  if (pool.has_disk_class()) unit += " with " + disks;
  return Status::Error(ErrorCode::kInvalidArgument,
                       "the code {} needs {} {}, so that none has more than {} of a chunk's parts, "
                       "and {} are in service",
                       CodeName(pool.code()), CountNeededDomains(code),
                       domain == PartDomain::kDisk ? disks : unit, code.parity_parts, count);
}

// A wider code is taken only while a host can be lost and its parts rebuilt, one on each host.
v1::ErasureCode ChooseCode(const ClusterShape& shape, std::string_view disk_class,
                           uint32_t chunk_size) {
  const size_t hosts = CountDomains(PartDomain::kHost, ListDisksInService(shape, disk_class));
  v1::ErasureCode code;
  for (const CodeGeometry each : {CodeGeometry{8, 3}, CodeGeometry{6, 2}, CodeGeometry{4, 2}}) {
    code.set_data_parts(each.data_parts);
    code.set_parity_parts(each.parity_parts);
    if (hosts > each.parts() && FitsCode(chunk_size, code)) break;
  }
  return code;
}

// A member that is away counts, because it may return.
bool PartSpread::MayHold(const v1::PlacementGroup& group, const PlacementTarget& disk) const {
  if (!group.holds_parts() || PlacementBugIs(PlacementBug::kCrowdsHost)) return true;
  const auto pool = shape_.pools->find(PoolId(group.pool()));
  if (pool == shape_.pools->end()) return false;
  const CodeGeometry code = GeometryOf(pool->second.code());
  const auto [known, is_new] = domains_.try_emplace(pool->first);
  if (is_new) {
    known->second = ChoosePartDomain(ListDisksOfClass(shape_, pool->second.disk_class()), code);
  }
  const auto is_near = [&, domain = known->second](const v1::Member& member) {
    const PlacementTarget* other = shape_.targets.Find(ServerId(member.server()));
    return other != nullptr && member.state() != v1::MEMBER_LEAVING &&
           ShareDomain(domain, *other, disk);
  };
  const auto near = std::ranges::count_if(
      SiblingsOf(*shape_.pools, *shape_.groups, group),
      [&](const auto* sibling) { return std::ranges::any_of(sibling->members(), is_near); });
  return std::cmp_less(near, code.parity_parts);
}

}  // namespace cairn
