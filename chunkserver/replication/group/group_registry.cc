#include "chunkserver/replication/group/group_registry.h"

#include <utility>

namespace cairn {

Status CheckTakesChanges(const EpochOperation& operation, ServerId sender) {
  const Assignment& assignment = operation.assignment;
  RETURN_IF_ERROR(CheckSentByPrimary(assignment, sender));
  if (assignment.role != OwnRole::kSyncing) return OkStatus();
  if (operation.group.AcceptsBackfill(assignment.row->epoch)) return OkStatus();
  return NoBackfillBegun(assignment.row->id);
}

Status NoBackfillBegun(PgId group) {
  return Status::Error(ErrorCode::kStaleEpoch,
                       "no backfill of placement group {} has started on this disk", group);
}

PlacementGroup& GroupRegistry::Of(const GroupRow& row) {
  if (PlacementGroup* group = Find(row.id)) return *group;
  absl::WriterMutexLock lock(&mu_);
  return groups_.try_emplace(row.id, row.id, table_).first->second;
}

PlacementGroup* GroupRegistry::Find(PgId id) {
  absl::ReaderMutexLock lock(&mu_);
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

std::vector<PlacementGroup*> GroupRegistry::List() {
  absl::ReaderMutexLock lock(&mu_);
  std::vector<PlacementGroup*> groups;
  groups.reserve(groups_.size());
  for (auto& [id, group] : groups_) groups.push_back(&group);
  return groups;
}

// The table is read first. A thread that still saw a role has either made the object by now, or
// will read this row when it does.
Assignment GroupRegistry::FollowMap(PgId id) {
  Assignment assignment = table_.Current(id);
  if (assignment.role == OwnRole::kNone && Find(id) == nullptr) return assignment;
  return Of(*assignment.row).FollowMap();
}

Result<EpochOperation> GroupRegistry::BeginOperation(PgId id, Epoch epoch) {
  PlacementGroup* group = Find(id);
  if (group == nullptr) {
    ASSIGN_OR_RETURN(const Assignment known, table_.CheckLeaseAndEpoch(id, epoch));
    group = &Of(*known.row);
  }
  // The pass comes before the check, so a newer epoch either fails the check or waits for the pass.
  EpochBarrier::Pass pass(group->barrier(), epoch);
  ASSIGN_OR_RETURN(Assignment assignment, table_.CheckLeaseAndEpoch(id, epoch));
  return EpochOperation{*group, std::move(assignment), std::move(pass)};
}

Arrival GroupRegistry::NoteArrival(PgId id, std::optional<ChunkId> chunk) {
  const Assignment assignment = table_.Current(id);
  if (assignment.role != OwnRole::kSyncing) return nullptr;
  return std::make_shared<const ArrivalOrder::Ticket>(Of(*assignment.row).arrivals(), chunk);
}

}  // namespace cairn
