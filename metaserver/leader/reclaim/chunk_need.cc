#include "metaserver/leader/reclaim/chunk_need.h"

#include <algorithm>
#include <vector>

#include "metaserver/machine/layers/file_layers.h"
#include "namespace/rows/rows.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// Damaged rows may lead in a circle.
constexpr int kMostSpentLayers = 1000;

Result<FileChunks> ChunksOfTopLayer(const ReadView& view, InodeId inode,
                                    const v1::InodeRecord& record) {
  const v1::FileMap& map = record.file();
  FileChunks file;
  ASSIGN_OR_RETURN(file.need, FindChunkNeed(view, inode, &record));
  file.layout = map.layout();
  file.generation = map.generation();
  ASSIGN_OR_RETURN(file.runs, FindRunsAbove(view, map.runs(), InodeId(map.layers().base()),
                                            ShownLengthBelow(map)));
  if (map.layers().base() != 0) file.shared_runs = map.runs();
  return file;
}

// A folding layer has one user, and is to keep only what that one shows.
Result<ChunkRuns> RunsOfFoldingUser(const ReadView& view, const LayerUser& user) {
  if (user.kind == LayerUser::Kind::kLayer) {
    ASSIGN_OR_RETURN(const v1::LayerRecord upper, LoadLayer(view, user.id));
    return upper.required();
  }
  ASSIGN_OR_RETURN(const auto file, FindInodeRow(view, user.id));
  return file ? file->file().runs() : ChunkRuns();
}

Result<FileChunks> ChunksOfFrozenLayer(const ReadView& view, InodeId number,
                                       const v1::LayerRecord& layer) {
  FileChunks file;
  file.layout = layer.layout();
  file.generation = layer.generation();
  file.code = GeometryOf(layer.code());
  file.need = ChunkNeed::kReaper;
  ASSIGN_OR_RETURN(const std::vector<LayerUser> users, FindLayerUsers(view, number, 2));
  if (users.empty() || IsSpentLayer(layer)) return file;
  file.shared_runs = layer.required();
  if (layer.has_end_chunk()) {
    file.need = ChunkNeed::kFolding;
    file.runs = file.shared_runs = RunsFrom(layer.held(), layer.folded_chunks());
    return file;
  }
  if (layer.has_code()) file.shared_runs = layer.runs();  // These are exact.
  if (layer.folded_chunks() > 0) {
    file.need = ChunkNeed::kFolding;
    file.shared_runs = RunsFrom(file.shared_runs, layer.folded_chunks());
    return file;
  }
  if (layer.state() == v1::LayerRecord::FOLDING) {
    file.need = ChunkNeed::kFolding;
    const LayerUser::Kind kind = users.front().kind;
    if (users.size() == 1 && (kind == LayerUser::Kind::kLayer || kind == LayerUser::Kind::kFile)) {
      ASSIGN_OR_RETURN(file.shared_runs, RunsOfFoldingUser(view, users.front()));
    }
    return file;
  }
  file.need = ChunkNeed::kLayer;
  ASSIGN_OR_RETURN(file.runs, FindRunsAbove(view, layer.required(), InodeId(layer.below()),
                                            ShownLengthBelow(layer)));
  return file;
}

}  // namespace

Result<ChunkNeed> FindChunkNeed(const ReadView& view, InodeId inode,
                                const v1::InodeRecord* record) {
  if (record == nullptr || !IsRegularFile(*record)) return ChunkNeed::kNobody;
  if (record->attributes().links() > 0) return ChunkNeed::kFile;
  ASSIGN_OR_RETURN(const auto orphan, LoadRow<v1::OrphanRecord>(view, schema::OrphanKey(inode)));
  return orphan && !orphan->holders().empty() ? ChunkNeed::kOpenFile : ChunkNeed::kReaper;
}

Result<std::optional<FileChunks>> FindChunksOf(const ReadView& view, InodeId number,
                                               const v1::InodeRecord* inode,
                                               const v1::LayerRecord* layer) {
  std::optional<FileChunks> file;
  if (layer == nullptr) {
    if (inode == nullptr || TopLayerOf(number, inode->file()) != number) return file;
    ASSIGN_OR_RETURN(file, ChunksOfTopLayer(view, number, *inode));
  } else if (layer->state() != v1::LayerRecord::TOP) {
    ASSIGN_OR_RETURN(file, ChunksOfFrozenLayer(view, number, *layer));
  } else {
    const InodeId writer(layer->inode());
    ASSIGN_OR_RETURN(const auto record, FindInodeRow(view, writer));
    // Rows that contradict each other must not make orphans of the chunks.
    if (!record || TopLayerOf(writer, record->file()) != number) return std::optional(FileChunks());
    ASSIGN_OR_RETURN(file, ChunksOfTopLayer(view, writer, *record));
  }
  return file;
}

Result<ChunkRuns> FindRunsAbove(const ReadView& view, const ChunkRuns& runs, InodeId below,
                                std::optional<uint64_t> length) {
  for (int depth = 0; below != InodeId() && depth < kMostSpentLayers; ++depth) {
    ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> layer, FindLayer(view, below));
    if (!layer) break;
    if (IsSpentLayer(*layer)) {
      below = InodeId(layer->below());
      if (layer->has_below_length()) {
        length = std::min(length.value_or(UINT64_MAX), layer->below_length());
      }
      continue;
    }
    ChunkRuns shown = layer->runs();
    AddRuns(shown, layer->required());
    const uint64_t chunk_size = layer->layout().chunk_size();
    if (length && chunk_size != 0) CutRuns(shown, (*length + chunk_size - 1) / chunk_size);
    return RunsWithout(runs, shown);
  }
  return runs;
}

std::optional<uint64_t> ShownLengthBelow(const v1::LayerRecord& layer) {
  return layer.has_below_length() ? std::optional(layer.below_length()) : std::nullopt;
}

std::optional<uint64_t> ShownLengthBelow(const v1::FileMap& file) {
  const v1::FileLayers& layers = file.layers();
  return layers.has_base_length() ? std::optional(layers.base_length()) : std::nullopt;
}

ChunkRuns RunsWithout(const ChunkRuns& runs, const ChunkRuns& others) {
  ChunkRuns left;
  auto other = others.begin();
  for (const v1::ChunkRun& run : runs) {
    uint64_t first = run.first();
    for (; other != others.end() && other->first() < EndOfRun(run); ++other) {
      if (other->first() > first) AddRun(left, first, other->first());
      first = std::max(first, EndOfRun(*other));
      if (first > EndOfRun(run)) break;  // It may reach into the next run too.
    }
    if (first < EndOfRun(run)) AddRun(left, first, EndOfRun(run));
  }
  return left;
}

bool RunsHold(const ChunkRuns& runs, uint64_t index) {
  const auto run = std::partition_point(
      runs.begin(), runs.end(), [&](const v1::ChunkRun& each) { return EndOfRun(each) <= index; });
  return run != runs.end() && run->first() <= index;
}

}  // namespace cairn
