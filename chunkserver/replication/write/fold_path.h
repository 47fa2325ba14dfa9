// The primary folds the chunk of a frozen layer into that of the layer below (rule S6). It reads,
// writes and syncs as a client would, so every rule for those holds for a fold too. A prune
// frees the blocks of a shared layer that nobody shows, in the same way (rule S10).
#pragma once

#include <memory>

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/read/layer_view.h"
#include "chunkserver/replication/read/read_path.h"
#include "chunkserver/replication/write/fold_plan.h"
#include "chunkserver/replication/write/move_path.h"
#include "chunkserver/replication/write/sync_path.h"
#include "chunkserver/replication/write/write_path.h"

namespace cairn {

// Each write of a fold stores what the upper layer shows there anyway. So a fold may stop at any
// point, be repeated, and run beside a repetition of itself. Thread-safe.
class FoldPath {
 public:
  FoldPath(const ReplicationParts& parts, BlockRepair& repair, ReadPath& reads, WritePath& writes,
           SyncPath& syncs, MovePath& moves)
      : parts_(parts),
        repair_(repair),
        reads_(reads),
        writes_(writes),
        syncs_(syncs),
        moves_(moves) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h.
  void Fold(const FoldCall& call);

 private:
  struct Operation;
  using OperationPtr = std::shared_ptr<Operation>;

  Result<Assignment> CheckPrimary(const v1::ChunkAddress& chunk) const;
  void NextChunk(const OperationPtr& operation);
  // These five block.
  Status Count(Operation& operation);
  Status Plan(Operation& operation);
  Status PlanPrune(Operation& operation);
  Status Link(const GroupRow& row, const FoldOrder& fold, const LayerView& both);
  Status Borrow(const GroupRow& row, ChunkId upper, uint64_t size_bytes);

  void NextPiece(const OperationPtr& operation);
  void Write(const OperationPtr& operation, v1::WriteChunkRequest request, Payload bytes);
  void Sync(const OperationPtr& operation, v1::ChunkAddress chunk,
            void (FoldPath::*next)(const OperationPtr&));

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  ReadPath& reads_;
  WritePath& writes_;
  SyncPath& syncs_;
  MovePath& moves_;
};

}  // namespace cairn
