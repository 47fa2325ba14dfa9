#include "namespace/operations/sparse_chunks.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

#include "common/ids.h"
#include "namespace/runs.h"

namespace cairn {

namespace {

using Sparse = google::protobuf::RepeatedPtrField<v1::SparseChunk>;

Sparse::iterator PlaceOf(Sparse& sparse, uint64_t index) {
  return std::lower_bound(sparse.begin(), sparse.end(), index,
                          [](const v1::SparseChunk& chunk, uint64_t at) {
                            return chunk.index() < at;
                          });
}

// True: it was not listed so.
bool SetBlocks(uint32_t index, uint32_t blocks, uint64_t size_bytes, v1::FileMap& file) {
  Sparse& sparse = *file.mutable_sparse();
  const auto place = PlaceOf(sparse, index);
  const bool listed = place != sparse.end() && place->index() == index;
  if (blocks == BlocksInside(index, size_bytes, file.layout().chunk_size())) {
    if (listed) sparse.erase(place);
    return listed;
  }
  if (listed) {
    const bool changes = place->blocks() != blocks;
    place->set_blocks(blocks);
    return changes;
  }
  if (sparse.size() >= kMaxSparseChunks) return false;
  const auto at = place - sparse.begin();
  v1::SparseChunk& added = *sparse.Add();
  added.set_index(index);
  added.set_blocks(blocks);
  std::rotate(sparse.begin() + at, sparse.end() - 1, sparse.end());
  return true;
}

bool HasChunk(const ChunkRuns& runs, uint64_t index) {
  const auto after =
      std::upper_bound(runs.begin(), runs.end(), index,
                       [](uint64_t at, const v1::ChunkRun& run) { return at < run.first(); });
  if (after == runs.begin()) return false;
  const v1::ChunkRun& run = *std::prev(after);
  return index < uint64_t{run.first()} + run.count();
}

// Those that a commit tells of without a number.
bool DropUntold(const v1::CommitWriteRequest& request, Sparse& sparse) {
  const int before = sparse.size();
  if (before == 0) return false;
  ChunkRuns written;
  AddRuns(written, request.runs());
  std::set<uint32_t> told;
  for (const v1::SparseChunk& chunk : request.present()) told.insert(chunk.index());
  const auto is_untold = [&](const v1::SparseChunk& chunk) {
    return HasChunk(written, chunk.index()) && !told.contains(chunk.index());
  };
  sparse.erase(std::remove_if(sparse.begin(), sparse.end(), is_untold), sparse.end());
  return sparse.size() != before;
}

}  // namespace

uint32_t BlocksInside(uint32_t index, uint64_t size_bytes, uint32_t chunk_size) {
  const uint64_t start = uint64_t{index} * chunk_size;
  const uint64_t inside = std::min<uint64_t>(size_bytes - std::min(size_bytes, start), chunk_size);
  return static_cast<uint32_t>((inside + kBlockSize - 1) / kBlockSize);
}

uint32_t CountedBlocks(const v1::FileMap& file, uint32_t index, uint64_t size_bytes) {
  if (!HasChunk(file.runs(), index)) return 0;
  const auto listed = std::partition_point(
      file.sparse().begin(), file.sparse().end(),
      [index](const v1::SparseChunk& chunk) { return chunk.index() < index; });
  if (listed != file.sparse().end() && listed->index() == index) return listed->blocks();
  return BlocksInside(index, size_bytes, file.layout().chunk_size());
}

void CutSparse(uint64_t size_bytes, v1::FileMap& file) {
  Sparse& sparse = *file.mutable_sparse();
  const uint32_t chunk_size = file.layout().chunk_size();
  sparse.erase(PlaceOf(sparse, size_bytes / chunk_size + (size_bytes % chunk_size != 0 ? 1 : 0)),
               sparse.end());
  if (sparse.empty()) return;
  // Nobody knows on which side of the cut the blocks of its chunk lie. The next write tells.
  const v1::SparseChunk last = *sparse.rbegin();
  const uint32_t inside = BlocksInside(last.index(), size_bytes, chunk_size);
  SetBlocks(last.index(), std::min(last.blocks(), inside), size_bytes, file);
}

void GrowSparse(uint64_t before_bytes, uint64_t now_bytes, v1::FileMap& file) {
  const uint32_t chunk_size = file.layout().chunk_size();
  const uint64_t last = before_bytes == 0 ? 0 : (before_bytes - 1) / chunk_size;
  if (last >= kMaxChunks) return;
  // What holds exactly what is expected now is an exception no more.
  Sparse& sparse = *file.mutable_sparse();
  const std::vector<v1::SparseChunk> listed(PlaceOf(sparse, last), sparse.end());
  for (const v1::SparseChunk& chunk : listed) {
    SetBlocks(chunk.index(), chunk.blocks(), now_bytes, file);
  }
  if (before_bytes == 0 || (!listed.empty() && listed.front().index() == last)) return;
  const auto index = static_cast<uint32_t>(last);
  if (!HasChunk(file.runs(), last)) return;
  SetBlocks(index, BlocksInside(index, before_bytes, chunk_size), now_bytes, file);
}

bool TakePresent(const v1::CommitWriteRequest& request, uint64_t limit_bytes, uint64_t size_bytes,
                 v1::FileMap& file) {
  const uint32_t chunk_size = file.layout().chunk_size();
  bool changed = DropUntold(request, *file.mutable_sparse());
  for (const v1::SparseChunk& chunk : request.present()) {
    const uint32_t most = BlocksInside(chunk.index(), limit_bytes, chunk_size);
    if (most == 0 || !HasChunk(file.runs(), chunk.index())) continue;
    changed |= SetBlocks(chunk.index(), std::min(chunk.blocks(), most), size_bytes, file);
  }
  return changed;
}

bool HoldsBeyond(const v1::FileMap& file, uint64_t size_bytes) {
  if (file.sparse().empty()) return false;
  const v1::SparseChunk& last = *file.sparse().rbegin();
  return last.blocks() > BlocksInside(last.index(), size_bytes, file.layout().chunk_size());
}

}  // namespace cairn
