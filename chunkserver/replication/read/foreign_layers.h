// Reads frozen layers that lie in other groups than the request, or are coded (decision 0071). This
// disk asks each of those groups itself, and they ask nobody else, so calls never form a cycle.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <deque>
#include <functional>
#include <span>

#include "chunkserver/replication/layers/coded_chunk.h"
#include "chunkserver/replication/layers/layer_calls.h"
#include "chunkserver/replication/read/layer_view.h"
#include "chunkserver/store/presence_cache.h"

namespace cairn {

// Errors are kIoError for lost data, kTokenRefused for a layer that has changed, and otherwise
// kUnavailable. Thread-safe.
class ForeignLayers {
 public:
  struct Options {
    uint64_t serial = 0;  // As in LayerAccess. With 0, no replicated layer is cached.
    // Only these blocks will be read. If this disk has their cell, it then needs no other.
    std::optional<BlockRange> only_blocks = std::nullopt;
    bool decodes = false;      // As in ReadChunkRequest.
    bool stays_local = false;  // kWouldBlock if another disk is needed.
  };
  // What a request needs besides the presence of all blocks.
  struct Need {
    std::vector<BlockRange> blocks;  // Their bytes, unless a layer of the own group shows them.
    bool is_read = false;            // Then it needs nothing else.
  };
  using Fetched = std::function<void(const Result<LayerAccess>&)>;

  explicit ForeignLayers(LayerCalls& calls) : calls_(calls), parts_(calls.parts()) {}

  // Passes on the access with `fetched`. It does not block, and `done` runs on any thread.
  void Fetch(const v1::ChunkAddress& chunk, const LayerAccess& access, Need need, Fetched done);

  // The rest blocks.
  Result<LayerView> Describe(std::span<const ForeignLayer> layers, const v1::ChunkAddress& chunk,
                             const Options& options);
  // `view` comes from Describe() with the same options. At most kMaxTransferBytes.
  Result<ChunkRead> Read(const LayerView& view, BlockRange range, const Options& options);
  // A chunk that must exist is in none of the layers, so the disks of its parts are to report it.
  void ReportMissing(const LayerView& view);
  // Returns the layers that count for the chunk. Each must have a place.
  Result<std::vector<ForeignLayer>> Locate(
      const google::protobuf::RepeatedPtrField<v1::BaseLayer>& layers, const v1::Layout& layout,
      uint32_t index) const;

 private:
  static constexpr size_t kCachedChunks = 8192;
  static constexpr size_t kCachedManifests = 256;

  Result<LayerAccess> FetchNow(const v1::ChunkAddress& chunk, LayerAccess access, const Need& need,
                               bool stays_local);
  Result<ChunkPresencePtr> DescribeReplicated(const LayerChunk& layer, uint64_t serial,
                                              bool stays_local);
  Result<ChunkPresencePtr> DescribeCoded(const LayerChunk& layer, const Options& options);
  Result<ChunkManifestPtr> FetchManifest(const LayerChunk& layer, std::optional<uint32_t> avoided);
  // Returns the stored chunk if this disk serves the one cell that has all these blocks.
  std::optional<ChunkId> FindOwnCell(const LayerChunk& layer, BlockRange range) const;
  Result<ChunkRead> ReadLayer(const LayerChunk& layer, BlockRange range, const Options& options);
  Result<ChunkRead> ReadCoded(const LayerChunk& layer, BlockRange range, const Options& options);

  LayerCalls& calls_;
  const ReplicationParts& parts_;
  PresenceCache replicated_{kCachedChunks};  // By token, because a fold may change such a layer.
  PresenceCache coded_{kCachedChunks};
  absl::Mutex mu_;
  absl::flat_hash_map<ChunkId, ChunkManifestPtr> manifests_ ABSL_GUARDED_BY(mu_);
  std::deque<ChunkId> manifest_order_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
