#include "chunkserver/replication/recovery/recovery_handlers.h"

#include <algorithm>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/trimmed_write.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

constexpr size_t kListLimit = 10000;

}  // namespace

Status RecoveryHandlers::CheckMember(PgId group, Epoch epoch, const PeerIdentity& peer) const {
  ASSIGN_OR_RETURN(const Assignment assignment, parts_.table.CheckLeaseAndEpoch(group, epoch));
  return CheckSentByMember(*assignment.row, parts_.table.self(), ServerId(peer.hello.server()));
}

void RecoveryHandlers::ListChunks(const ListChunksCall& call) {
  parts_.workers.disk.Submit(call.deadline(), [this, call] {
    const v1::ListChunksRequest& request = call.request();
    const PgId group(request.group());
    const Status allowed = CheckMember(group, Epoch(request.epoch()), call.peer());
    if (!allowed.ok()) return call.Fail(allowed);
    std::optional<ChunkId> after;
    if (request.after_inode() != 0) {
      after = ChunkId{InodeId(request.after_inode()), request.after_index()};
    }
    const size_t limit = std::min<size_t>(std::max<uint32_t>(request.limit(), 1), kListLimit);
    const Result<std::vector<ChunkInfo>> infos =
        request.unsealed_only() ? parts_.disk.store().ListUnsealed(group, after, limit)
                                : parts_.disk.store().List(group, after, limit);
    if (!infos.has_value()) return call.Fail(infos.error());
    const std::vector<ChunkId> suspects = parts_.disk.store().Suspects(group);
    v1::ListChunksResponse response;
    for (const ChunkInfo& info : *infos) {
      v1::ChunkSummary& summary = *response.add_chunks();
      summary = SummaryOf(info);
      summary.set_suspect(std::find(suspects.begin(), suspects.end(), info.id) != suspects.end());
    }
    response.set_end(infos->size() < limit);
    response.set_sum(parts_.disk.store().Usage(group).sum);
    call.Reply(response);
  });
}

void RecoveryHandlers::ListBlocks(const ListBlocksCall& call) {
  const ChunkId id{InodeId(call.request().inode()), call.request().index()};
  const Arrival arrival = parts_.groups.NoteArrival(PgId(call.request().group()), id);
  parts_.workers.disk.Submit(call.deadline(), [this, call, id, arrival] {
    const v1::ListBlocksRequest& request = call.request();
    Status allowed = CheckMember(PgId(request.group()), Epoch(request.epoch()), call.peer());
    if (allowed.ok()) allowed = WaitForEarlier(arrival, call.deadline());
    if (!allowed.ok()) return call.Fail(allowed);
    const Result<std::optional<ChunkBlocks>> blocks = parts_.disk.store().Blocks(id);
    if (!blocks.has_value()) return call.Fail(blocks.error());
    v1::ListBlocksResponse response;
    response.set_absent(!blocks->has_value());
    if (blocks->has_value()) {
      const ChunkBlocks& found = **blocks;
      *response.mutable_summary() = SummaryOf(found.info);
      response.mutable_crcs()->Add(found.crcs.begin(), found.crcs.end());
      response.set_present(PackBits(found.present));
      response.set_suspect(PackBits(found.suspect));
    }
    call.Reply(response);
  });
}

void RecoveryHandlers::FetchBlocks(const FetchBlocksCall& call) {
  parts_.workers.disk.Submit(call.deadline(), [this, call] {
    const v1::FetchBlocksRequest& request = call.request();
    const Status allowed = CheckMember(PgId(request.group()), Epoch(request.epoch()), call.peer());
    if (!allowed.ok()) return call.Fail(allowed);
    Result<ChunkRead> read = FetchFromStore(parts_.disk.store(), request);
    if (!read.has_value()) return call.Fail(read.error());
    v1::FetchBlocksResponse response;
    response.mutable_crcs()->Add(read->crcs.begin(), read->crcs.end());
    call.Reply(response, std::move(read->data));
  });
}

void RecoveryHandlers::InstallBlocks(const InstallBlocksCall& call) {
  const Arrival arrival =
      parts_.groups.NoteArrival(PgId(call.request().group()), InfoOf(call.request().summary()).id);
  parts_.workers.installs.Submit(call.deadline(), [this, call, arrival] {
    Status installed = WaitForEarlier(arrival, call.deadline());
    if (installed.ok()) installed = Install(call);
    parts_.disk.StopIfFailed(installed);
    installed.ok() ? call.Reply({}) : call.Fail(installed);
  });
}

