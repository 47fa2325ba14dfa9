// The cluster map as it is applied now. It is kept up row by row (decision 0039).
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/cluster_version.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/placement/id_table.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// One state of the map. Immutable once the cache has given it out.
struct MapSnapshot {
  std::string cluster_id;
  uint64_t version = 0;
  std::map<PoolId, v1::Pool> pools;
  // The version of a group is its `changed_at`.
  IdTable<PgId, v1::PlacementGroup> groups;
  // The version of a server is one at which its address had its present value.
  IdTable<ServerId, v1::ServerRecord> servers;
  // The groups whose rows name a disk, in order. Its version here rises when one of them changes,
  // ceases to name it, or has a member with a new address.
  IdTable<ServerId, std::vector<PgId>> groups_by_disk;
  uint32_t next_server = 0;
  // While a restore is not confirmed, `groups` says nothing about what the disks hold.
  bool restoring = false;
  v1::RestoreState restore;
  std::string newer_disk;  // names a disk that shows this metadata to be outdated
  v1::Settings settings;
  uint32_t cluster_version = kFirstClusterVersion;
  uint64_t power_losses = 0;  // As in ListenResponse.

  // These keep versions and `groups_by_disk` right. REQUIRES: `version` includes the change.
  void PutGroup(v1::PlacementGroup group);
  void EraseGroup(PgId id);
  void PutServer(v1::ServerRecord record);

  static v1::ServerAddress AddressOf(const v1::ServerRecord& record);
  const v1::PlacementGroup* FindGroup(PgId id) const { return groups.Find(id); }
  const v1::ServerRecord* FindServer(ServerId id) const { return servers.Find(id); }
  // The pool with this id, or for 0 the first one; nullptr when there is none.
  const v1::Pool* FindPool(PoolId id) const;
  std::span<const PgId> GroupsOfDisk(ServerId disk) const;
  // How many copies the group's pool wants.
  uint32_t CopiesOf(const v1::PlacementGroup& group) const;
};

// Thread-safe.
class MapCache {
 public:
  explicit MapCache(ReplicatedState& state) : state_(state) { Update(nullptr); }

  // It never waits for a change to be parsed, and on a leader it is never older than a view.
  Result<std::shared_ptr<const MapSnapshot>> Get() const;
  // This is the state's MapObserver. Only the applying thread may call it.
  void Update(const RowChanges* rows);

 private:
  ReplicatedState& state_;
  mutable absl::Mutex mu_;
  Result<std::shared_ptr<const MapSnapshot>> snapshot_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
