// Tells clients that look for holes which blocks of a chunk hold anything but zeros. The primary
// answers under the rules for a read of the whole chunk (rule C8).
#pragma once

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "rpc/dispatcher.h"

namespace cairn {

using MapCall = Call<v1::MapChunkRequest, v1::MapChunkResponse>;

// Thread-safe.
class BlockMapPath {
 public:
  BlockMapPath(const ReplicationParts& parts, BlockRepair& repair)
      : parts_(parts), repair_(repair) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h, and names the highest
  // layer.
  void Map(const MapCall& call, const LayerAccess& access = {});

 private:
  void MapWhenClear(const MapCall& call, const LayerAccess& access, bool has_asked_members);
  void MapNow(const MapCall& call, const LayerAccess& access, const ChunkGate& gate,
              bool has_asked_members);
  Result<Assignment> CheckPrimary(const MapCall& call) const;

  const ReplicationParts& parts_;
  BlockRepair& repair_;
};

}  // namespace cairn
