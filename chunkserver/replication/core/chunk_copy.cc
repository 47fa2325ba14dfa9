#include "chunkserver/replication/core/chunk_copy.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/store/content_mark.h"

namespace cairn {

size_t ChunkCopy::suspect_count() const {
  return static_cast<size_t>(std::count(blocks.suspect.begin(), blocks.suspect.end(), true));
}

Result<ChunkCopy> CopyOfListing(ServerId server, const v1::ListBlocksResponse& listing) {
  const auto count = static_cast<size_t>(listing.crcs_size());
  if (count > kMaxChunkSize / kBlockSize) {
    return Fail(ErrorCode::kUnavailable, "server {} listed too many blocks ({})", server, count);
  }
  ChunkCopy copy;
  copy.server = server;
  copy.blocks.info = InfoOf(listing.summary());
  copy.blocks.crcs = ToVector(listing.crcs());
  copy.blocks.present = UnpackBits(listing.present(), count);
  copy.blocks.suspect = UnpackBits(listing.suspect(), count);
  copy.may_have_crashed = HasContentMark(copy.blocks.info) || !listing.serves_hashes();
  return copy;
}

void RankCopies(std::vector<ChunkCopy>& copies, ServerId self) {
  using Rank = std::tuple<int, uint64_t, ChunkVersion, int, size_t, bool>;
  std::map<ServerId, Rank> ranks;
  for (const ChunkCopy& copy : copies) {
    const ChunkInfo& info = copy.blocks.info;
    int covered = 0;
    int twins = 0;
    for (const ChunkCopy& other : copies) {
      covered += Covers(info, other.blocks.info) ? 1 : 0;
      twins += AreTwins(info, other.blocks.info) ? 1 : 0;
    }
    ranks[copy.server] = Rank(covered, info.generation, info.version, twins,
                              SIZE_MAX - copy.suspect_count(), copy.server == self);
  }
  std::stable_sort(copies.begin(), copies.end(), [&](const ChunkCopy& a, const ChunkCopy& b) {
    return ranks.at(a.server) > ranks.at(b.server);
  });
}

bool IsVouchedFor(const ChunkCopy& copy, const std::vector<ChunkCopy>& copies) {
  return std::any_of(copies.begin(), copies.end(), [&](const ChunkCopy& other) {
    return other.server != copy.server && (copy.complete || other.complete) &&
           Covers(copy.blocks.info, other.blocks.info);
  });
}

// A chunk that is not listed may wait for its mount's commit. If it does, every sound member has
// it (rule C10), and its file has not been cut since.
bool BelongsToFile(const v1::ChunkUse& use, const ChunkVotes& votes) {
  if (!use.file_exists()) return false;
  if (use.listed() || votes.having > votes.lacking) return true;
  return votes.having == votes.lacking && votes.stamp >= use.generation();
}

}  // namespace cairn
