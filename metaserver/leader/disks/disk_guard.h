// Checks the stamps that disks show in their joins and heartbeats, and tells the registry and the
// MetadataGuard what they reveal (decision 0027).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/cluster.pb.h"
#include "metaserver/leader/disks/metadata_guard.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/disks/stamp_check.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// What a join may do.
struct JoinPermit {
  uint64_t required_incarnation = 0;  // As in JoinResponse. If it is not 0, nothing is committed.
  // As in JoinServerCommand. They are empty if the cluster cannot store them yet.
  uint64_t stamp_token = 0;
  uint64_t replaced_token = 0;
  std::string damage;
};

// Thread-safe. No call blocks on the log.
class DiskGuard {
 public:
  DiskGuard(ReplicatedState& state, ServerRegistry& registry, MetadataGuard& metadata)
      : state_(state), registry_(registry), metadata_(metadata) {}

  // This metaserver is about to lead. Other leaders may have replaced stamps meanwhile.
  void BeginTerm();

  // `known` is the id of the disk with the request's uuid, or 0. kWouldBlock: the disk is held back
  // and may ask again; kBusy: it only waits for the lease of its last process to end;
  // kStaleRequest: a disk without a stamp has been started again since.
  Result<JoinPermit> CheckJoin(const v1::JoinRequest& request, ServerId known,
                               const MapSnapshot& map);
  // Fails with kWouldBlock if the disk has a stamp of this cluster, and an id that these rows have
  // not given out yet or have given to another disk. `known` is as above.
  Status CheckIsNoStranger(const v1::JoinRequest& request, ServerId known, const MapSnapshot& map);
  // Returns the stamp in the disk's row, after its join was committed.
  Result<v1::DiskStamp> FinishJoin(ServerId disk);

  // Returns whether the disk is to replace its stamp now. kNotFound: it has to join again, and
  // hears the reason then. It reads a row only when the stamp has changed.
  Result<bool> CheckHeartbeat(const v1::HeartbeatRequest& request, const MapSnapshot& map);

 private:
  Result<v1::ServerRecord> LoadDiskRow(ServerId disk);
  Status HoldBack(const v1::JoinRequest& request, const v1::ServerRecord& row, Refusal::Kind kind,
                  Term term);
  JoinVerdict Judge(v1::JoinRequest request, const v1::ServerRecord& row, const MapSnapshot& map);
  void DeferEarlyStamp(ServerId disk, JoinPermit& permit);
  Status AwaitHolder(const v1::ServerRecord& row);
  void NoteMatch(ServerId disk, uint64_t token);

  ReplicatedState& state_;
  ServerRegistry& registry_;
  MetadataGuard& metadata_;
  absl::Mutex mu_;
  std::map<ServerId, uint64_t> tokens_ ABSL_GUARDED_BY(mu_);  // as read from the rows in this term
  // Another start waits with the same stamp. The value is true if the holder was heard since.
  std::map<ServerId, bool> contested_ ABSL_GUARDED_BY(mu_);
  std::set<ServerId> deferred_ ABSL_GUARDED_BY(mu_);  // They have joined and kept their stamp.
};

}  // namespace cairn
