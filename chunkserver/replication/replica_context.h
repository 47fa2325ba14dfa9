// What the paths of replication share. All of it outlives them.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/chunk_gate.h"
#include "chunkserver/replication/cluster_reports.h"
#include "chunkserver/replication/copy_board.h"
#include "chunkserver/replication/copy_pace.h"
#include "chunkserver/replication/damage_list.h"
#include "chunkserver/replication/epoch_barrier.h"
#include "chunkserver/replication/fence_list.h"
#include "chunkserver/replication/group_table.h"
#include "chunkserver/replication/member_faults.h"
#include "chunkserver/replication/peers.h"
#include "chunkserver/replication/primary_groups.h"
#include "chunkserver/store/chunk_store.h"
#include "common/thread_pool.h"

namespace cairn {

// Room on the own disk for writes that are yet to be admitted: without the store's reserve for
// those that are ordered already, and without what may be admitted before this is asked for again,
// here and at the primaries of other groups (rule C7). 0: full. Thread-safe.
class OwnSpace {
 public:
  static constexpr Duration kAskEvery = std::chrono::milliseconds(100);
  static constexpr uint64_t kAdmittedUnseen = 64u << 20;
  explicit OwnSpace(ChunkStore& store) : store_(store) {}
  uint64_t available_bytes();
  bool near_full();
  bool short_of_inodes();  // They bound the room, and not the bytes.
  bool copies_on_write();

 private:
  struct Room {
    uint64_t available_bytes = UINT64_MAX;
    bool near_full = false;
    bool short_of_inodes = false;
    bool copies_on_write = false;
  };
  Room Ask();
  ChunkStore& store_;
  SystemClock clock_;
  absl::Mutex mu_;
  BootTime asked_ ABSL_GUARDED_BY(mu_);
  Room room_ ABSL_GUARDED_BY(mu_);
};

// How long a restarted primary waits for its witnesses (decision 0026).
struct WitnessPatience {
  // For all of them. They may be starting too, after all servers were killed at once.
  Duration all = std::chrono::seconds(3);
  // For the first one. After that it serves alone, because the others may be gone for good.
  Duration first = std::chrono::seconds(10);
  // After a loss of power they were all back a moment ago (rule C3).
  Duration first_after_power_loss = std::chrono::seconds(60);
  // For the catch-up of a partner, in one group and summed over all groups of this process.
  Duration partner = std::chrono::seconds(5);
  Duration all_partners = std::chrono::seconds(40);
  // For a member that has the chunk of a suspect block, while an empty one waits for its copy.
  Duration holder = std::chrono::minutes(10);
};

struct ReplicaContext {
  ReplicaContext(ChunkStore& the_store, GroupTable& the_table, Peers& the_peers,
                 ClusterReports& the_reports, ChunkChanges& changes = NoChunkChanges());
  ~ReplicaContext();
  // Those that use what is in the paths must have ended before the paths do.
  void StopWorkers();

  // Looks at what the store answered: a disk that failed is not trusted again, this server stops
  // serving and lets the cluster remove it.
  void HeardStore(const Status& status);
  // Returns false also if the store fails, because the next use of the chunk reports that.
  bool LacksChunk(ChunkId id);
  // Returns whether the chunk has suspect blocks that stay as they are until another member
  // answers, because this server is the only active one. A change could adopt them.
  bool AwaitsOtherMember(const Group& group, ChunkId id);
  Status SyncAfterWrite(ChunkId id, v1::ReplicateRequest::Sync sync);
  // What a write is answered with. Writers are told before a disk of the group is full, so that the
  // write that meets it waits for its own answer.
  v1::WriteChunkResponse WriteAnswer(PgId group);

  ChunkStore& store;
  GroupTable& table;
  Peers& peers;
  ClusterReports& reports;
  ChunkGates gates;
  PrimaryGroups primaries;
  EpochBarrier barrier;
  FenceList fences;
  DamageList damage;
  OwnSpace space;
  CopyBoard copies;
  SystemClock clock;
  CopyPace pace{clock};
  WitnessPatience witness_patience;  // constant once a group is known
  // A group does not wait for the catch-up of a witness that lacks more. Also constant.
  uint64_t most_lacking_bytes = uint64_t{256} << 20;
  std::atomic<bool> disk_failed{false};
  // Work that only waits for the disk; what others copy here, apart from what clients wait for;
  // work that waits for peers in the path of an operation; what has to end before a group serves;
  // long work over whole groups. Apart, so that none of them keeps another from ending.
  ThreadPool disk{"chunk-disk", 4};
  ThreadPool installs{"chunk-install", 2};
  ThreadPool urgent{"chunk-urgent", 4};
  ThreadPool takeovers{"chunk-takeover", 4};
  ThreadPool background{"chunk-copy", 4};
  MemberFaults faults;
};

}  // namespace cairn
