// What a restored row says of the chunks under one number, and what the disks have of them. The
// number is that of a file or of a layer (decision 0049). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/backup.pb.h"
#include "metaserver/api/backup/restore_plan.h"
#include "metaserver/leader/reclaim/chunk_need.h"
#include "metaserver/machine/layers/move_wishes.h"

namespace cairn {

// The chunks that folds have brought down since the backup, by the seed that all layers of a file
// share. The layer that had them then is not said to miss them.
using FoldedChunks = std::map<uint64_t, ChunkRuns>;

// Thread-compatible.
class RestoredLayer {
 public:
  // Appends the numbers from `from` on that have a row, at most a few hundred. Returns where to go
  // on, or nullopt at the end.
  static Result<std::optional<InodeId>> Load(const ReadView& view, InodeId from,
                                             std::vector<RestoredLayer>& layers);

  InodeId number() const { return number_; }
  bool is_frozen() const { return writer_ == InodeId(); }
  // The chunks of what is about to be removed do not matter.
  bool matters() const { return IsLastingNeed(chunks_.need); }

  // Chunks have moved to or from the layer since the backup. The row of a moved layer then lists
  // exactly the chunks that it keeps, which count as `kind`.
  void NoteAdopted(ChunkVerdict::Kind kind) {
    if (CountMoves(number_) > 0) adopted_as_ = kind;
    has_moved_ = true;
  }

  // Returns which copies of a chunk stay. `group` is null if the backup does not have it.
  Result<ChunkVerdict> Judge(const ReadView& view, const v1::PlacementGroup* group,
                             const ChunkCopies& copies, bool is_rebuild);
  // All its chunks are judged. Adds what a confirmation has to do, and returns what is wrong.
  std::optional<v1::RestoredFile> Finish(FoldedChunks& folded, v1::RestoreCommand& command);

 private:
  Status Describe(const ReadView& view, const v1::InodeRecord* inode, const v1::LayerRecord* layer);
  ChunkVerdict JudgePart(const v1::PlacementGroup* group, const ChunkCopies& copies);
  Result<bool> IsWantedAbove(const ReadView& view, uint32_t index);
  // Extends the file by the appends that its last writer had synced to this chunk (rule L5).
  Status AdoptAppends(const ReadView& view, const v1::StoredChunk& copy);

  InodeId number_;
  FileChunks chunks_;
  v1::InodeRecord file_;  // The chunks are judged as those of this file.
  InodeId writer_;        // It is 0 for a frozen layer.
  uint64_t size_bytes_ = 0;
  bool has_base_ = false;
  std::optional<ChunkVerdict::Kind> adopted_as_;
  bool has_moved_ = false;
  uint32_t last_chunk_ = 0;  // Of a coded layer, so many parts of this chunk were found.
  uint32_t parts_found_ = 0;
  std::optional<ChunkRuns> wanted_above_;
  std::map<ChunkVerdict::Kind, uint64_t> verdicts_;
  ChunkRuns found_;
  ChunkRuns taken_from_above_;
  uint64_t grown_chunks_ = 0;
  std::optional<v1::RecoverAppendsCommand> appends_;
  bool needs_cut_ = false;
};

}  // namespace cairn
