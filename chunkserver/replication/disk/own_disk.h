// The disk that this replication serves: its store, and what is known of it in memory.
#pragma once

#include <atomic>
#include <functional>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/disk/copy_throttle.h"
#include "chunkserver/replication/disk/damage_list.h"
#include "chunkserver/replication/disk/disk_queue.h"
#include "chunkserver/replication/disk/own_space.h"
#include "chunkserver/replication/disk/provisional_writes.h"
#include "chunkserver/replication/group/chunk_gate.h"
#include "chunkserver/replication/map/group_table.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

// Thread-safe.
class OwnDisk {
 public:
  OwnDisk(ChunkStore& store, GroupTable& table, ChunkChanges& changes, int queue_depth);

  ChunkStore& store() { return store_; }
  DiskQueue& queue() { return queue_; }
  OwnSpace& space() { return space_; }
  DamageList& damage() { return damage_; }
  ProvisionalWrites& provisional() { return provisional_; }
  CopyThrottle& throttle() { return throttle_; }
  ChunkGatePtr GateOf(ChunkId id) { return gates_.Get(id); }

  // Looks at an answer of the store. A disk that has failed is not trusted again: its lease is
  // revoked, so it serves nothing, and the cluster removes it.
  void StopIfFailed(const Status& status);
  template <typename T>
  void StopIfFailed(const Result<T>& result) {
    if (!result.has_value()) StopIfFailed(result.error());
  }
  bool has_failed() const { return failed_; }

  // The store has carried out a write or a sync.
  void NoteWritten() { last_written_ = clock_.Now(); }
  bool HasWrittenWithin(Duration time) const {
    const BootTime last = last_written_;
    return last != BootTime() && clock_.Now() - last < time;
  }

  // Returns false also if the store fails, because the next use of the chunk reports that.
  bool LacksChunk(ChunkId id);
  // Returns whether the chunk has suspect blocks that must stay as they are until another member
  // answers, because this server is the only active one. A change could adopt them.
  bool AwaitsOtherMember(const GroupRow& row, ChunkId id);
  // Returns whether the chunk has suspect blocks that a change would adopt although another member
  // may have them whole. In a group that serves, those were torn by a write that found no room.
  bool MustHealFirst(const GroupRow& row, ChunkId id);
  // Makes a write as durable as it asks to be.
  Status SyncAfterWrite(ChunkId id, v1::ReplicateRequest::Sync sync);
  // Stores the table's pools if they have changed, so that a restore of older metadata can find the
  // chunks that have moved there (rule E10).
  Status SavePools();
  // Visits the chunks of the group in the order of their ids, until `visit` fails.
  Status ForEachChunk(PgId group, ListScope scope,
                      const std::function<Status(const ChunkInfo&)>& visit);

 private:
  ChunkStore& store_;
  GroupTable& table_;
  ChunkGates gates_;
  OwnSpace space_;
  DamageList damage_;
  ProvisionalWrites provisional_{store_, gates_};
  SystemClock clock_;
  CopyThrottle throttle_{clock_};
  std::atomic<bool> failed_{false};
  std::atomic<BootTime> last_written_{BootTime()};
  absl::Mutex pools_mu_;
  bool is_saving_pools_ ABSL_GUARDED_BY(pools_mu_) = false;
  std::string saved_pools_ ABSL_GUARDED_BY(pools_mu_);
  DiskQueue queue_;  // It comes last, because its tasks use the rest.
};

}  // namespace cairn
