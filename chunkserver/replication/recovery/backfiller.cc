#include "chunkserver/replication/recovery/backfiller.h"

#include "chunkserver/replication/core/backfill.h"
#include "chunkserver/replication/core/copy_cost.h"
#include "chunkserver/replication/core/member_failures.h"
#include "chunkserver/replication/recovery/changed_chunks.h"
#include "chunkserver/replication/recovery/chunk_copier.h"
#include "chunkserver/replication/recovery/member_comparer.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn {
namespace {

constexpr Duration kSendsWait = std::chrono::seconds(10);
constexpr Duration kAnnounceRetry = std::chrono::milliseconds(50);

}  // namespace

Status Backfiller::Run(const GroupRowPtr& row, ServerId server, std::optional<Deadline> limit) {
  PlacementGroup& group = parts_.groups.Of(*row);
  RemoteMember member(parts_.peers, row, server);
  ASSIGN_OR_RETURN(const Incarnation incarnation, probes_.Begin(member));
  // It is back, so writes need not be put off for it any more.
  parts_.peer_health.Answered(group, server);
  if (row->active_count() == 1) {
    RETURN_IF_ERROR(repair_.HealSuspects(*row, limits_.patience));
    // With a second active member, a write could adopt them.
    if (!parts_.disk.store().Suspects(row->id).empty()) {
      return Status::Error(ErrorCode::kUnavailable,
                           "unverified blocks are waiting for another replica");
    }
  }
  const std::optional<BackfillHandle> backfill = group.BeginBackfill(row->epoch, server);
  if (!backfill)
    return Status::Error(ErrorCode::kStaleEpoch, "the placement group has a newer epoch");
  if (limit) member.EndCallsAt(*limit);
  Status status = CompareAll(group, member, *backfill);
  const auto check = [&] { return CheckWorthWaiting(member, limit.has_value()); };
  if (status.ok()) status = member.Finish(incarnation, check);
  if (status.ok()) status = Announce(member, incarnation);
  if (!status.ok()) {
    group.AbandonBackfill(*backfill);
    forwarder_.Resume(group);  // Writes that have waited for this member need not any more.
    return status;
  }
  group.peering_history().NoteBackfilled(server);
  LOG_INFO("member is up to date pg={} server={} copied_bytes={}", row->id, server,
           member.copied_bytes());
  return OkStatus();
}

// On success the member is required, and has every write that was ordered before.
Status Backfiller::CompareAll(PlacementGroup& group, RemoteMember& member,
                              const BackfillHandle& backfill) {
  const bool was_unheard = group.peering_history().ServedWithout(member.server());
  MemberComparer comparer(
      parts_, repair_, member, backfill,
      was_unheard ? ChunkSender::Mode::kReplaceAndKeepAll : ChunkSender::Mode::kReplace);
  ASSIGN_OR_RETURN(const auto changed, FindChangedChunks(parts_, member));
  std::vector<ChunkInfo> differing;
  if (changed.has_value()) {
    backfill.MarkOthersCompared(*changed);
    ASSIGN_OR_RETURN(differing, comparer.FindDifferences(*changed));
  } else {
    RETURN_IF_ERROR(member.FetchListing(ListScope::kAll));
    ASSIGN_OR_RETURN(differing, comparer.FindDifferences(ListScope::kAll));
  }
  RETURN_IF_ERROR(ChunkCopier(parts_, member, comparer, backfill).Copy(differing));
  Backfill::Step step = backfill.Advance();
  for (; step.stage == Backfill::Stage::kComparing; step = backfill.Advance()) {
    ASSIGN_OR_RETURN(const uint64_t sent_bytes, comparer.CompareChunk(step.chunk));
    backfill.AddProgress({.copied_bytes = sent_bytes});
  }
  if (step.stage == Backfill::Stage::kFailed) {
    return Status::Error(ErrorCode::kUnavailable, "a write to server {} failed during its backfill",
                         member.server());
  }
  if (backfill.AwaitSends(Deadline::After(kSendsWait))) return OkStatus();
  return Status::Error(ErrorCode::kUnavailable, "server {} did not acknowledge earlier writes",
                       member.server());
}

// Writes wait while the member makes its copies durable, and so does the recovery of the next
// epoch. The metaserver begins no epoch for a syncing member that hangs, so the primary must look.
Status Backfiller::CheckWorthWaiting(const RemoteMember& member, bool has_limit) const {
  const ServerId server = member.server();
  const Assignment now = parts_.table.Current(member.row()->id);
  if (now.row == nullptr || now.row->epoch != member.row()->epoch) {
    return {ErrorCode::kStaleEpoch, "the placement group has a newer epoch"};
  }
  if (has_limit) return OkStatus();
  if (ChooseBackfillTurn(now, server, parts_.table.ailing()) != BackfillTurn::kUnlimited) {
    return Status::Error(ErrorCode::kBusy, "server {} has become unhealthy", server);
  }
  // A sync of no chunks is answered without the disk, but releases 0.1 and 0.2 flush for it.
  if (parts_.table.cluster_version() < kSharedBackfillClusterVersion) return OkStatus();
  const auto answer = parts_.peers.Call<v1::SyncChunksResponse>(
      server, v1::CHUNK_SYNC_REPLICA, v1::SyncChunksRequest(),
      Deadline::After(timing::kMemberRemoved));
  return answer || !IsPeerUnreachable(answer.error().code()) ? OkStatus() : answer.error();
}

Status Backfiller::Announce(const RemoteMember& member, Incarnation incarnation) {
  const GroupRow& row = *member.row();
  const auto moved_on = [&] { return parts_.table.Current(row.id).row->epoch != row.epoch; };
  // Only the pool that runs this job says when it has to end.
  ThreadPool& pool = row.activated ? parts_.workers.background : parts_.workers.peering;
  Status status;
  do {
    status = parts_.reports.MemberSynced(row.id, row.epoch, member.server(), incarnation,
                                         member.copied_bytes());
    if (status.ok()) return status;
  } while (IsPeerOutcomeUnknown(status.code()) && !moved_on() && pool.Pause(kAnnounceRetry));
  // An attempt whose answer was lost may have made the member active in an epoch not known here.
  // Until the map says what became of it, every write waits for the member.
  const uint64_t refreshes = parts_.table.refreshes();
  while (!moved_on() && parts_.table.refreshes() < refreshes + 2) {
    parts_.table.WantRefresh();
    if (!pool.Pause(kAnnounceRetry)) break;
  }
  return status;
}

}  // namespace cairn
