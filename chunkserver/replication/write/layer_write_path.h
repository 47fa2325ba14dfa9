// Serves WriteLayer: the primary stores a piece of a moved chunk or part as a client would, so
// every rule for writes and syncs holds for a move too.
#pragma once

#include <memory>

#include "chunkserver/replication/write/sync_path.h"
#include "chunkserver/replication/write/write_path.h"

namespace cairn {

using WriteLayerCall = Call<v1::WriteLayerRequest, v1::WriteLayerResponse>;

// Thread-safe.
class LayerWritePath {
 public:
  LayerWritePath(const ReplicationParts& parts, WritePath& writes, SyncPath& syncs)
      : parts_(parts), writes_(writes), syncs_(syncs) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h.
  void Write(const WriteLayerCall& call);

 private:
  // `skipped_blocks` of the payload belong to earlier runs.
  void WriteRun(const WriteLayerCall& call, int run, uint32_t skipped_blocks);
  void SyncAndReadBack(const WriteLayerCall& call);

  const ReplicationParts& parts_;
  WritePath& writes_;
  SyncPath& syncs_;
};

}  // namespace cairn
