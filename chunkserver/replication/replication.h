// Replication on one disk, put together: everything behind the Chunk service.
#pragma once

#include <vector>

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/integrity/divergence_path.h"
#include "chunkserver/replication/integrity/fsck_path.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/read/block_map_path.h"
#include "chunkserver/replication/read/layer_read_path.h"
#include "chunkserver/replication/read/mark_exchange.h"
#include "chunkserver/replication/read/read_path.h"
#include "chunkserver/replication/recovery/recovery_handlers.h"
#include "chunkserver/replication/recovery/recovery_scheduler.h"
#include "chunkserver/replication/recovery/surplus_chunks.h"
#include "chunkserver/replication/write/era_sync.h"
#include "chunkserver/replication/write/fence_sync.h"
#include "chunkserver/replication/write/fold_path.h"
#include "chunkserver/replication/write/layer_write_path.h"
#include "chunkserver/replication/write/removal_path.h"
#include "chunkserver/replication/write/replica_write_path.h"
#include "chunkserver/replication/write/sync_path.h"
#include "chunkserver/replication/write/write_forwarder.h"
#include "chunkserver/replication/write/write_path.h"

namespace cairn {

// Everything that it is given outlives it. Thread-safe.
class Replication {
 public:
  Replication(ChunkStore& store, GroupTable& table, Peers& peers, ClusterReports& reports,
              ChunkChanges& changes = NoChunkChanges(), int queue_depth = DiskQueue::kMinDepth);
  ~Replication() { Stop(); }

  // Begins to follow the group table and to do periodic work.
  void Start();
  // No work is under way on return, and calls that still waited are dropped. REQUIRES: no call
  // comes in any more.
  void Stop();

  // The handlers of the service.
  ReadPath& reads() { return reads_; }
  MarkExchange& marks() { return marks_; }
  BlockMapPath& block_maps() { return block_maps_; }
  WritePath& writes() { return writes_; }
  ReplicaWritePath& replica_writes() { return replica_writes_; }
  SyncPath& syncs() { return syncs_; }
  RemovalPath& removals() { return removals_; }
  FoldPath& folds() { return folds_; }
  LayerReadPath& layer_reads() { return layer_reads_; }
  LayerWritePath& layer_writes() { return layer_writes_; }
  RecoveryHandlers& recovery() { return recovery_; }
  FsckPath& fsck() { return fsck_; }
  DivergencePath& divergence() { return divergence_; }

  // The scrub, local reads and heartbeats work with these.
  const ReplicationParts& parts() { return parts_; }
  BlockRepair& repair() { return repair_; }
  EraSync& era_sync() { return era_sync_; }
  FenceSync& fence_sync() { return fence_sync_; }
  // They may be changed only while no group peers or is backfilled.
  PeeringLimits& peering_limits() { return peering_limits_; }

 private:
  void GroupsChanged(const std::vector<PgId>& ids);
  void SealIdle();
  void Tick();

  OwnDisk disk_;
  GroupRegistry groups_;
  FenceList fences_;
  EraList eras_;
  ReplicationWorkers workers_;
  PeerHealth peer_health_;
  const ReplicationParts parts_;
  PeeringLimits peering_limits_;

  LayerCalls layer_calls_{parts_};
  PartRepair part_repair_{layer_calls_};
  ForeignLayers foreign_{layer_calls_};
  BlockRepair repair_{parts_, part_repair_};
  FsckPath fsck_{parts_};
  DivergencePath divergence_{parts_};
  ReadPath reads_{parts_, repair_, foreign_};
  LayerReadPath layer_reads_{parts_, repair_, part_repair_};
  MarkExchange marks_{parts_};
  BlockMapPath block_maps_{parts_, repair_, foreign_};
  WriteForwarder forwarder_{parts_};
  WritePath writes_{parts_, repair_, forwarder_, foreign_};
  ReplicaWritePath replica_writes_{parts_, repair_};
  SyncPath syncs_{parts_, marks_};
  RemovalPath removals_{parts_, repair_};
  LayerWritePath layer_writes_{parts_, writes_, syncs_};
  MovePath moves_{layer_calls_, foreign_};
  FoldPath folds_{parts_, repair_, reads_, writes_, syncs_, moves_};
  EraSync era_sync_{parts_};
  FenceSync fence_sync_{parts_};
  RecoveryHandlers recovery_{parts_, repair_};
  RecoveryScheduler scheduler_{parts_, repair_, forwarder_, peering_limits_};
  SurplusChunks surplus_{parts_};
};

}  // namespace cairn
