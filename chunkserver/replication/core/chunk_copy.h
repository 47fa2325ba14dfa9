// The copies that several members have of one chunk: which is the newest, and which can be believed
// if any one disk may have gone back in time (decision 0026). Everything here is pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/cluster.pb.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

struct ChunkCopy {
  ServerId server;
  ChunkBlocks blocks;
  // The member has lost no page cache that the group counts on. Unless its disk is damaged, it has
  // everything that the group has promised.
  bool complete = true;
  // The chunk may have been unsealed at a crash, so a block may be older than the version says.
  bool may_have_crashed = false;

  bool Has(uint32_t block) const { return block < blocks.present.size() && blocks.present[block]; }
  bool IsSuspect(uint32_t block) const { return Has(block) && blocks.suspect[block]; }
  // The block is there with this CRC, and is not suspect.
  bool Matches(uint32_t block, uint32_t crc) const {
    return Has(block) && !blocks.suspect[block] && blocks.crcs[block] == crc;
  }
  size_t suspect_count() const;
};

// kUnavailable: the member lists more blocks than a chunk has. REQUIRES: the chunk is not absent.
Result<ChunkCopy> CopyOfListing(ServerId server, const v1::ListBlocksResponse& listing);

// Returns whether `newer` has seen every write and every cut that `older` has.
inline bool Covers(const ChunkInfo& newer, const ChunkInfo& older) {
  return newer.version >= older.version && newer.generation >= older.generation;
}

// Returns whether both have the same version, stamp and CRCs.
inline bool AreTwins(const ChunkInfo& one, const ChunkInfo& other) {
  return Covers(one, other) && Covers(other, one) && one.digest == other.digest;
}

// Returns whether they also have the same last request or content mark. Only this implies equal
// bytes (rules C6 and C15).
inline bool HaveSameHistory(const ChunkInfo& one, const ChunkInfo& other) {
  return AreTwins(one, other) && one.last_session == other.last_session &&
         one.last_sequence == other.last_sequence;
}

// Returns whether both have applied the same last write, and yet have different CRCs. Nothing shows
// which of them is right (rule C15).
inline bool HaveDiverged(const ChunkInfo& one, const ChunkInfo& other) {
  return Covers(one, other) && Covers(other, one) && one.digest != other.digest &&
         one.last_session != SessionId() && one.last_session == other.last_session &&
         one.last_sequence == other.last_sequence;
}

// Puts the newest copy first, which is the one that covers the most others. Among equals, a copy
// that another member confirms goes first, then one with fewer suspect blocks, then that of `self`.
void RankCopies(std::vector<ChunkCopy>& copies, ServerId self);

// Returns whether `copy`, which is one of `copies`, has every promised write. That is so if it
// covers another copy, because only one of the two is damaged and a sound one has them all.
bool IsVouchedFor(const ChunkCopy& copy, const std::vector<ChunkCopy>& copies);

// Decides whether a chunk belongs to its file although some members lack it. Either they have lost
// it, or those that have it have gone back to a time before its removal.
struct ChunkVotes {
  size_t having = 0;
  size_t lacking = 0;
  uint64_t stamp = 0;  // of the newest copy
};
bool BelongsToFile(const v1::ChunkUse& use, const ChunkVotes& votes);

}  // namespace cairn
