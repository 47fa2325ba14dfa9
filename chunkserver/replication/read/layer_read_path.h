// Serves ReadLayer to other disks. Unlike ReadStoredLayer(), it repairs a replicated chunk first,
// and asks another replica before it calls one absent (rule S5).
#pragma once

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/layers/part_repair.h"

namespace cairn {

using ReadLayerCall = Call<v1::ReadLayerRequest, v1::ReadLayerResponse>;

// Thread-safe.
class LayerReadPath {
 public:
  LayerReadPath(const ReplicationParts& parts, BlockRepair& repair, PartRepair& part_repair)
      : parts_(parts), repair_(repair), part_repair_(part_repair) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h.
  void Read(const ReadLayerCall& call);

 private:
  void Attempt(const ReadLayerCall& call, bool is_last);
  void ConfirmAndRetry(const ReadLayerCall& call, const GroupRow& row);
  void RepairAndRetry(const ReadLayerCall& call, const GroupRowPtr& row);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  PartRepair& part_repair_;
};

}  // namespace cairn
