// The primary answers a read once its earlier writes to those blocks are finished. A replica
// answers if it knows that all writes in its copy of the chunk are (rule C8).
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/read/foreign_read_path.h"
#include "chunkserver/replication/read/layer_view.h"

namespace cairn {

using ReadCall = Call<v1::ReadChunkRequest, v1::ReadChunkResponse>;

// Thread-safe.
class ReadPath {
 public:
  ReadPath(const ReplicationParts& parts, BlockRepair& repair, ForeignLayers& foreign)
      : parts_(parts), repair_(repair), foreign_(foreign), foreign_reads_(parts, foreign) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h, and names the highest
  // layer.
  void Read(const ReadCall& call, const LayerAccess& access = {});

 private:
  // `repairs` counts the attempts of this call that have ended in a repair.
  struct Attempt {
    ReadCall call;
    LayerAccess access;
    ChunkGatePtr gate = nullptr;  // It is null on a replica.
    int repairs = 0;
    bool has_asked_members = false;
  };
  struct Finding {
    FoundBlocks blocks;
    std::optional<LayerView> view = std::nullopt;  // of a layered file
  };

  Result<Assignment> CheckActive(const ReadCall& call) const;
  Status CheckEra(const Attempt& attempt) const;
  bool MayReadWithoutLease(const ReadCall& call) const;
  void ReadWithoutLease(const Attempt& attempt);
  void AwaitWrites(const Attempt& attempt);
  std::optional<Finding> Look(const Attempt& attempt, LayerView::Wait wait);
  // Reads from memory on this thread, or else in the disk's queue.
  void ReadBlocks(const Attempt& attempt);
  void OnRead(const Attempt& attempt, Finding finding);
  // Returns whether an absent chunk is in doubt, and the call is thereby dealt with.
  bool DoubtAbsence(const Attempt& attempt, const GroupRow& row, const LayerView& view);
  void OnReplicaRead(const ReadCall& call, const GroupRow& row, Finding finding);
  // Without `damaged` it is the whole chunk that is missing.
  void Repair(const Attempt& attempt, std::optional<FoundBlocks> damaged);
  Status RepairNow(const ReadCall& call, const std::optional<FoundBlocks>& damaged);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  ForeignLayers& foreign_;
  ForeignReadPath foreign_reads_;
  std::atomic<bool> repairs_replica_{false};  // Nobody waits for that, so one at a time will do.
};

}  // namespace cairn
