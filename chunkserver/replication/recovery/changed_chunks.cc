#include "chunkserver/replication/recovery/changed_chunks.h"

#include "chunkserver/replication/core/copy_cost.h"
#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

template <typename Chunks>
std::vector<ChunkId> IdsIn(const Chunks& chunks) {
  std::vector<ChunkId> ids;
  ids.reserve(chunks.size());
  for (const auto& chunk : chunks) ids.push_back(chunk.first);
  return ids;
}

}  // namespace

Result<std::optional<std::vector<ChunkId>>> FindChangedChunks(const ReplicationParts& parts,
                                                              RemoteMember& member) {
  if (parts.table.cluster_version() < kSharedBackfillClusterVersion) return std::nullopt;
  // The backfill has not heard of the writes that are older than itself, so the store must have.
  PlacementGroup& group = parts.groups.Of(*member.row());
  if (!group.AwaitOrderedWrites(Deadline::After(kHoldWait))) return std::nullopt;
  RETURN_IF_ERROR(member.FetchListing(ListScope::kUnsealed));
  const Result<GroupChanges> own =
      parts.disk.store().ListChanges(group.id(), IdsIn(member.listing()));
  if (!own.has_value() && own.error().code() == ErrorCode::kNotSupported) return std::nullopt;
  RETURN_IF_ERROR(own);
  const Result<std::optional<uint64_t>> named = member.FetchNamed(IdsIn(own->chunks));
  // The sum takes long on a member with many unsealed chunks. The whole listing comes in pages.
  if (!named.has_value() && named.error().code() == ErrorCode::kDeadlineExceeded) {
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(const std::optional<uint64_t> their_sum, named);
  if (!their_sum.has_value()) return std::nullopt;
  uint64_t own_others = own->content_sum;
  uint64_t their_others = *their_sum;
  std::vector<ChunkId> changed;
  for (const auto& [id, info] : own->chunks) {
    const auto theirs = member.listing().find(id);
    const bool is_there = theirs != member.listing().end();
    if (info.has_value()) own_others -= ContentHashOf(*info);
    if (is_there) their_others -= ContentHashOf(InfoOf(theirs->second));
    if (info.has_value() || is_there) changed.push_back(id);
  }
  if (own_others != their_others && !ReplicationBugIs(ReplicationBug::kOthersTakenForEqual)) {
    return std::nullopt;
  }
  return changed;
}

}  // namespace cairn
