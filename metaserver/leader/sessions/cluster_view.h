// What the namespace asks of the cluster part of the metaserver, and no more.
#pragma once

#include <cstdint>
#include <functional>

#include "cairn/v1/common.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

namespace v1 {
class ExplainWaitsResponse;
class WhereResponse;
}  // namespace v1

// Room for files' bytes, copies taken into account: what fits while the disks are kept in
// balance. kUnavailable: not known yet. Thread-safe; must answer from memory.
class ClusterSpace {
 public:
  struct Space {
    uint64_t total_bytes = 0;
    uint64_t available_bytes = 0;
    bool has_full_disk = false;  // A disk that writes cannot avoid is more than 98 % full.
  };
  virtual ~ClusterSpace() = default;
  virtual Result<Space> CurrentSpace() const = 0;
  // It differs only if this pool or the default one has a disk class, or this one a code.
  virtual Result<Space> SpaceOf(PoolId /*pool*/) const { return CurrentSpace(); }
  // Whether some disk is, and its groups cannot go elsewhere: mounts should not hold writes back.
  virtual bool NearFull() const = 0;
};

// Makes a pool's placement groups on first use, and tells mounts of them. Thread-safe.
class PlacementGroups {
 public:
  virtual ~PlacementGroups() = default;
  // `done` runs once: at once when the pool has its groups, else when they are committed.
  // kUnavailable: too few servers are alive, and how many are missing; kNotFound: no such pool.
  virtual void Ensure(PoolId pool, std::function<void(Status)> done) = 0;
  // Takes the times in which disks have answered a mount (decision 0036).
  virtual void NoteReadTimes(const v1::ActivityReport& /*report*/) {}
  // Adds the versions and the disk latencies, from memory.
  virtual void DescribeServers(bool /*with_addresses*/,
                               v1::ExplainWaitsResponse& /*response*/) const {}
  // As in RenewSessionResponse.
  virtual uint64_t ShareLoadRate(SessionId /*session*/, bool /*is_loading*/) { return 0; }
  // As in ListenResponse.
  virtual uint64_t CountPowerLosses() const { return 0; }
  // Returns a page of the map, from memory.
  virtual Result<v1::ClusterMap> FetchMap(const v1::FetchMapRequest& request) const = 0;
  // Says which layout the inode has, and which groups hold its chunks.
  virtual Status Locate(InodeId /*inode*/, v1::WhereResponse& /*where*/) const {
    return {ErrorCode::kUnimplemented, "no cluster map is available"};
  }
};

}  // namespace cairn
