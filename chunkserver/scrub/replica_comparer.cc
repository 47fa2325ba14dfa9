#include "chunkserver/scrub/replica_comparer.h"

#include <algorithm>
#include <map>
#include <string>

#include "chunkserver/replication/integrity/divergence_path.h"
#include "chunkserver/replication/peers/remote_member.h"
#include "chunkserver/store/content_mark.h"
#include "chunkserver/store/diverged_pieces.h"
#include "common/logging.h"
#include "common/sha256.h"

namespace cairn {
namespace {

bool HaveEqualCrcs(const ChunkCopy& one, const ChunkCopy& other, uint32_t block) {
  return one.Has(block) && other.Matches(block, one.blocks.crcs[block]);
}

}  // namespace

Result<uint64_t> ReplicaComparer::ComparePiece(ChunkId id, BlockRange range,
                                               const BlockCheck& own) {
  if (own.present_blocks == 0 || row_->active_count() < 2) return 0;
  const BlockHashes here = HashesOf(own, range);
  for (const ServerId server : row_->Active(parts_.table.self())) {
    RemoteMember member(parts_.peers, row_, server);
    ASSIGN_OR_RETURN(const BlockHashes there, member.FetchHashes(id, range, /*uncached=*/true));
    if (there != here) return Examine(id, range);
  }
  return 0;
}

Result<uint64_t> ReplicaComparer::CompareDigests() {
  std::map<ChunkId, uint32_t> block_counts;
  for (const ServerId server : row_->Active(parts_.table.self())) {
    RemoteMember member(parts_.peers, row_, server);
    RETURN_IF_ERROR(member.FetchListing(ListScope::kAll));
    RETURN_IF_ERROR(parts_.disk.ForEachChunk(row_->id, ListScope::kAll, [&](const ChunkInfo& own) {
      const auto theirs = member.listing().find(own.id);
      if (theirs != member.listing().end() && DiffersInBlocksOnly(own, theirs->second)) {
        block_counts[own.id] = own.chunk_size / kBlockSize;
      }
      return OkStatus();
    }));
  }
  uint64_t repaired_chunks = 0;
  for (const auto& [id, count] : block_counts) {
    bool was_repaired = false;
    for (uint32_t first = 0; first < count; first += kBlocksPerDivergedPiece) {
      ASSIGN_OR_RETURN(const auto repaired, Examine(id, {first, first + kBlocksPerDivergedPiece}));
      was_repaired = was_repaired || repaired > 0;
    }
    repaired_chunks += was_repaired ? 1 : 0;
  }
  return repaired_chunks;
}

Result<std::vector<ReplicaComparer::Replica>> ReplicaComparer::FetchReplicas(ChunkId id,
                                                                             BlockRange range) {
  std::vector<Replica> replicas;
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own) return replicas;
  replicas.push_back({{.server = parts_.table.self(), .blocks = *own}, {}});
  for (const ServerId server : row_->Active(parts_.table.self())) {
    ASSIGN_OR_RETURN(const auto list, RemoteMember(parts_.peers, row_, server).FetchBlockList(id));
    if (list.absent()) continue;
    ASSIGN_OR_RETURN(ChunkCopy copy, CopyOfListing(server, list));
    if (copy.blocks.info.version == own->info.version) replicas.push_back({std::move(copy), {}});
  }
  for (auto& [copy, hashes] : replicas) {
    ASSIGN_OR_RETURN(hashes, repair_.FetchHashes(*row_, id, copy.server, range));
    hashes.insert(hashes.begin(), range.first, std::string());
    for (uint32_t block = range.first; block < range.end; ++block) {
      if (!copy.Has(block)) hashes[block] = Sha256(std::string_view());
    }
    if (copy.server == parts_.table.self()) continue;
    // A trim or a removal that was sent earlier does not wait for the hold.
    ASSIGN_OR_RETURN(const auto after,
                     RemoteMember(parts_.peers, row_, copy.server).FetchBlockList(id));
    if (!IsEqualCopy(copy.blocks.info, after.summary())) {
      return Fail(ErrorCode::kBusy, "chunk {} has changed on server {}", id, copy.server);
    }
  }
  return replicas;
}

