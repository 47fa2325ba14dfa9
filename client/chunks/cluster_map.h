// The mount's copy of the cluster map: which server is primary of a chunk's placement group.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/synchronization/mutex.h"
#include "client/metadata/metadata_client.h"
#include "client/route.h"
#include "common/ids.h"
#include "rpc/address.h"

namespace cairn::client {

// Returns the placement group of chunk `index`. rpc/locate.h chooses it from the pool
// generation that the file was created in. Returns kUnavailable if no group of that generation is
// known.
Result<PgId> GroupOf(const v1::Layout& layout, const v1::Pool& pool, uint32_t index);

// Thread-safe.
class ClusterMapCache {
 public:
  // Without a `rack`, the mount is in that of a chunkserver on its host, if there is one.
  ClusterMapCache(MetadataClient* metadata, bool allow_unix, std::string rack = "")
      : metadata_(metadata), allow_unix_(allow_unix), rack_(std::move(rack)) {}

  // The observer gets the old address of a server that has moved, or has changed between its port
  // and its socket. It must not block. Set it before the first call.
  void OnAddressReplaced(std::function<void(const Address&)> observer) {
    on_address_replaced_ = std::move(observer);
  }

  // Returns the route from the cached map. Returns kUnavailable if the route is unknown or the
  // group has no active member, and kIoError if the group's data was declared lost.
  Result<Route> Get(const v1::Layout& layout, uint32_t index) const;
  // Returns the copies that may answer a read which is addressed with this route. The primary is
  // first, and it is alone while the cluster's version lets no replica answer.
  std::vector<Copy> GetCopies(const Route& route) const;
  // Returns the disks that can answer a read in the cell of this block of a coded chunk. The first
  // counts as the primary, and all have the group of the cell's part. REQUIRES: Get() has
  // succeeded.
  std::vector<Copy> GetCopiesOfCell(const v1::Layout& layout, uint32_t index, uint32_t block) const;
  bool IsCoded(const v1::Layout& layout) const;
  Distance GetDistance(ServerId server) const;
  // Returns the active members of the route's group, its primary first.
  absl::InlinedVector<ServerId, 4> GetMembers(const Route& route) const;
  // Returns whether chunkservers are known, and all of them run on the mount's host.
  bool IsSingleHost() const { return is_single_host_; }
  // A mount that meets no failure would never hear of a new cluster version, or that a slow disk
  // has recovered. This returns true to one caller when the map is old, and that caller refreshes
  // it.
  bool ClaimRefresh();
  // Returns the chunk's group even if it has no route, or 0 if the map lacks the file's pool.
  PgId GetGroup(const v1::Layout& layout, uint32_t index) const;
  // Returns the epoch before which the chunk's group has last lost power, or 0.
  Epoch GetPowerLoss(const v1::Layout& layout, uint32_t index) const;
  // Returns whether the chunk's group was retired, because no file had data in it any more.
  bool IsRetired(const v1::Layout& layout, uint32_t index) const;
  bool HasSeveralPools() const;
  bool has_retired_groups() const { return has_retired_groups_; }
  uint64_t power_losses() const { return power_losses_; }  // As in ListenResponse.
  // Fetches the map if it lacks the layout's groups.
  Status Learn(const v1::Layout& layout, Deadline deadline);
  // Works like Get, but fetches the map first if the pool is unknown.
  Result<Route> Locate(const v1::Layout& layout, uint32_t index, Deadline deadline);
  // Ensures that the map is not older than `moment` and has the layout's groups, which are created
  // on first use. Callers that wait for the same groups share one fetch. Without a `source` the
  // leader is asked.
  using Source = std::function<Result<v1::ClusterMap>(const v1::FetchMapRequest&)>;
  Status Refresh(BootTime moment, const v1::Layout& layout, Deadline deadline,
                 const Source& source = nullptr);
  // Applies a full map, an incremental update, or a page of either.
  void Apply(const v1::ClusterMap& map);

 private:
  struct Server {
    Address address;
    std::string rack;
    bool on_own_host = false;
  };
  // A large cluster has hundreds of thousands of these.
  struct Group {
    Epoch epoch;
    Epoch power_lost;
    bool lost = false;
    bool is_retired = false;
    absl::InlinedVector<uint32_t, 4> active;  // The primary is first.
  };
  // A fetch in several pages. One that has failed goes on from here.
  struct Paging {
    v1::MapCursor after;
    uint64_t version = 0;  // of its first page
  };

  // Returns whether the map is now as new as it was when the call began.
  Result<bool> FetchPages(PoolId pool, Deadline deadline, const Source& source);
  void ApplyGroups(const v1::ClusterMap& map) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NotePage(const v1::ClusterMap& map) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Result<Route> RouteOf(PgId group) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Distance DistanceTo(const Server& server) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool Knows(const v1::Layout& layout) const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  MetadataClient* const metadata_;
  const bool allow_unix_;
  std::function<void(const Address&)> on_address_replaced_;
  std::atomic<bool> is_single_host_{false};
  std::atomic<uint64_t> power_losses_{0};
  std::atomic<bool> has_retired_groups_ = false;
  mutable absl::Mutex mu_;
  std::string rack_ ABSL_GUARDED_BY(mu_);
  uint32_t cluster_version_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_set<uint32_t> slow_disks_ ABSL_GUARDED_BY(mu_);
  BootTime refresh_claimed_ ABSL_GUARDED_BY(mu_);
  uint64_t version_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<Paging> paging_ ABSL_GUARDED_BY(mu_);
  bool fetching_ ABSL_GUARDED_BY(mu_) = false;
  BootTime fresh_at_ ABSL_GUARDED_BY(mu_);  // The last successful fetch was sent at this time.
  absl::flat_hash_map<uint32_t, v1::Pool> pools_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint32_t, Group> groups_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint32_t, Server> servers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
