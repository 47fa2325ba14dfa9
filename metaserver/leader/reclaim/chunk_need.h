// Who needs the chunks that are stored under a number. The reaper, fsck and a restore ask only
// this, so whatever else comes to keep chunks alive has to be added here alone (rule C11).
#pragma once

#include <cstdint>
#include <optional>

#include "cairn/v1/records.pb.h"
#include "cairn/v1/snapshot_records.pb.h"
#include "common/code_geometry.h"
#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"
#include "namespace/runs.h"

namespace cairn {

enum class ChunkNeed {
  kNobody,    // There is no such regular file, so no chunk belongs to it.
  kReaper,    // Nobody uses the file or the layer any more, and its chunks are being removed.
  kOpenFile,  // It has no name, but a session holds it open. Its chunks may go at any moment.
  kFile,      // It has a name, so every chunk that it lists must exist.
  kLayer,     // The same holds for a frozen layer that has users.
  kFolding,   // The layer has users, but a fold is adding, trimming or removing its chunks.
};

// `record` is the inode's row in `view`, or null if it has none.
Result<ChunkNeed> FindChunkNeed(const ReadView& view, InodeId inode, const v1::InodeRecord* record);

// What the rows say of the chunks that are stored under one number.
struct FileChunks {
  ChunkNeed need = ChunkNeed::kNobody;
  v1::Layout layout;
  uint64_t generation = 0;
  ChunkRuns runs;  // These must exist under this number, because no layer below can have them.
  ChunkRuns shared_runs;  // These must exist here or in a layer below (decision 0049).
  CodeGeometry code{};    // With a code, the runs count chunks and not parts.

  uint32_t ChunkOf(uint32_t stored_index) const {
    return code.is_coded() ? code.ChunkOfStored(stored_index) : stored_index;
  }
};

// Returns true if a lost chunk would be missed by a file, a snapshot or the trash.
constexpr bool IsLastingNeed(ChunkNeed need) {
  return need == ChunkNeed::kFile || need == ChunkNeed::kLayer || need == ChunkNeed::kFolding;
}

// `inode` is the row of the inode with this number, or null. `layer` is that of the layer, and
// rules if there is one. Returns nullopt if no chunk belongs under the number.
Result<std::optional<FileChunks>> FindChunksOf(const ReadView& view, InodeId number,
                                               const v1::InodeRecord* inode,
                                               const v1::LayerRecord* layer);

// Returns those of `runs` that cannot come from the layer `below`, of which `length` bytes show.
Result<ChunkRuns> FindRunsAbove(const ReadView& view, const ChunkRuns& runs, InodeId below,
                                std::optional<uint64_t> length);

// These two return how much shows of the layer below, if that is limited.
std::optional<uint64_t> ShownLengthBelow(const v1::LayerRecord& layer);
std::optional<uint64_t> ShownLengthBelow(const v1::FileMap& file);

ChunkRuns RunsWithout(const ChunkRuns& runs, const ChunkRuns& others);
bool RunsHold(const ChunkRuns& runs, uint64_t index);

}  // namespace cairn
