// A client's write on the primary: it is admitted, gets its version, and is stored on this disk.
// WriteForwarder then brings it to the other members.
#pragma once

#include "chunkserver/replication/group/pending_write.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/read/foreign_layers.h"
#include "chunkserver/replication/write/write_admission.h"
#include "chunkserver/replication/write/write_forwarder.h"

namespace cairn {

// Thread-safe.
class WritePath {
 public:
  WritePath(const ReplicationParts& parts, BlockRepair& repair, WriteForwarder& forwarder,
            ForeignLayers& foreign)
      : parts_(parts),
        repair_(repair),
        forwarder_(forwarder),
        foreign_(foreign),
        admission_(parts) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h, and names the top. The
  // call holds a ticket of the era of `access`.
  void Write(const WriteCall& call, const LayerAccess& access = {});
  // The same for a write that may take room from the reserve. The caller has looked at the room.
  void WriteForFold(const WriteCall& call, uint64_t era);
  // The same for a write that is admitted like a client's, but does not throttle copies.
  void WriteForMove(const WriteCall& call, uint64_t era);

  // Tests lower this before the first write, so that theirs go along chains.
  void set_min_bulk_bytes(size_t bytes) { min_bulk_bytes_ = bytes; }

 private:
  struct Attempt {
    WriteCall call;
    LayerAccess access;
    bool is_fold = false;
    ChunkGatePtr gate = nullptr;
    int repairs = 0;  // So many turns of this call have ended in a repair.
    bool has_asked_members = false;
  };

  void FetchForeign(const WriteCall& call, const LayerAccess& access);
  void Begin(Attempt attempt);
  void OrderAgain(Attempt attempt);
  void Turn(const Attempt& attempt);
  void TurnOverBases(const Attempt& attempt, const EpochOperation& operation);
  // `call` is that of the attempt, or what the bases have made of it.
  void Order(const Attempt& attempt, const WriteCall& call, const EpochOperation& operation);
  bool IsBulk(const WriteCall& call, const ChunkGate& gate) const;
  // Returns whether the call repeats a known write, and is thereby dealt with.
  bool AnswerRetry(const Attempt& attempt);
  Status CheckMayOrder(const Attempt& attempt, const WriteCall& call, const Assignment& assignment);
  Status WriteHere(const OrderedWrite& write, bool uses_reserve);
  // Counts those of all layers.
  uint32_t CountBlocks(const Attempt& attempt);
  void FetchMissing(const Attempt& attempt);
  void Heal(const Attempt& attempt, const GroupRowPtr& row);
  void Repair(const Attempt& attempt, ChunkId id, BlockRange range);
  void Refuse(const WriteCall& call, const Status& status);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  WriteForwarder& forwarder_;
  ForeignLayers& foreign_;
  WriteAdmission admission_;
  // Below this, a further hop costs more time than sending the bytes twice.
  size_t min_bulk_bytes_ = 32u << 10;
};

}  // namespace cairn
