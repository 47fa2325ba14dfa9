// The journal makes a few written blocks durable with one flush: their bytes go into the index,
// beside their CRCs, and the chunk's file is synced later (decision 0021).
//
// A journal row always holds the current bytes of a present block. A start may therefore write
// every row back into its file. REQUIRES of functions that take a Chunk: its exclusive lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "chunkserver/store/chunk_change.h"

namespace cairn {

// With so many rows on a disk, which are 64 MiB, syncs go through the files again.
inline constexpr size_t kMaxJournalRows = 16384;

// Gives the chunk's unsynced blocks rows, so that a sync of the index makes the chunk durable.
// Returns false if its file must be synced instead.
Result<bool> JournalChunk(StoreParts& parts, Chunk& chunk);

// Adds to `batch` what keeps the rows of the edited blocks current, and returns the blocks whose
// rows it removes. REQUIRES: the file has the new bytes.
Result<std::vector<uint32_t>> UpdateJournalRows(StoreParts& parts, Chunk& chunk, BlockEdits& edits,
                                                IndexBatch& batch);

// Makes sure that the CRCs of these new blocks do not outlive their bytes in a power cut. They
// would be adopted as zeros, in place of what a lower layer has on disk. Few blocks get rows with
// the next CommitChange, and for more the file is synced. REQUIRES: the file has the new bytes.
Status SecureNewBlocks(StoreParts& parts, Chunk& chunk, std::span<const uint32_t> blocks);

// Removes the rows of the blocks that are on disk in the file, which has all up to `change`.
Status TrimJournal(StoreParts& parts, Chunk& chunk, uint64_t change);

// Writes all rows into their files, syncs these, and removes the rows. It runs at the start.
Status ReplayJournal(StoreParts& parts);

}  // namespace cairn
