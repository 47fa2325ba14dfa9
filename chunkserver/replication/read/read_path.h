// The primary answers a read once its earlier writes to those blocks are finished (rule C8).
#pragma once

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

using ReadCall = Call<v1::ReadChunkRequest, v1::ReadChunkResponse>;

// Thread-safe.
class ReadPath {
 public:
  ReadPath(const ReplicationParts& parts, BlockRepair& repair) : parts_(parts), repair_(repair) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h.
  void Read(const ReadCall& call);

 private:
  void Attempt(const ReadCall& call, int repairs);
  void ReadNow(const ReadCall& call, const ChunkGatePtr& gate, int repairs);
  void Repair(const ReadCall& call, bool missing, int repairs);
  Result<Assignment> CheckPrimary(const ReadCall& call) const;

  const ReplicationParts& parts_;
  BlockRepair& repair_;
};

}  // namespace cairn
