#include "metaserver/placement/fault_tolerance.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "metaserver/placement/coded_sets.h"

namespace cairn {
namespace {

// A disk is listed once for each copy or part that it has.
using Holders = std::vector<const PlacementTarget*>;

// The domains with the most parts fail first.
template <typename Key>
uint32_t CountTolerated(const Holders& holders, size_t needed, const Key& key_of) {
  std::vector<size_t> sizes;
  for (auto each = holders.begin(); each != holders.end(); ++each) {
    const auto is_same = [&](const PlacementTarget* other) {
      return key_of(other) == key_of(*each);
    };
    if (std::any_of(holders.begin(), each, is_same)) continue;
    sizes.push_back(static_cast<size_t>(std::count_if(each, holders.end(), is_same)));
  }
  std::ranges::sort(sizes, std::greater());
  uint32_t failures = 0;
  for (size_t spare = holders.size() - needed; sizes[failures] <= spare;)
    spare -= sizes[failures++];
  return failures;
}

std::optional<v1::FaultTolerance> ToleranceOf(const Holders& holders, const v1::Pool& pool) {
  const size_t needed = std::max(pool.code().data_parts(), 1U);
  if (holders.size() < needed) return std::nullopt;
  v1::FaultTolerance tolerance;
  tolerance.set_hosts(CountTolerated(
      holders, needed, [](const PlacementTarget* disk) { return std::string_view(disk->host); }));
  tolerance.set_disks(
      CountTolerated(holders, needed, [](const PlacementTarget* disk) { return disk->id; }));
  return tolerance;
}

Holders ListHolders(const ClusterShape& shape, const v1::PlacementGroup& group) {
  Holders holders;
  std::vector<const v1::PlacementGroup*> set = SiblingsOf(*shape.pools, *shape.groups, group);
  set.push_back(&group);
  for (const v1::PlacementGroup* each : set) {
    for (const v1::Member& member : each->members()) {
      const PlacementTarget* disk = shape.targets.Find(ServerId(member.server()));
      if (disk == nullptr || !MayServe(member, disk->view) || member.rebuilds()) continue;
      holders.push_back(disk);
      if (group.holds_parts()) break;
    }
  }
  return holders;
}

Holders PlanHolders(const ClusterShape& shape, const v1::Pool& pool) {
  Holders disks = ListDisksInService(shape, pool.disk_class());
  Holders holders;
  const PartDomain domain =
      pool.has_code() ? ChoosePartDomain(disks, GeometryOf(pool.code())) : PartDomain::kDisk;
  const auto crowding = [&](const PlacementTarget* disk) {
    const auto is_near = [&](const PlacementTarget* other) { return other->host == disk->host; };
    const auto in_domain = std::ranges::count_if(
        holders, [&](const PlacementTarget* other) { return ShareDomain(domain, *other, *disk); });
    return std::tuple(std::cmp_greater_equal(in_domain, pool.code().parity_parts()),
                      std::ranges::count_if(holders, is_near), std::ranges::count(holders, disk),
                      std::ranges::count(holders, disk->rack, &PlacementTarget::rack));
  };
  const size_t count = pool.has_code() ? GeometryOf(pool.code()).parts() : pool.copies();
  while (holders.size() < count && !disks.empty()) {
    const auto best = std::ranges::min_element(disks, {}, crowding);
    holders.push_back(*best);
    if (!pool.has_code()) disks.erase(best);
  }
  return holders;
}

// What is left of a set that was given up holds no file.
bool IsOfRetiredSet(const ClusterShape& shape, const v1::PlacementGroup& group) {
  return group.is_retired() || std::ranges::any_of(SiblingsOf(*shape.pools, *shape.groups, group),
                                                   &v1::PlacementGroup::is_retired);
}

}  // namespace

std::optional<v1::FaultTolerance> PlanTolerance(const ClusterShape& shape, const v1::Pool& pool) {
  return ToleranceOf(PlanHolders(shape, pool), pool);
}

uint32_t PlanRackTolerance(const ClusterShape& shape, const v1::Pool& pool) {
  const Holders holders = PlanHolders(shape, pool);
  const size_t needed = std::max(pool.code().data_parts(), 1U);
  const auto rack_of = [](const PlacementTarget* disk) { return std::string_view(disk->rack); };
  return holders.size() < needed ? 0 : CountTolerated(holders, needed, rack_of);
}

std::map<PoolId, std::optional<v1::FaultTolerance>> MeasureTolerances(const ClusterShape& shape) {
  std::map<PoolId, std::optional<v1::FaultTolerance>> tolerances;
  for (const auto& [id, group] : *shape.groups) {
    const auto pool = shape.pools->find(PoolId(group.pool()));
    if (pool == shape.pools->end() || IsOfRetiredSet(shape, group)) continue;
    const std::optional<GroupSet> set = FindSet(pool->second, id);
    if (set && set->first != id) continue;
    const auto own = ToleranceOf(ListHolders(shape, group), pool->second);
    std::optional<v1::FaultTolerance>& least =
        tolerances.try_emplace(pool->first, own).first->second;
    if (!own) least.reset();
    if (!least || !own) continue;
    least->set_hosts(std::min(least->hosts(), own->hosts()));
    least->set_disks(std::min(least->disks(), own->disks()));
  }
  for (const auto& [id, pool] : *shape.pools) {
    if (!tolerances.contains(id)) {
      tolerances[id] = PlanTolerance(shape, pool).value_or(v1::FaultTolerance());
    }
  }
  return tolerances;
}

bool IsBelowPlan(const ClusterShape& shape, const v1::Pool& pool, const v1::FaultTolerance& left) {
  const v1::FaultTolerance planned = PlanTolerance(shape, pool).value_or(left);
  return left.hosts() < planned.hosts() || left.disks() < planned.disks();
}

}  // namespace cairn
