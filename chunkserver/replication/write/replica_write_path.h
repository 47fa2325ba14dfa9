// A write on a member other than the primary.
#pragma once

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "rpc/dispatcher.h"

namespace cairn {

using ReplicateCall = Call<v1::ReplicateRequest, v1::ReplicateResponse>;

// Thread-safe.
class ReplicaWritePath {
 public:
  ReplicaWritePath(const ReplicationParts& parts, BlockRepair& repair)
      : parts_(parts), repair_(repair) {}

  // Applies what the primary has ordered, in order and without gaps. A version that the chunk has
  // already is confirmed and not written again. kBusy: an earlier write has not come yet. A write
  // with a chain is passed on first.
  void Replicate(const ReplicateCall& call);

 private:
  // One call on its way through the chunk's gate.
  struct Attempt {
    ReplicateCall call;
    ChunkGatePtr gate;
    Arrival arrival;
    int repairs = 0;  // So many of its turns have ended in a repair.
  };

  void Turn(const Attempt& attempt);
  void OrderAgain(Attempt attempt);
  // Makes the trim that comes with the write, and returns the version that the chunk has here.
  Result<ChunkVersion> Prepare(const ReplicateCall& call, const EpochOperation& operation,
                               ChunkGate& gate);
  // Writes what an earlier trim leaves of the write. Nothing else is left of it on the primary
  // either, once that has made the trim (rules C7 and C9).
  Status WriteTrimmed(ChunkWrite write, const FileState& trim);
  // Records that the chunk has this write, of which nothing is left.
  Status TakeVersion(const ChunkWrite& write);
  void Confirm(const ReplicateCall& call, const ChunkGate& gate);

  void FetchAndRetry(const Attempt& attempt);
  Status FetchFromPrimary(const ReplicateCall& call, const ChunkGatePtr& gate);
  void RepairAndRetry(const Attempt& attempt, const Status& status);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
};

}  // namespace cairn
