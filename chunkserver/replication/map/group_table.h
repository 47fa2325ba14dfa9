// What this disk knows of the cluster map, and whether it may act on that: who is in which
// placement group at which epoch, where servers listen, and how long the lease lasts.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/cluster.pb.h"
#include "cairn/v1/common.pb.h"
#include "chunkserver/replication/core/group_row.h"
#include "common/clock.h"
#include "common/cluster_version.h"
#include "common/ids.h"
#include "common/status.h"
#include "rpc/pool_layout.h"

namespace cairn {

struct ServerLocation {
  ServerId id;
  v1::Endpoint frames;
  Incarnation incarnation;
  uint64_t scrub_order = 0;  // The number of the last scrub that an operator has ordered.
};

// Is told of everything that ends or extends the right to serve. The table's lock is held, so the
// observer knows of a change before any reader of the table does. It must be quick, and must not
// call the table.
class TableObserver {
 public:
  virtual ~TableObserver() = default;
  virtual void LeaseExtended(BootTime until) = 0;
  virtual void Revoked() = 0;
  virtual void GroupChanged(PgId group) = 0;
  virtual void AllGroupsChanged() = 0;
};

// Thread-safe.
class GroupTable {
 public:
  explicit GroupTable(const Clock& clock) : clock_(clock) {}

  void SetSelf(ServerId self, Incarnation incarnation);
  ServerId self() const;
  Incarnation incarnation() const;
  void SetBootId(std::string boot_id);
  std::string boot_id() const;

  // The lease never ends earlier than it did before, unless it is revoked.
  void ExtendLease(BootTime until);
  // From now on nothing is served, whatever the metaserver answers.
  void Revoke(std::string why);

  // Takes the newer groups, and the servers, pools and settings. `whole` says that these are all
  // changes up to map.version() that concern this disk. Otherwise map_version() stays as it is.
  void Apply(const v1::ClusterMap& map, bool whole);
  uint64_t map_version() const;
  // Counts the whole maps that were applied.
  uint64_t refreshes() const;

  // Only the rows of this disk's own groups are kept current. This asks for another one, once.
  void Want(PgId group);
  // Asks for those of these groups whose rows do not say yet whether their chunks may stay.
  void WantUnsettled(const std::vector<PgId>& stored);
  // Returns what the next heartbeat asks for, and forgets what was wanted.
  v1::OwnGroups TakeOwnGroups();

  // The cluster version, as the leader said last.
  void SetClusterVersion(uint32_t version) { cluster_version_ = version; }
  uint32_t cluster_version() const { return cluster_version_; }

  // The disks that hang or are on probation, as the leader said last.
  void SetAiling(std::vector<ServerId> servers);
  std::vector<ServerId> ailing() const;

  // kUnavailable: the lease has run out, so nothing may be served (rule C1).
  Status CheckLease() const;
  // Succeeds if this server may act in `group` at `epoch` now. Fails as CheckLease() does, or with
  // kStaleEpoch if this table knows another epoch or none. If it is behind, it asks for a refresh.
  Result<Assignment> CheckLeaseAndEpoch(PgId group, Epoch epoch) const;
  // Returns whether the lease has run out, but no longer ago than `quiet`, and this server was an
  // active member of the group until then. It has all that was written before that (rule F4).
  bool WasActiveWithin(PgId group, Duration quiet) const;
  // Returns the group at whatever epoch is known. It needs no lease.
  Assignment Current(PgId group) const;
  std::optional<ServerLocation> Locate(ServerId server) const;
  std::vector<ServerLocation> Servers() const;
  v1::Settings settings() const;
  // kUnavailable: the pool or its generation is not known yet, and a refresh was requested.
  Result<ChunkGroups> LocateChunk(const v1::Layout& layout, uint32_t index) const;
  std::optional<GroupSet> SetOf(const GroupRow& row) const;
  // Returns a map that has only the pools.
  v1::ClusterMap Pools() const;
  // The groups of which this server is the primary, and those in which it is active. Both sorted.
  std::vector<PgId> Led() const;
  std::vector<PgId> Kept() const;

  // These three are set before the servers start. The two functions run without a lock, on the
  // thread that caused them.
  void Watch(TableObserver* observer) { observer_ = observer; }
  void OnChange(std::function<void(const std::vector<PgId>&)> on_change);
  void OnWantRefresh(std::function<void()> refresh);
  void WantRefresh() const;

 private:
  std::vector<PgId> GroupsWhere(bool (*wanted)(OwnRole)) const;
  Assignment AssignmentOf(const GroupRowPtr& row) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Status LeaseStatus() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  std::function<void(const std::vector<PgId>&)> on_change_;
  std::function<void()> refresh_;
  TableObserver* observer_ = nullptr;
  std::atomic<uint32_t> cluster_version_{kFirstClusterVersion};
  mutable absl::Mutex mu_;
  ServerId self_ ABSL_GUARDED_BY(mu_);
  Incarnation incarnation_ ABSL_GUARDED_BY(mu_);
  std::string boot_id_ ABSL_GUARDED_BY(mu_);
  BootTime lease_until_ ABSL_GUARDED_BY(mu_);
  std::string revoked_ ABSL_GUARDED_BY(mu_);
  uint64_t map_version_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t refreshes_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_map<PgId, GroupRowPtr> groups_ ABSL_GUARDED_BY(mu_);
  std::map<PoolId, v1::Pool> pools_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<ServerId, ServerLocation> servers_ ABSL_GUARDED_BY(mu_);
  std::set<PgId> wanted_ ABSL_GUARDED_BY(mu_);
  v1::Settings settings_ ABSL_GUARDED_BY(mu_);
  std::vector<ServerId> ailing_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
