#include "chunkserver/replication/layers/stored_layer.h"

#include <algorithm>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/chunk_digest.h"
#include "chunkserver/replication/core/chunk_manifest.h"
#include "chunkserver/replication/core/trimmed_write.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/store/sparse_chunks.h"

namespace cairn {
namespace {

using LayerAction = v1::ReadLayerRequest;

constexpr uint32_t kBlocksPerLayerRead = kMaxTransferBytes / kBlockSize;

// Succeeds if this disk has all that its group has.
Status CheckHasWholeGroup(const ReplicationParts& parts, PgId group, bool may_be_replica) {
  RETURN_IF_ERROR(parts.table.CheckLease());
  const Assignment assignment = parts.table.Current(group);
  const bool is_replica = may_be_replica && assignment.role == OwnRole::kReplica;
  if (!is_replica) RETURN_IF_ERROR(CheckIsPrimary(assignment));
  if (assignment.row->IsRebuilding()) {
    return Status::Error(ErrorCode::kChunkMissing, "placement group {} is being rebuilt", group);
  }
  if (assignment.row->activated && (is_replica || parts.groups.Of(*assignment.row).IsServing())) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kBusy, "placement group {} is not serving yet", group);
}

Result<LayerReply> ListParts(ChunkStore& store, const v1::ChunkAddress& after) {
  const auto from = after.inode() == 0 ? std::nullopt : std::optional(IdOf(after));
  ASSIGN_OR_RETURN(const auto infos, store.List(PgId(after.group()), from, kPartsPerListing));
  LayerReply reply;
  for (const ChunkInfo& info : infos) {
    v1::StoredChunk& chunk = *reply.response.add_chunks();
    chunk.set_inode(info.id.inode.value);
    chunk.set_index(info.id.index);
    chunk.set_bytes(uint64_t{info.present_blocks} * kBlockSize);
  }
  return reply;
}

// Other data can have the CRC of zeros, so such blocks are read (rule C15). An unreadable one
// counts as data.
Result<std::vector<bool>> FindZeroBlocks(ChunkStore& store, const ChunkBlocks& blocks) {
  std::vector<bool> zeros(blocks.present.size());
  for (size_t block = 0; block < zeros.size(); ++block) {
    zeros[block] = blocks.present[block] && blocks.crcs[block] == CrcOfZeroBlock();
  }
  for (const BlockRange run : PiecesOf(zeros, kBlocksPerLayerRead)) {
    if (store.IsHole(blocks.info.id, run.first, run.count())) continue;
    const Result<ChunkRead> read = store.FetchBlocks(blocks.info.id, run.first, run.count());
    if (!read && read.error().code() != ErrorCode::kCorruption) return Fail(read.error());
    for (uint32_t i = 0; i < run.count(); ++i) {
      zeros[run.first + i] =
          read && IsAllZeros(read->data.bytes().subspan(size_t{i} * kBlockSize, kBlockSize));
    }
  }
  return zeros;
}

Status NoSuchStoredChunk(ChunkId id) {
  return Status::Error(ErrorCode::kBusy, "chunk {} has just been removed", id);
}

Result<LayerReply> DescribeStored(ChunkStore& store, ChunkId id, bool with_crcs) {
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> blocks, store.Blocks(id));
  if (!blocks) return Fail(NoSuchStoredChunk(id));
  ASSIGN_OR_RETURN(const std::vector<bool> zeros, FindZeroBlocks(store, *blocks));
  LayerReply reply;
  reply.response.set_present(PackBits(blocks->present));
  reply.response.set_zeros(PackBits(zeros));
  reply.response.set_stamp(blocks->info.generation);
  reply.response.set_chunk_size(blocks->info.chunk_size);
  if (with_crcs) reply.response.mutable_crcs()->Add(blocks->crcs.begin(), blocks->crcs.end());
  return reply;
}

Result<LayerReply> ReadStoredBlocks(ChunkStore& store, ChunkId id, const FileState& file,
                                    BlockRange blocks) {
  ASSIGN_OR_RETURN(ChunkRead read,
                   store.Read(id, file, blocks.first * kBlockSize, blocks.count() * kBlockSize));
  if (read.absent) return Fail(NoSuchStoredChunk(id));
  LayerReply reply{{}, std::move(read.data)};
  reply.response.mutable_crcs()->Add(read.crcs.begin(), read.crcs.end());
  return reply;
}

Result<BlockRange> FindManifestBlocks(const ReplicationParts& parts, const GroupRow& row,
                                      ChunkId id, const ChunkPresence& presence) {
  const std::optional<GroupSet> set = parts.table.SetOf(row);
  if (!set) return Fail(ErrorCode::kBusy, "pool {} is not yet known to this server", row.pool);
  const uint32_t first = set->code.CountRows(presence.chunk_size);
  BlockRange blocks{first, first};
  while (presence.Has(blocks.end) && blocks.count() < kBlocksPerLayerRead) ++blocks.end;
  if (blocks.count() > 0) return blocks;
  return Fail(ErrorCode::kCorruption, "part {} has no manifest", id);
}

