#include "chunkserver/replication/core/disputes.h"

#include <algorithm>

#include "chunkserver/replication/core/wire.h"

namespace cairn {

// A server that has been active all along has every acknowledged write, so only a member that is
// ahead of it matters.
bool Disputes::IsDisputed(const ChunkInfo& own, bool own_is_suspect) const {
  if (IsHalfCopy(own)) return restarted_ || !testimonies_.empty();
  return std::ranges::any_of(testimonies_, [&](const Testimony& testimony) {
    const auto found = testimony.listing->find(own.id);
    if (found == testimony.listing->end()) return restarted_;
    const ChunkInfo theirs = InfoOf(found->second);
    return restarted_ ? own_is_suspect || !AreTwins(own, theirs) : !Covers(own, theirs);
  });
}

bool Disputes::IsOnlyLacking(const ChunkInfo& own) const {
  if (IsHalfCopy(own)) return false;
  return std::ranges::all_of(testimonies_, [&](const Testimony& testimony) {
    const auto found = testimony.listing->find(own.id);
    if (found == testimony.listing->end()) return true;
    return !found->second.suspect() && AreTwins(own, InfoOf(found->second));
  });
}

const ChunkCopy* Disputes::OwnOf(const std::vector<ChunkCopy>& copies) const {
  const auto own = std::ranges::find(copies, self_, &ChunkCopy::server);
  return own == copies.end() ? nullptr : &*own;
}

// A member that has lost its page cache may lack a chunk that was acknowledged, so its lack is no
// vote.
ChunkVotes Disputes::VotesOf(const std::vector<ChunkCopy>& copies) const {
  size_t lacking = OwnOf(copies) == nullptr ? 1 : 0;
  for (const Testimony& testimony : testimonies_) {
    const bool has_it = std::ranges::count(copies, testimony.server, &ChunkCopy::server) > 0;
    if (testimony.complete && !has_it) ++lacking;
  }
  return {
      .having = copies.size(), .lacking = lacking, .stamp = copies.front().blocks.info.generation};
}

bool Disputes::IsOwnStateSafe(const std::vector<ChunkCopy>& copies) const {
  if (!restarted_) return true;
  const ChunkCopy* own = OwnOf(copies);
  if (own == nullptr) return VotesOf(copies).lacking > 1;
  return own == &copies.front() || IsVouchedFor(*own, copies);
}

}  // namespace cairn
