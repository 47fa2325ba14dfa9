#include "metaserver/placement/explain_wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "common/units.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/plan_rebuilds.h"

namespace cairn {
namespace {

const PlacementTarget* FindTarget(const ClusterShape& shape, uint32_t server) {
  const auto found = shape.targets.find(ServerId(server));
  return found == shape.targets.end() ? nullptr : &found->second;
}

// As ChunkserverDisks::NameOf.
std::string NameOf(const ClusterShape& shape, const PlacementTarget& server) {
  const auto same = [&](const auto& other) {
    return other.first != server.id && other.second.chunkserver == server.chunkserver;
  };
  const bool alone = server.chunkserver == ServerId() ||
                     std::none_of(shape.targets.begin(), shape.targets.end(), same);
  if (alone) return fmt::format("chunkserver {}", server.id);
  return fmt::format("disk {} of chunkserver {}", server.id, server.chunkserver);
}

bool AnotherMayTake(const ClusterShape& shape, const v1::PlacementGroup& group,
                    const MovePolicy& policy) {
  const PartSpread spread(shape);
  return std::any_of(shape.targets.begin(), shape.targets.end(), [&](const auto& target) {
    return FindMember(group, target.first) == nullptr && MayTakeGroups(target.second, policy) &&
           IsOfClass(target.second, ClassOf(shape, group)) && spread.MayHold(group, target.second);
  });
}

// Returns a member that is away and still counts, or null.
const PlacementTarget* FindAwaited(const ClusterShape& shape, const GroupCopies& copies,
                                   const MovePolicy& policy) {
  const bool last_copy = IsLastCopy(copies.serving, copies.wanted);
  for (const v1::Member& member : copies.group->members()) {
    const PlacementTarget* target = FindTarget(shape, member.server());
    if (target == nullptr || target->view.reliable()) continue;
    const bool is_awaited = copies.spare_parts
                                ? member.state() == v1::MEMBER_ACTIVE &&
                                      IsAwaitedForParts(*target, *copies.spare_parts, policy)
                                : CountsAsCopy(member, *target, last_copy, policy);
    if (is_awaited) return target;
  }
  return nullptr;
}

// Returns nothing if the end of the grace would start no copying.
std::optional<uint32_t> GraceSeconds(const ClusterShape& shape, const GroupCopies& copies,
                                     const PlacementTarget& awaited, const MovePolicy& policy) {
  if (awaited.in_maintenance || (copies.wanted == 1 && !copies.spare_parts)) return std::nullopt;
  if (!AnotherMayTake(shape, *copies.group, policy)) return std::nullopt;
  const Duration missed = std::max(awaited.silence, awaited.view.ailing_for);
  const auto left = std::chrono::duration_cast<std::chrono::seconds>(policy.grace - missed);
  return static_cast<uint32_t>(std::max<int64_t>(left.count(), 0) + 1);
}

std::string ExplainAbsence(const ClusterShape& shape, const GroupCopies& copies,
                           const MovePolicy& policy) {
  const PlacementTarget* awaited = FindAwaited(shape, copies, policy);
  if (awaited == nullptr) return "";
  const std::string name = NameOf(shape, *awaited);
  if (const auto seconds = GraceSeconds(shape, copies, *awaited, policy)) {
    return fmt::format("copying starts in {}, unless {} returns",
                       DurationInWords(static_cast<uint64_t>(*seconds)), name);
  }
  if (awaited->in_maintenance) return name + " is in maintenance";
  return name + " may return soon, and no replacement is available";
}

// What the servers without a copy could do.
std::string ExplainTargets(const ClusterShape& shape, const v1::PlacementGroup& group,
                           uint32_t wanted, const MovePolicy& policy) {
  if (group.holds_parts()) {
    if (AnotherMayTake(shape, group, policy)) return "queued for repair";
    const PartSpread spread(shape);
    const bool lacks_space = std::ranges::any_of(shape.targets, [&](const auto& entry) {
      const PlacementTarget& disk = entry.second;
      return disk.view.answers() && !disk.draining && !disk.in_maintenance &&
             !IsOpenForGroups(disk, policy) && FindMember(group, disk.id) == nullptr &&
             IsOfClass(disk, ClassOf(shape, group)) && spread.MayHold(group, disk);
    });
    return fmt::format(
        "{} the parts of pool {}",
        lacks_space ? "the other disks are too full for" : "no other host has a disk that can take",
        group.pool());
  }
  uint32_t in_service = 0;
  uint32_t free_but_full = 0;
  const std::string_view disk_class = ClassOf(shape, group);
  const std::string kind =
      disk_class.empty() ? "chunkservers" : fmt::format("{} disks", disk_class);
  size_t all = 0;
  for (const auto& [id, target] : shape.targets) {
    if (!IsOfClass(target, disk_class)) continue;
    ++all;
    const bool works = target.view.reliable() || (target.full && target.view.answers());
    const bool there = works && !target.draining && !target.in_maintenance;
    if (!there) continue;
    ++in_service;
    if (FindMember(group, id) != nullptr) continue;
    if (MayTakeGroups(target, policy)) return "queued for repair";
    ++free_but_full;
  }
  if (free_but_full > 0) {
    return fmt::format("the {} {} without a copy are too full", free_but_full, kind);
  }
  return fmt::format("{} copies need {} {}, {} of {} are in service", wanted, wanted, kind,
                     in_service, all);
}

}  // namespace

GroupCopies CountCopies(const ClusterShape& shape, const v1::PlacementGroup& group) {
  GroupCopies copies;
  copies.group = &group;
  const auto pool = shape.pools->find(PoolId(group.pool()));
  const bool repairable = pool != shape.pools->end() && !group.lost();
  copies.wanted = repairable ? pool->second.copies() : 0;
  const auto size = shape.sizes.find(PgId(group.id()));
  if (size != shape.sizes.end()) copies.bytes = size->second.bytes;
  for (const v1::Member& member : group.members()) {
    const PlacementTarget* target = FindTarget(shape, member.server());
    if (target == nullptr || !MayServe(member, target->view) || member.rebuilds()) continue;
    ++copies.serving;
    copies.staying += target->draining ? 0 : 1;
  }
  if (group.holds_parts() && copies.serving == 0) {
    copies.spare_parts = CountSpareParts(*shape.pools, *shape.groups, group, ViewsOf(shape));
  }
  return copies;
}

std::string ExplainWait(const ClusterShape& shape, const v1::PlacementGroup& group,
                        const MovePolicy& policy) {
  const GroupCopies copies = CountCopies(shape, group);
  if (!copies.is_readable()) {
    return group.holds_parts() ? "too few parts are online" : "no replica is online";
  }
  for (const v1::Member& member : group.members()) {
    const PlacementTarget* target = FindTarget(shape, member.server());
    const bool coming = (member.state() == v1::MEMBER_SYNCING || member.rebuilds()) &&
                        !member.passed_by() && target != nullptr && target->view.answers() &&
                        !target->view.wavers();
    if (coming) return "";
  }
  const std::string absence = ExplainAbsence(shape, copies, policy);
  return absence.empty() ? ExplainTargets(shape, group, copies.wanted, policy) : absence;
}

std::map<ServerId, uint32_t> ListGraces(const ClusterShape& shape, const MovePolicy& policy) {
  std::map<ServerId, uint32_t> graces;
  for (const auto& [id, group] : *shape.groups) {
    const GroupCopies copies = CountCopies(shape, group);
    if (!copies.is_readable() || copies.serving >= copies.wanted) continue;
    const PlacementTarget* awaited = FindAwaited(shape, copies, policy);
    if (awaited == nullptr) continue;
    if (const auto seconds = GraceSeconds(shape, copies, *awaited, policy)) {
      graces[awaited->id] = *seconds;
    }
  }
  return graces;
}

}  // namespace cairn
