#include "chunkserver/replication/core/chunk_difference.h"

#include <algorithm>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/store/content_mark.h"

namespace cairn {

bool IsEqualCopy(const ChunkInfo& own, const v1::ChunkSummary& theirs) {
  return !theirs.suspect() && HaveSameHistory(own, InfoOf(theirs));
}

bool IsListedEqual(const ChunkListing& listing, const ChunkInfo& own) {
  const auto found = listing.find(own.id);
  return found != listing.end() && IsEqualCopy(own, found->second);
}

bool DiffersInBlocksOnly(const ChunkInfo& own, const v1::ChunkSummary& theirs) {
  const ChunkInfo other = InfoOf(theirs);
  return !theirs.suspect() && own.version == other.version && own.generation == other.generation &&
         own.digest != other.digest;
}

BlockDifference DifferenceOf(const ChunkBlocks& own, const v1::ListBlocksResponse& theirs) {
  const auto their_count = static_cast<size_t>(theirs.crcs_size());
  const std::vector<bool> present = UnpackBits(theirs.present(), their_count);
  const std::vector<bool> suspect = UnpackBits(theirs.suspect(), their_count);
  const size_t total = std::max(own.crcs.size(), their_count);
  BlockDifference difference{std::vector<bool>(total), std::vector<bool>(total),
                             std::vector<bool>(total)};
  for (size_t block = 0; block < total; ++block) {
    const bool here = block < own.crcs.size() && own.present[block];
    const bool there = block < their_count && present[block];
    const bool same =
        here && there && !suspect[block] && theirs.crcs(static_cast<int>(block)) == own.crcs[block];
    difference.copy[block] = here && !same;
    difference.same_crc[block] = same;
    difference.absent[block] = !here && there;
  }
  return difference;
}

std::vector<BlockRange> PiecesOf(const std::vector<bool>& marked, uint32_t longest) {
  std::vector<BlockRange> pieces;
  for (uint32_t first = 0; first < marked.size();) {
    uint32_t end = first;
    while (end < marked.size() && marked[end] && end - first < longest) ++end;
    if (end > first) pieces.push_back({first, end});
    first = std::max(first + 1, end);
  }
  return pieces;
}

std::vector<BlockRange> SpansOf(const std::vector<bool>& marked, uint32_t longest) {
  std::vector<BlockRange> spans;
  for (uint32_t block = 0; block < marked.size(); ++block) {
    if (!marked[block]) continue;
    if (spans.empty() || block - spans.back().first >= longest) spans.push_back({block, block});
    spans.back().end = block + 1;
  }
  return spans;
}

ChunkInfo HalfCopiedRow(ChunkInfo own, const v1::ListBlocksResponse& theirs) {
  const ChunkInfo other = InfoOf(theirs.summary());
  own.version = theirs.absent() ? ChunkVersion{} : std::min(own.version, other.version);
  if (!theirs.absent()) own.generation = std::min(own.generation, other.generation);
  SetContentMark(own, fmt::format("between {} and {}", other.last_sequence, own.last_sequence));
  return own;
}

// A member sees by itself that it is ahead. It cannot see the other cases, because the pieces of an
// ordinary backfill also carry its own version.
bool MustAskToKeep(const ChunkInfo& own, const ChunkInfo& theirs, bool was_unheard) {
  if (IsHalfCopy(theirs) || theirs.version > own.version) return false;
  // The member itself notices when other bytes arrive under the same CRC.
  if (theirs.digest == own.digest && theirs.version == own.version) return false;
  return was_unheard || Covers(theirs, own);
}

}  // namespace cairn