// Covers what a reader of this generation sees, so a cut that only some replicas have made is no
// difference.
Result<LayerReply> DigestShownBlocks(ChunkStore& store, const v1::ReadLayerRequest& request,
                                     const ChunkPresence& presence) {
  const ChunkId id = IdOf(request.chunk());
  const FileState file = FileOf(request.chunk());
  const uint64_t end = std::min<uint64_t>(EndAfterTrim(file, id, presence.stamp), file.chunk_size);
  std::vector<bool> shown(BlocksOf(0, end).end);
  for (uint32_t block = 0; block < shown.size(); ++block) shown[block] = presence.Has(block);
  ChunkDigest digest(request.digest_key());
  for (const BlockRange run : PiecesOf(shown, kBlocksPerLayerRead)) {
    ASSIGN_OR_RETURN(const LayerReply read, ReadStoredBlocks(store, id, file, run));
    digest.Add(run.first, read.payload.bytes());
  }
  LayerReply reply;
  ASSIGN_OR_RETURN(*reply.response.mutable_digest(), digest.Finish());
  return reply;
}

Result<LayerReply> ReadExisting(const ReplicationParts& parts, const GroupRow& row,
                                const v1::ReadLayerRequest& request,
                                const ChunkPresence& presence) {
  ChunkStore& store = parts.disk.store();
  const ChunkId id = IdOf(request.chunk());
  if (request.action() == LayerAction::DESCRIBE) return DescribeStored(store, id, row.holds_parts);
  if (request.action() == LayerAction::DIGEST) return DigestShownBlocks(store, request, presence);
  BlockRange blocks{request.first_block(), request.first_block() + request.block_count()};
  if (!row.holds_parts) return ReadStoredBlocks(store, id, FileOf(request.chunk()), blocks);
  if (request.action() == LayerAction::MANIFEST) {
    ASSIGN_OR_RETURN(blocks, FindManifestBlocks(parts, row, id, presence));
  }
  return ReadStoredBlocks(store, id, {presence.chunk_size, presence.stamp, {}}, blocks);
}

Result<LayerReply> ReadInGroup(const ReplicationParts& parts, const Assignment& assignment,
                               const v1::ReadLayerRequest& request) {
  const GroupRow& row = *assignment.row;
  ChunkStore& store = parts.disk.store();
  if (request.action() == LayerAction::LIST) {
    RETURN_IF_ERROR(CheckIsPrimary(assignment));
    return ListParts(store, request.chunk());
  }
  const bool may_be_replica = row.holds_parts || request.action() == LayerAction::DIGEST;
  const Status is_whole = CheckHasWholeGroup(parts, row.id, may_be_replica);
  const ChunkId id = IdOf(request.chunk());
  ASSIGN_OR_RETURN(const ChunkPresencePtr presence, store.LoadPresence(id));
  const bool reads_part = row.holds_parts && request.action() != LayerAction::DESCRIBE;
  if (reads_part && presence->exists) return ReadExisting(parts, row, request, *presence);
  RETURN_IF_ERROR(is_whole);

  LayerReply reply;
  if (presence->exists) {
    ASSIGN_OR_RETURN(reply, ReadExisting(parts, row, request, *presence));
  } else if (presence->is_confirmed || may_be_replica) {
    reply.response.set_absent(true);
  } else {
    return Fail(ErrorCode::kWouldBlock, "another replica may have chunk {}", id);
  }
  RETURN_IF_ERROR(CheckHasWholeGroup(parts, row.id, may_be_replica));  // Rule C1.
  return reply;
}

}  // namespace

Result<LayerReply> ReadStoredLayer(const ReplicationParts& parts,
                                   const v1::ReadLayerRequest& request) {
  const PgId group(request.chunk().group());
  const Assignment assignment = parts.table.Current(group);
  if (assignment.row == nullptr) {
    parts.table.WantRefresh();
    return Fail(ErrorCode::kStaleEpoch, "placement group {} is not known to this server", group);
  }
  Result<LayerReply> reply = ReadInGroup(parts, assignment, request);
  parts.disk.StopIfFailed(reply);
  if (reply || reply.error().code() != ErrorCode::kDiskFailed) return reply;
  return Fail(Status(ErrorCode::kUnavailable, reply.error().message()));
}

Result<std::string> DigestFromDevice(ChunkStore& store, ChunkId id, std::string_view key) {
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> blocks, store.Blocks(id));
  if (!blocks) return Fail(ErrorCode::kChunkMissing, "chunk {} was not stored", id);
  ChunkDigest digest(key);
  for (const BlockRange run : PiecesOf(blocks->present, kBlocksPerLayerRead)) {
    ASSIGN_OR_RETURN(const BlockCheck check, store.Check(id, run.first, run.count()));
    if (!check.bad_blocks.empty() || check.bytes.size() != size_t{run.count()} * kBlockSize) {
      return Fail(ErrorCode::kCorruption, "chunk {} does not read back as it was written", id);
    }
    digest.Add(run.first, check.bytes);
  }
  return digest.Finish();
}

}  // namespace cairn
