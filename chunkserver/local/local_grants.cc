#include "chunkserver/local/local_grants.h"

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/service/request_checks.h"
#include "rpc/chunk_token.h"

namespace cairn {
namespace {

v1::OpenChunkResponse AnswerOf(const ChunkBlocks& blocks) {
  v1::OpenChunkResponse answer;
  answer.set_chunk_size(blocks.info.chunk_size);
  answer.mutable_crcs()->Add(blocks.crcs.begin(), blocks.crcs.end());
  answer.set_present(PackBits(blocks.present));
  return answer;
}

}  // namespace

Result<Assignment> LocalGrants::CheckServes(const v1::ChunkAddress& chunk) const {
  const PgId group(chunk.group());
  ASSIGN_OR_RETURN(const Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(group, Epoch(chunk.epoch())));
  if (assignment.role == OwnRole::kReplica) return assignment;
  RETURN_IF_ERROR(CheckIsPrimary(assignment));
  // The row itself is asked too, because the group hears of a new epoch a moment after the table.
  if (!assignment.row->activated || !parts_.groups.Of(*assignment.row).IsServing()) {
    return Fail(ErrorCode::kBusy, "placement group {} is still comparing its replicas", group);
  }
  return assignment;
}

Result<LocalGrants::Moment> LocalGrants::Look(const v1::ChunkAddress& chunk) const {
  const uint64_t group_change = page_.GroupChange(PgId(chunk.group()));
  const std::optional<uint64_t> chunk_change = page_.QuietChange(IdOf(chunk));
  if (!chunk_change) {
    return Fail(ErrorCode::kBusy, "chunk {} is being modified", IdOf(chunk));
  }
  return Moment{*chunk_change, group_change};
}

Result<LocalGrant> LocalGrants::Grant(v1::ChunkAddress chunk, bool knows_layers) {
  RETURN_IF_ERROR(CheckRequest(chunk));
  LocalGrant grant;
  ASSIGN_OR_RETURN(TokenPermit permit, gate_.Admit(chunk, chunk.token(), kTokenRead));
  grant.ticket = std::move(permit.ticket);
  // A client that knows no layers would watch the counts of another chunk.
  const bool is_renamed = permit.access.top.value_or(IdOf(chunk).inode) != IdOf(chunk).inode;
  if (permit.access.is_layered() || (is_renamed && !knows_layers)) {
    return Fail(ErrorCode::kNotSupported, "chunk {} has multiple layers", IdOf(chunk));
  }
  RETURN_IF_ERROR(parts_.eras.AdmitRead(permit.access, chunk.generation()));
  AddressHighestLayer(permit.access, chunk);
  parts_.disk.throttle().NoteClient();
  ASSIGN_OR_RETURN(const Moment before, Look(chunk));
  ASSIGN_OR_RETURN(const Assignment assignment, CheckServes(chunk));
  ASSIGN_OR_RETURN(SharedChunk shared, parts_.disk.store().Share(IdOf(chunk), FileOf(chunk)));
  const GroupRow& row = *assignment.row;
  if (assignment.role == OwnRole::kReplica &&
      !parts_.groups.Of(row).MayShow(row.epoch, shared.blocks.info.version)) {
    return Fail(ErrorCode::kNotPrimary,
                "only the primary of placement group {} can share chunk {} now", row.id,
                IdOf(chunk));
  }
  grant.answer = AnswerOf(shared.blocks);
  if (is_renamed) grant.answer.set_layer(chunk.inode());
  grant.file = std::move(shared.file);
  ASSIGN_OR_RETURN(const Moment after, Look(chunk));
  if (before != after) {
    return Fail(ErrorCode::kBusy, "chunk {} was modified concurrently", IdOf(chunk));
  }
  grant.answer.set_chunk_change(before.chunk_change);
  grant.answer.set_group_change(before.group_change);
  return grant;
}

bool LocalGrants::IsShutOut(SessionId session) const {
  return !parts_.fences.Check(session).ok();
}

}  // namespace cairn
