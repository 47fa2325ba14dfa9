// Decides which stored copies a restored cluster goes on with. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

// The copies of one chunk by disk, with their summaries.
using ChunkCopies = std::map<ServerId, v1::StoredChunk>;

struct ChunkVerdict {
  enum class Kind {
    kIntact,      // It holds what it held when the backup was taken.
    kChanged,     // It was written since.
    kUnverified,  // Nothing proves that the best copy is complete and was current.
    kTruncated,   // The file was cut since, so the chunk would show zeros or unrelated bytes.
    kStray,       // The file had a hole or its end there.
  };
  Kind kind = Kind::kStray;
  std::set<ServerId> keepers;  // Their copies are equal and stay; all others are set aside.
};

uint32_t BlocksInBackup(const v1::InodeRecord& file, uint32_t index);

// REQUIRES: `copies` is not empty.
const v1::StoredChunk& NewestCopy(const ChunkCopies& copies);

// `group` is the chunk's group as the backup has it. REQUIRES: there is a copy.
ChunkVerdict JudgeChunk(const v1::InodeRecord& file, const v1::PlacementGroup& group,
                        const ChunkCopies& copies);

// The backup of a rebuild has no epochs, so every chunk may have been written since. That loses
// nothing by itself. This returns what is to be reported instead of such a verdict.
ChunkVerdict::Kind KindInRebuild(const v1::InodeRecord& file, const v1::PlacementGroup& group,
                                 const ChunkCopies& copies, const ChunkVerdict& verdict);

// Returns true if the chunk has blocks where the file has a hole or its end, and no cut of the file
// explains them. A restore drops those.
bool HasGrown(const v1::InodeRecord& file, const ChunkCopies& copies, const ChunkVerdict& verdict);

// Which disks keep the chunks of one group.
struct GroupTally {
  void Add(const std::set<ServerId>& keepers);

  uint64_t chunks = 0;
  std::map<ServerId, uint64_t> kept;  // chunks by disk
  std::set<ServerId> cover;           // Together these disks have every chunk.
  uint64_t last_epoch = 0;            // of any chunk, also of those that are not kept
};

// The group's row in the new cluster. Its epoch is above every stored version and is not activated,
// so the primary collects what only other active members have before it serves (rule C6).
// REQUIRES: `disks` is not empty and holds every disk of the tally.
v1::PlacementGroup PlanRestoredGroup(const v1::PlacementGroup& saved, const GroupTally& tally,
                                     uint32_t copies,
                                     const std::map<ServerId, v1::ServerRecord>& disks);

}  // namespace cairn
