// The primary answers a read once its earlier writes to those blocks are finished. A replica
// answers if it knows that all writes in its copy of the chunk are (rule C8).
#pragma once

#include <atomic>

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
  // `repairs` counts the attempts of this call that have ended in a repair.
  struct Attempt {
    ReadCall call;
    ChunkGatePtr gate;  // It is null on a replica.
    int repairs = 0;
  };

  Result<Assignment> CheckActive(const ReadCall& call) const;
  bool MayReadWithoutLease(const ReadCall& call) const;
  void ReadWithoutLease(const ReadCall& call);
  void AwaitWrites(const Attempt& attempt);
  // Reads from memory on this thread, or else in the disk's queue.
  void ReadBlocks(const Attempt& attempt);
  void OnRead(const Attempt& attempt, Result<ChunkRead> read);
  void OnReplicaRead(const ReadCall& call, const GroupRow& row, Result<ChunkRead> read);
  void Repair(const Attempt& attempt, bool missing);
  Status RepairNow(const ReadCall& call, bool missing);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  std::atomic<bool> repairs_replica_{false};  // Nobody waits for that, so one at a time will do.
};

}  // namespace cairn
