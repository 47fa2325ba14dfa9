#include "chunkserver/replication/peers/chunk_sender.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {

Result<BlockDifference> ChunkSender::FindDifference(const ChunkBlocks& own,
                                                    const v1::ListBlocksResponse& theirs) {
  BlockDifference difference = DifferenceOf(own, theirs);
  if (ReplicationBugIs(ReplicationBug::kCrcIsIdentity)) return difference;
  if (!theirs.serves_hashes() && InfoOf(theirs.summary()).version != own.info.version) {
    std::copy(own.present.begin(), own.present.end(), difference.copy.begin());
    return difference;
  }
  for (const BlockRange span : SpansOf(difference.same_crc, kBlocksPerHashRequest)) {
    ASSIGN_OR_RETURN(const BlockHashes there, member_.FetchHashes(own.info.id, span));
    ASSIGN_OR_RETURN(const BlockHashes here, LoadHashes(disk_, own.info.id, span));
    for (uint32_t i = 0; i < span.count(); ++i) {
      const uint32_t block = span.first + i;
      if (difference.same_crc[block] && here[i] != there[i]) difference.copy[block] = true;
    }
  }
  return difference;
}

Result<uint64_t> ChunkSender::SendDifferences(const ChunkBlocks& own,
                                              const v1::ListBlocksResponse& theirs,
                                              const BlockDifference& difference) {
  RETURN_IF_ERROR(KeepIfOverruled(own.info, theirs));
  // The blocks that are to be emptied travel with the first piece. There always is one, because it
  // also carries the version and the stamp.
  std::string absent_blocks = PackBits(difference.absent);
  std::vector<BlockRange> pieces = PiecesOf(difference.copy, kMaxTransferBytes / kBlockSize);
  if (pieces.empty()) pieces.emplace_back();
  ChunkInfo half = HalfCopiedRow(own.info, theirs);
  // Peering skips sealed chunks if the sums of all versions agree. So half a copy on an active
  // member gets a version that no write has, and that is still older than those of the new epoch.
  if (member_.is_active() && half.version.epoch < member_.row()->epoch && mode_ != Mode::kMend) {
    half.version.counter = UINT64_MAX;
  }
  uint64_t sent_bytes = 0;
  for (const BlockRange piece : pieces) {
    const bool is_last = piece.first == pieces.back().first;
    v1::InstallBlocksRequest request = MakeRequest(is_last ? own.info : half, piece);
    request.set_absent_blocks(std::exchange(absent_blocks, {}));
    RETURN_IF_ERROR(SendPiece(std::move(request), piece));
    sent_bytes += uint64_t{piece.count()} * kBlockSize;
  }
  return sent_bytes;
}

Status ChunkSender::KeepIfOverruled(const ChunkInfo& own, const v1::ListBlocksResponse& theirs) {
  if (theirs.absent() || member_.is_active() || WasKept(own.id)) return OkStatus();
  if (!MustAskToKeep(own, InfoOf(theirs.summary()), mode_ == Mode::kReplaceAndKeepAll)) {
    return OkStatus();
  }
  RETURN_IF_ERROR(member_.KeepCopyAside(theirs.summary(), own.chunk_size));
  absl::MutexLock lock(&mu_);
  kept_.insert(own.id);
  return OkStatus();
}

bool ChunkSender::WasKept(ChunkId id) const {
  absl::MutexLock lock(&mu_);
  return kept_.contains(id);
}

v1::InstallBlocksRequest ChunkSender::MakeRequest(const ChunkInfo& row, BlockRange piece) const {
  v1::InstallBlocksRequest request;
  *request.mutable_summary() = SummaryOf(row);
  request.set_chunk_size(row.chunk_size);
  request.set_first_block(piece.first);
  request.set_only_mend(mode_ == Mode::kMend);
  return request;
}

Result<v1::InstallBlocksResponse> ChunkSender::SendPiece(v1::InstallBlocksRequest request,
                                                         BlockRange piece) {
  if (piece.count() == 0) return member_.Install(std::move(request));
  const ChunkId id = InfoOf(request.summary()).id;
  Result<ChunkRead> read = disk_.store().FetchBlocks(id, piece.first, piece.count());
  disk_.StopIfFailed(read);
  RETURN_IF_ERROR(read);
  request.mutable_crcs()->Add(read->crcs.begin(), read->crcs.end());
  return member_.Install(std::move(request), std::move(read->data));
}

}  // namespace cairn
