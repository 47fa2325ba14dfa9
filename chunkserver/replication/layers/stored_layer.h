// Answers ReadLayer from this disk's store. Nothing writes the visible blocks of a frozen layer, so
// no answer waits for a write. This repairs nothing, and calls no other server.
#pragma once

#include <string>
#include <string_view>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

inline constexpr size_t kPartsPerListing = 1000;

struct LayerReply {
  v1::ReadLayerResponse response;
  Payload payload{};
};

// Any disk returns the blocks of a part that it has, because the reader checks them against the
// manifest. Everything else needs a lease and an active member.
// kWouldBlock: the chunk is absent here, and no other replica was asked yet. kChunkMissing: the
// part is not rebuilt yet. kCorruption. It waits for the disk.
Result<LayerReply> ReadStoredLayer(const ReplicationParts& parts,
                                   const v1::ReadLayerRequest& request);

// Reads all blocks of the chunk from the device. kChunkMissing; kCorruption.
Result<std::string> DigestFromDevice(ChunkStore& store, ChunkId id, std::string_view key);

}  // namespace cairn
