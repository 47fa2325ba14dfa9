#include "chunkserver/replication/recovery/recovery_scheduler.h"

#include <optional>

#include "chunkserver/replication/recovery/peering.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr Duration kShortBackfillTurn = std::chrono::seconds(5);

}  // namespace

void RecoveryScheduler::GroupChanged(PlacementGroup& group) {
  if (group.RequestRecovery()) Schedule(group, Duration::zero());
}

void RecoveryScheduler::Schedule(PlacementGroup& group, Duration delay) {
  if (group.IsServing() || parts_.table.Current(group.id()).row->IsRebuilding()) {
    parts_.workers.background.RunAfter(delay, [this, &group] { Run(group, Pool::kBackground); });
  } else {
    parts_.workers.peering.RunAfter(delay, [this, &group] { Run(group, Pool::kPeering); });
  }
}

void RecoveryScheduler::Run(PlacementGroup& group, Pool pool) {
  group.BeginRecovery();
  const Status status = Work(group, pool);
  const std::optional<Duration> delay = group.EndRecovery(status.ok());
  if (!status.ok()) {
    LOG_DEBUG("recovery will be retried pg={} reason={}", group.id(), status);
    if (status.code() == ErrorCode::kStaleEpoch) parts_.table.WantRefresh();
  }
  if (delay) Schedule(group, *delay);
}

Status RecoveryScheduler::Work(PlacementGroup& group, Pool pool) {
  const Assignment assignment = parts_.table.Current(group.id());
  if (assignment.role != OwnRole::kPrimary) return OkStatus();
  RETURN_IF_ERROR(parts_.table.CheckLease());
  if (assignment.row->IsRebuilding() && pool == Pool::kBackground) {
    return RebuildParts(group, assignment.row);
  }
  const bool serving = group.IsServing();
  if (serving && pool == Pool::kBackground) return BackfillOneMember(assignment);
  if (!serving && pool == Pool::kPeering && !assignment.row->IsRebuilding()) {
    RETURN_IF_ERROR(BringIntoService(group, assignment.row));
  }
  group.RequestRecovery();  // What comes next belongs to the other pool.
  return OkStatus();
}

// It takes as long as a backfill, so it must not occupy a thread for peering.
Status RecoveryScheduler::RebuildParts(PlacementGroup& group, const GroupRowPtr& row) {
  if (group.phase() != GroupPhase::kActivating) {
    if (!group.barrier().WaitForOlder(row->epoch)) {
      return {ErrorCode::kBusy, "operations from an older epoch are still in progress"};
    }
    RETURN_IF_ERROR(repair_.part_repair().Rebuild(*row));
    group.FinishPeering(row->epoch, 0);
  }
  return parts_.reports.ActivateGroup(row->id, row->epoch, {});
}

Status RecoveryScheduler::BringIntoService(PlacementGroup& group, const GroupRowPtr& row) {
  const GroupPhase phase = group.phase();
  if (phase != GroupPhase::kActivating && phase != GroupPhase::kServing) {
    RETURN_IF_ERROR(Peering(parts_, repair_, probes_, limits_, row).Run());
  }
  if (!row->activated) RETURN_IF_ERROR(activation_.Run(row));
  if (group.IsServing()) return OkStatus();
  return Status::Error(ErrorCode::kBusy, "waiting for the map of placement group {}", row->id);
}

// A success begins a new epoch, and that brings the job back for the next member.
Status RecoveryScheduler::BackfillOneMember(const Assignment& assignment) {
  const GroupRow& row = *assignment.row;
  // The members for which suspect blocks have waited may have been given up.
  if (row.members.size() == 1) return repair_.HealSuspects(row, limits_.patience);
  Status result;
  for (const ServerId member : row.Syncing()) {
    const BackfillTurn turn = ChooseBackfillTurn(assignment, member, parts_.table.ailing());
    if (turn == BackfillTurn::kPassedBy) {
      if (result.ok()) result = Status::Error(ErrorCode::kBusy, "server {} is bypassed", member);
      continue;
    }
    std::optional<Deadline> limit;
    if (turn == BackfillTurn::kShort) limit = Deadline::After(kShortBackfillTurn);
    result = backfiller_.Run(assignment.row, member, limit);
    if (result.ok()) break;
  }
  return result;
}

}  // namespace cairn
