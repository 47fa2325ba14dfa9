#include <set>
#include <utility>
#include <vector>

#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/rows/add_event.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/placement/plan_loss.h"
#include "namespace/pools.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// What removing the server does to the groups whose rows name it.
struct Losses {
  std::vector<v1::PlacementGroup> groups;
  std::set<PoolId> broken_pools;  // one of their groups is lost
  uint32_t needed = 0;
  uint32_t lost = 0;
  uint32_t doubted = 0;
};

// Returns whether the other groups of the set keep enough parts to decode this one's.
Result<bool> CanBeDecodedWithout(ServerId server, const v1::PlacementGroup& group,
                                 const ReadView& view) {
  ASSIGN_OR_RETURN(const auto pool, LoadRow<v1::Pool>(view, schema::PoolKey(PoolId(group.pool()))));
  const std::optional<GroupSet> set = pool ? FindSet(*pool, PgId(group.id())) : std::nullopt;
  if (!set) return false;
  uint32_t kept = 0;
  for (uint32_t position = 0; position < set->code.parts(); ++position) {
    ASSIGN_OR_RETURN(const auto other,
                     LoadRow<v1::PlacementGroup>(view, schema::GroupKey(set->At(position))));
    const auto stays = [&](const v1::Member& member) { return member.server() != server.value; };
    if (other && std::ranges::any_of(other->activated(), stays)) ++kept;
  }
  return kept >= set->code.data_parts;
}

// Returns whether only decoding can bring the group's parts back.
bool LacksItsParts(const v1::PlacementGroup& group) {
  const v1::Member* primary = PrimaryOf(group);
  return group.holds_parts() && group.activated().empty() &&
         (primary == nullptr || primary->rebuilds());
}

Result<Losses> LookAtLosses(ServerId server, const MetadataTransaction& txn) {
  Losses losses;
  for (uint32_t number = 1; number < txn.state().next_group(); ++number) {
    ASSIGN_OR_RETURN(const auto group,
                     LoadRow<v1::PlacementGroup>(txn, schema::GroupKey(PgId(number))));
    if (!group) continue;
    std::optional<LossPlan> plan = PlanLoss(*group, server);
    if (LacksItsParts(plan ? plan->next : *group) && !group->lost()) {
      ASSIGN_OR_RETURN(const bool is_kept, CanBeDecodedWithout(server, *group, txn));
      if (!plan && !is_kept) {  // It has lost its disk before, and was waiting for a rebuild.
        v1::PlacementGroup& next = losses.groups.emplace_back(*group);
        next.clear_members();
        next.set_lost(true);
        BeginEpoch(*group, next);
      } else if (plan) {
        plan->loss = is_kept ? GroupLoss::kNone : GroupLoss::kLost;
        plan->next.set_lost(!is_kept);
        if (!is_kept) plan->next.clear_members();
      }
    }
    if (!plan) continue;
    losses.needed += group->lost() ? 0 : 1;
    losses.lost += plan->loss == GroupLoss::kLost ? 1 : 0;
    losses.doubted += plan->loss == GroupLoss::kDoubted ? 1 : 0;
    if (plan->loss == GroupLoss::kLost) losses.broken_pools.insert(PoolId(group->pool()));
    losses.groups.push_back(std::move(plan->next));
  }
  return losses;
}

// New files must not meet the groups that are lost.
Status EndGenerations(const std::set<PoolId>& pools, MetadataTransaction& txn) {
  for (const PoolId id : pools) {
    ASSIGN_OR_RETURN(auto pool, LoadRow<v1::Pool>(txn, schema::PoolKey(id)));
    if (!pool) {
      return Status::Error(ErrorCode::kInternal, "pool {} has placement groups but no metadata row",
                           id);
    }
    EndGeneration(*pool);
    txn.Put(schema::PoolKey(id), *pool);
  }
  return OkStatus();
}

v1::EventRecord LossEvent(ServerId server, const Losses& losses, const MetadataTransaction& txn) {
  const std::string text =
      fmt::format(fmt::runtime(EventWording(
                      txn,
                      "removed for good with the only copies of {} placement groups; {} "
                      "more go on without it once the other copies are back",
                      "permanently removed with the only copies of {} placement groups; {} more "
                      "will resume without it when their other copies are back online")),
                  losses.lost, losses.doubted);
  return MakeEvent(losses.lost > 0 ? "error" : "warning", "LOSS_ACCEPTED",
                   fmt::format("chunkserver {}", server), text);
}

}  // namespace

// The proposer has looked; what it saw may have changed since.
Result<v1::Outcome> RemoveServer(const v1::Command& command, MetadataTransaction& txn) {
  const ServerId id(command.remove_server().server());
  const std::string key = schema::ServerKey(id);
  ASSIGN_OR_RETURN(const auto server, LoadRow<v1::ServerRecord>(txn, key));
  if (!server) return Fail(ErrorCode::kNotFound, "server {} does not exist", id);
  ASSIGN_OR_RETURN(Losses losses, LookAtLosses(id, txn));
  if (losses.needed != command.remove_server().give_up_groups()) {
    return Fail(ErrorCode::kNotEmpty, "server {} holds copies of {} placement groups", id,
                losses.needed);
  }
  const uint64_t version = txn.state().map_version() + 1;
  txn.mutable_state().set_map_version(version);
  for (v1::PlacementGroup& group : losses.groups) {
    group.set_changed_at(version);
    txn.Put(schema::GroupKey(PgId(group.id())), group);
  }
  RETURN_IF_ERROR(EndGenerations(losses.broken_pools, txn));
  if (losses.lost + losses.doubted > 0) {
    AddEvent(LossEvent(id, losses, txn), command.time(), txn);
  }
  txn.Erase(key);
  txn.Erase(schema::DiskKey(server->disk_uuid()));
  v1::Outcome outcome;
  outcome.set_lost_groups(losses.lost);
  outcome.set_doubted_groups(losses.doubted);
  return outcome;
}

}  // namespace cairn