Status RecoveryHandlers::Install(const InstallBlocksCall& call) {
  const v1::InstallBlocksRequest& request = call.request();
  BlockInstall install;
  install.info = InfoOf(request.summary());
  install.group = PgId(request.group());
  const HeldChunk held(parts_.disk.GateOf(install.info.id), Deadline::After(kHoldWait));
  if (!held.ok()) {
    return Status::Error(ErrorCode::kBusy, "chunk {} is being written", install.info.id);
  }
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(install.group, Epoch(request.epoch())));
  const Assignment& assignment = operation.assignment;
  RETURN_IF_ERROR(CheckTakesChanges(operation, ServerId(call.peer().hello.server())));
  if (assignment.role == OwnRole::kPrimary) return NoBackfillBegun(install.group);
  if (request.only_mend()) RETURN_IF_ERROR(CheckUnchanged(install.info));
  if (assignment.role != OwnRole::kSyncing && !request.only_mend()) {
    RETURN_IF_ERROR(CheckNotOvertaken(call, *assignment.row, held.gate()));
  }
  held.gate().NoteReplaced();
  if (request.remove()) return parts_.disk.store().DropAside(install.info.id);
  install.chunk_size = request.chunk_size();
  install.ordered = assignment.role != OwnRole::kSyncing;
  if (install.ordered && IsHalfCopy(install.info)) {
    return FetchIfMissing(*assignment.row, install.info.id);
  }
  if (request.only_mend() || !install.ordered) RETURN_IF_ERROR(KeepIfOverruled(request));
  install.first_block = request.first_block();
  install.data = call.payload().bytes();
  const std::vector<uint32_t> crcs = ToVector(request.crcs());
  install.crcs = crcs;
  const std::vector<bool> absent = UnpackBits(request.absent_blocks(), kMaxChunkSize / kBlockSize);
  for (uint32_t block = 0; block < absent.size(); ++block) {
    if (absent[block]) install.absent_blocks.push_back(block);
  }
  return parts_.disk.store().InstallBlocks(install);
}

// The primary may be the one that has lost something (decision 0026). Each piece of a copy lowers
// the row here to the primary's, so only the first piece of a backfill finds this copy ahead.
Status RecoveryHandlers::KeepIfOverruled(const v1::InstallBlocksRequest& request) {
  const ChunkInfo coming = InfoOf(request.summary());
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(coming.id));
  if (!here.has_value() || (!request.only_mend() && coming.version >= here->version)) {
    return OkStatus();
  }
  return parts_.disk.store().CopyAside(coming.id);
}

// Should a copy break off, an active member may lead next, and the blocks that it has not got yet
// would pass for holes (rule C10). So it fetches the chunk whole and ignores the pieces.
Status RecoveryHandlers::FetchIfMissing(const GroupRow& group, ChunkId id) {
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(id));
  if (here.has_value() && !IsHalfCopy(*here)) return OkStatus();
  if (here.has_value()) RETURN_IF_ERROR(parts_.disk.store().Drop(id));
  return repair_.CopyMissing(group, id, *group.primary());
}

// A removal or a trim that came here first must not be undone (rule C9).
Status RecoveryHandlers::CheckUnchanged(const ChunkInfo& expected) {
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(expected.id));
  if (here.has_value() && here->version == expected.version &&
      here->generation == expected.generation) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kBusy, "chunk {} has changed here", expected.id);
}

// The primary may have given up waiting for this piece, and have let clients change the chunk
// since.
Status RecoveryHandlers::CheckNotOvertaken(const InstallBlocksCall& call, const GroupRow& group,
                                           const ChunkGate& gate) {
  const ChunkInfo coming = InfoOf(call.request().summary());
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(coming.id));
  const bool was_written =
      here.has_value() && here->version.epoch == group.epoch && here->version > coming.version;
  const uint64_t end = uint64_t{call.request().first_block()} * kBlockSize + call.payload().size();
  const bool was_trimmed = group.activated && gate.trim.has_value() &&
                           end > EndAfterTrim(*gate.trim, coming.id, coming.generation);
  if (!was_written && !was_trimmed) return OkStatus();
  return Status::Error(ErrorCode::kBusy, "chunk {} has changed here", coming.id);
}

void RecoveryHandlers::BeginCatchUp(const BeginCatchUpCall& call) {
  // The calls of an abandoned backfill must have ended before the next one begins.
  const bool begins = !call.request().only_hear() && !call.request().finish();
  const Arrival arrival =
      begins ? parts_.groups.NoteArrival(PgId(call.request().group()), std::nullopt) : nullptr;
  parts_.workers.installs.Submit(call.deadline(), [this, call, arrival] {
    if (const Status waited = WaitForEarlier(arrival, call.deadline()); !waited.ok()) {
      return call.Fail(waited);
    }
    const Result<v1::BeginCatchUpResponse> response = BeginOrFinish(call);
    response.has_value() ? call.Reply(*response) : call.Fail(response.error());
  });
}

// A member that knows the epoch refuses calls of older ones, and the barrier waits for those that
// it has let in. A leaving member is asked for no more than that.
Result<v1::BeginCatchUpResponse> RecoveryHandlers::BeginOrFinish(const BeginCatchUpCall& call) {
  const v1::BeginCatchUpRequest& request = call.request();
  const Epoch epoch(request.epoch());
  ASSIGN_OR_RETURN(const Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(PgId(request.group()), epoch));
  PlacementGroup& group = parts_.groups.Of(*assignment.row);
  const bool takes_part = !request.only_hear();
  if (takes_part) {
    RETURN_IF_ERROR(CheckSentByPrimary(assignment, ServerId(call.peer().hello.server())));
  }
  if (takes_part && request.finish()) {
    if (!group.AcceptsBackfill(epoch)) return Fail(NoBackfillBegun(group.id()));
    const Status synced = parts_.disk.store().SyncAll();
    parts_.disk.StopIfFailed(synced);
    RETURN_IF_ERROR(synced);
  } else if (!group.barrier().WaitForOlder(epoch)) {
    return Fail(ErrorCode::kBusy, "writes of an older epoch of group {} are under way", group.id());
  } else if (takes_part) {
    group.AcceptBackfill(epoch);
  }
  v1::BeginCatchUpResponse response;
  response.set_incarnation(parts_.table.incarnation().value);
  if (takes_part) response.set_boot_id(parts_.table.boot_id());
  return response;
}

}  // namespace cairn
