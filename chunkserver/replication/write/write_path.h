// A client's write on the primary: it is admitted, gets its version, and is stored on this disk.
// WriteForwarder then brings it to the other members.
#pragma once

#include "chunkserver/replication/group/pending_write.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/write/write_admission.h"
#include "chunkserver/replication/write/write_forwarder.h"

namespace cairn {

// Thread-safe.
class WritePath {
 public:
  WritePath(const ReplicationParts& parts, BlockRepair& repair, WriteForwarder& forwarder)
      : parts_(parts), repair_(repair), forwarder_(forwarder), admission_(parts) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h.
  void Write(const WriteCall& call);

  // Tests lower this before the first write, so that theirs go along chains.
  void set_min_bulk_bytes(size_t bytes) { min_bulk_bytes_ = bytes; }

 private:
  // `repairs` counts the turns of this call that have ended in a repair.
  void Turn(const WriteCall& call, const ChunkGatePtr& gate, int repairs);
  bool IsBulk(const WriteCall& call, const ChunkGate& gate) const;
  // Returns whether the call repeats a known write, and is thereby dealt with.
  bool AnswerRetry(const WriteCall& call, ChunkGate& gate);
  Status CheckMayOrder(const WriteCall& call, const Assignment& assignment, const ChunkGate& gate);
  Status WriteHere(const OrderedWrite& write);
  void FetchMissing(const WriteCall& call, const ChunkGatePtr& gate, int repairs);
  void Heal(const WriteCall& call, const ChunkGatePtr& gate, const GroupRowPtr& row, int repairs);
  void OnOwnWriteFailed(const WriteCall& call, const ChunkGatePtr& gate, int repairs,
                        const Status& status);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  WriteForwarder& forwarder_;
  WriteAdmission admission_;
  // Below this, a further hop costs more time than sending the bytes twice.
  size_t min_bulk_bytes_ = 32u << 10;
};

}  // namespace cairn