// Each member repairs its own damaged blocks. A trim that only some members have made explains any
// difference, unless the digests show that it has removed no block.
bool ReplicaComparer::Differ(const std::vector<Replica>& replicas, uint32_t block) {
  return std::ranges::any_of(replicas, [&](const Replica& one) {
    return std::ranges::any_of(replicas, [&](const Replica& other) {
      if (one.hashes[block].empty() || other.hashes[block].empty()) return false;
      const ChunkBlocks& first = one.copy.blocks;
      const ChunkBlocks& second = other.copy.blocks;
      const bool is_uncut =
          first.info.digest == second.info.digest && block + 1 < first.crcs.size();
      return one.hashes[block] != other.hashes[block] &&
             (first.info.generation == second.info.generation || is_uncut);
    });
  });
}

// A recovery that adopts or borrows a block changes its CRC and drops the chunk's last request. The
// replicas that still have that request hold what was written. A content mark is no such evidence.
const ReplicaComparer::Replica* ReplicaComparer::FindAuthority(const std::vector<Replica>& replicas,
                                                               uint32_t block) {
  const auto is_as_written = [](const Replica& replica) {
    return replica.copy.blocks.info.last_session != SessionId();
  };
  const auto authority = std::ranges::find_if(replicas, is_as_written);
  if (authority == replicas.end() || authority->hashes[block].empty()) return nullptr;
  const auto contradicts = [&](const Replica& other) {
    if (other.copy.blocks.info.generation != authority->copy.blocks.info.generation) return true;
    return other.hashes[block] != authority->hashes[block] &&
           (is_as_written(other) || HasContentMark(other.copy.blocks.info) ||
            HaveEqualCrcs(other.copy, authority->copy, block));
  };
  return std::ranges::any_of(replicas, contradicts) ? nullptr : &*authority;
}

Result<uint64_t> ReplicaComparer::Examine(ChunkId id, BlockRange range) {
  // A former primary can confirm that replicas are equal, but cannot hold back writes.
  if (row_->primary() != parts_.table.self()) {
    return Fail(ErrorCode::kNotPrimary, "placement group {} has a new primary", row_->id);
  }
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kCompareHoldWait));
  if (!held.ok()) return Fail(ErrorCode::kBusy, "chunk {} is being written", id);
  RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(row_->id, row_->epoch));
  ASSIGN_OR_RETURN(v1::DivergedPiece whole, SaveOrDecide(id, range));
  if (whole.blocks().empty()) return 0;
  // A repair drops the last request, which is the evidence, so it must cover the whole chunk.
  whole.clear_blocks();
  const uint32_t count = whole.chunk_size() / kBlockSize;
  for (uint32_t first = 0; first < count; first += kBlocksPerDivergedPiece) {
    ASSIGN_OR_RETURN(const auto piece, SaveOrDecide(id, {first, first + kBlocksPerDivergedPiece}));
    whole.mutable_blocks()->MergeFrom(piece.blocks());
  }
  if (whole.blocks().empty()) return 0;
  RETURN_IF_ERROR(DivergencePath(parts_).InstallEverywhere(row_, whole));
  return 1;
}

Result<v1::DivergedPiece> ReplicaComparer::SaveOrDecide(ChunkId id, BlockRange range) {
  ASSIGN_OR_RETURN(const std::vector<Replica> replicas, FetchReplicas(id, range));
  if (replicas.size() < 2) return v1::DivergedPiece();
  v1::DivergedPiece undecided =
      MakeDivergedPiece(row_->id, replicas.front().copy.blocks.info, range.first);
  v1::DivergedPiece decided = undecided;
  for (uint32_t number = range.first; number < range.end; ++number) {
    if (!Differ(replicas, number)) continue;
    const Replica* authority = FindAuthority(replicas, number);
    v1::DivergedPiece::Block& block = *(authority != nullptr ? decided : undecided).add_blocks();
    block.set_number(number);
    for (const Replica& replica : replicas) block.add_variants(replica.hashes[number]);
    if (authority == nullptr || !authority->copy.Has(number)) continue;
    block.mutable_data()->resize(kBlockSize);
    RETURN_IF_ERROR(repair_.Fetch(*row_, id, authority->copy.server, number,
                                  std::span(authority->copy.blocks.crcs).subspan(number, 1),
                                  std::as_writable_bytes(std::span(*block.mutable_data()))));
  }
  if (!undecided.blocks().empty()) {
    LOG_ERROR("replicas differ, see 'cairn scrub diverged' chunk={} pg={} first_block={} blocks={}",
              id, row_->id, undecided.blocks(0).number(), undecided.blocks_size());
    const Status saved = DivergencePath(parts_).SaveEverywhere(*row_, undecided);
    if (!saved.ok()) {
      LOG_ERROR("cannot save a diverged version pg={} reason={}", row_->id, saved);
      has_unsaved_ = true;
    }
  }
  return decided;
}

}  // namespace cairn
