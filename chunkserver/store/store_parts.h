// What the parts of one chunk store share. Order of locks: Chunk::mu, Chunk::loading_, then any
// one of the locks inside the members here; those are leaves.
#pragma once

#include <atomic>
#include <memory>

#include "chunkserver/store/block_doubts.h"
#include "chunkserver/store/chunk_files.h"
#include "chunkserver/store/chunk_index.h"
#include "chunkserver/store/chunk_store.h"
#include "chunkserver/store/chunk_table.h"
#include "chunkserver/store/disk_health.h"
#include "chunkserver/store/group_usage.h"
#include "chunkserver/store/journaled_blocks.h"
#include "chunkserver/store/recent_changes.h"
#include "chunkserver/store/sealed_sums.h"
#include "chunkserver/store/unsealed_chunks.h"
#include "chunkserver/store/write_behind.h"

namespace cairn {

// `wanted`, but at most one disk's share of what the process may open: without a descriptor nothing
// can be read, and nobody can connect.
size_t OpenFileBudget(int wanted);

// Thread-safe, as every member is.
struct StoreParts {
  StoreParts(const ChunkStoreOptions& options, std::unique_ptr<ChunkIndex> opened_index)
      : clock(*options.clock),
        opened(clock.Now()),
        changes(options.changes != nullptr ? *options.changes : NoChunkChanges()),
        health(options.disk_failed),
        files(*options.files, options.directory),
        room(*options.files, options.directory),
        index(std::move(opened_index)),
        chunks(*index, files, OpenFileBudget(options.max_open_files)) {}

  const Clock& clock;
  const BootTime opened;
  ChunkChanges& changes;
  DiskHealth health;
  ChunkFiles files;
  RoomGuard room;
  std::unique_ptr<ChunkIndex> index;
  ChunkTable chunks;
  BlockDoubts doubts;
  UnsealedChunks unsealed;
  JournaledBlocks journal;
  WriteBehind write_behind;
  absl::Mutex batch_sync;  // Serializes the syncs of many chunks. Acquired before Chunk::mu.
  GroupUsages usage;
  SealedSums sums{*index};
  RecentChanges recent{clock};
  // The folders below this number may hold files without a row.
  std::atomic<uint32_t> unswept_folders{0};
  std::atomic<uint64_t> checksum_errors{0};
  std::atomic<uint64_t> adopted_blocks{0};
  std::atomic<bool> has_unsynced_damage_rows{false};
  std::atomic<Duration> aside_looked_at{Duration::zero()};  // since boot
  std::atomic<bool> aside_may_hold_files{true};
  absl::Mutex aside_cleanup;  // Held to delete or measure the files in aside/.
  std::atomic<uint64_t> reclaimable_bytes{0};
};

// Counts, logs and records a block that does not match although nothing excuses it, once until it
// is mended. REQUIRES: the chunk's lock is held exclusively.
void ReportDamage(StoreParts& parts, ChunkId id, uint32_t block);
// What ReportDamage has recorded is on disk on return. Without that it takes no flush.
Status SyncDamageRows(StoreParts& parts);

// Arguments from outside.
Status CheckChunkId(ChunkId id);
Status CheckChunkSize(uint32_t chunk_size);
Status CheckFileState(const FileState& file);
// That `row` has the chunk size the caller believes in, and no later stamp.
Status CheckFits(ChunkId id, const ChunkRow& row, const FileState& file);

}  // namespace cairn
