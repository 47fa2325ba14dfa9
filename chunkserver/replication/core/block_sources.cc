#include "chunkserver/replication/core/block_sources.h"

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

bool HasSoundBlock(const v1::ListBlocksResponse& blocks, uint32_t block) {
  const auto count = static_cast<size_t>(blocks.crcs_size());
  if (blocks.absent() || block >= count) return false;
  return UnpackBits(blocks.present(), count)[block] && !UnpackBits(blocks.suspect(), count)[block];
}

bool HasSameCrc(const ChunkBlocks& own, uint32_t block, const BlockSource& source) {
  return source.blocks.crcs(static_cast<int>(block)) == own.crcs[block];
}

}  // namespace

bool MayReplaceDamaged(const GroupRow& row, const ChunkBlocks& own, uint32_t block,
                       const BlockSource& source) {
  if (!HasSoundBlock(source.blocks, block)) return false;
  if (HasSameCrc(own, block, source)) return true;
  const ChunkInfo theirs = InfoOf(source.blocks.summary());
  // The primary may be ahead. What it has ordered since comes here too, and over these bytes.
  const bool ordered = source.server == row.primary() && theirs.version > own.info.version &&
                       theirs.generation >= own.info.generation;
  // Cuts do not change versions, so a copy with another stamp may hold bytes from behind one.
  const bool same = row.IsActive(source.server) && theirs.version == own.info.version &&
                    theirs.generation == own.info.generation;
  return ordered || same;
}

// A member that was left behind long ago also matches its own CRC. Only the CRC that this server
// wrote last, or a version that is not behind, shows that nothing acknowledged is undone. A version
// counts only at an active member, because a backfill may have broken off over older blocks.
bool MayReplaceSuspect(const GroupRow& row, const ChunkBlocks& own, uint32_t block,
                       const BlockSource& source) {
  if (!HasSoundBlock(source.blocks, block)) return false;
  return HasSameCrc(own, block, source) ||
         (row.IsActive(source.server) && Covers(InfoOf(source.blocks.summary()), own.info));
}

}  // namespace cairn
