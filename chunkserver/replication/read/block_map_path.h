// Tells clients that look for holes which blocks of a chunk hold anything but zeros, and the leader
// its append record. The primary answers under the rules for a read of the whole chunk (rule C8).
#pragma once

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/read/foreign_layers.h"
#include "rpc/dispatcher.h"

namespace cairn {

using MapCall = Call<v1::MapChunkRequest, v1::MapChunkResponse>;

// Thread-safe.
class BlockMapPath {
 public:
  BlockMapPath(const ReplicationParts& parts, BlockRepair& repair, ForeignLayers& foreign)
      : parts_(parts), repair_(repair), foreign_(foreign) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h, and names the highest
  // layer.
  void Map(const MapCall& call, const LayerAccess& access = {});
  void FetchAppend(const MapCall& call);

 private:
  void WhenServing(const MapCall& call, std::function<void()> then);
  // Runs `then` on the disk's queue once no write to the chunk is in flight.
  void WhenClear(const MapCall& call, const std::function<void(const ChunkGate&)>& then);
  void FetchAppendWhenClear(const MapCall& call, bool has_asked_members);
  void FetchAppendNow(const MapCall& call, const ChunkGate& gate, bool has_asked_members);
  void MapWhenClear(const MapCall& call, const LayerAccess& access, bool has_asked_members);
  void MapNow(const MapCall& call, const LayerAccess& access, const ChunkGate& gate,
              bool has_asked_members);
  void MapForeign(const MapCall& call, const LayerAccess& access);
  Result<Assignment> CheckPrimary(const MapCall& call) const;

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  ForeignLayers& foreign_;
};

}  // namespace cairn
