// Has primaries fold chunks of one layer into those of the layer below, or count their blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/snapshot_records.pb.h"
#include "metaserver/runtime/map_cache.h"
#include "namespace/runs.h"
#include "rpc/channel_pool.h"

namespace cairn {

// `done` runs exactly once, on any thread, soon after the deadline at the latest.
using MergeCall =
    std::function<void(const v1::ServerRecord& primary, const v1::FoldChunksRequest&, Deadline,
                       std::function<void(Result<v1::FoldChunksResponse>)>)>;

// `channels` must outlive it.
MergeCall MakeMergeCall(ChannelPool& channels);

// What is to be done with the chunks of one lower layer.
struct LayerFold {
  v1::Layout layout;
  v1::FoldChunksRequest::Fold fold;  // It is the same for each chunk, but for its place.
  ChunkRuns runs;
  ChunkRuns must_exist;

  // The layer belongs to `fold`, which can only be counted if that lies in other groups.
  void NotePlace(v1::BaseLayer& layer);
};

// Returns a fold of no chunks, with no upper layer.
LayerFold MakeLayerFold(InodeId lower, const v1::LayerRecord& layer);

// One frame for each primary. Thread-compatible. `map` must outlive it.
class FoldRound {
 public:
  struct Chunk {
    size_t tag = 0;
    uint64_t index = 0;
    const v1::PlacementGroup* group = nullptr;
    v1::FoldChunksResponse::Count count{};
  };
  struct Answer {
    std::vector<Chunk> chunks;          // In the order in which they were added.
    std::map<size_t, Status> failures;  // They are listed under the tags of their chunks.
    v1::FoldChunksResponse sums;
  };

  // Each frame is a copy of `head` with at most `most_per_frame` chunks.
  FoldRound(const MapSnapshot& map, v1::FoldChunksRequest head, int most_per_frame)
      : map_(map), head_(std::move(head)), most_per_frame_(most_per_frame) {}

  // Adds chunks from `first` on until a frame is full. Returns the first that is left, or nullopt
  // if there is none. After an error, some of them may have been added.
  Result<std::optional<uint64_t>> Add(const LayerFold& fold, uint64_t first, size_t tag);
  // Adds one chunk, even to a full frame.
  Status AddChunk(const LayerFold& fold, uint64_t index, size_t tag, bool link = false);
  bool is_full() const { return is_full_; }
  // Blocks until all have answered.
  Answer Send(const MergeCall& call, Deadline deadline);

 private:
  struct Frame {
    v1::FoldChunksRequest request;
    std::vector<size_t> chunks;  // Positions in `chunks_`.
    Result<v1::FoldChunksResponse> response;
  };

  Result<const v1::PlacementGroup*> Address(const v1::Layout& layout,
                                            v1::ChunkAddress& chunk) const;

  const MapSnapshot& map_;
  const v1::FoldChunksRequest head_;
  const int most_per_frame_;
  std::map<ServerId, Frame> frames_;
  std::vector<Chunk> chunks_;
  bool is_full_ = false;
};

}  // namespace cairn
