// What a disk says to the leader and remembers of its answers. It stores no bytes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/inlined_vector.h"
#include "cairn/v1/cluster.pb.h"
#include "chunkserver/replication/map/usage_pacer.h"
#include "common/clock.h"

namespace cairn::bench {

// The bytes that the groups of all pools hold, by their ids.
class GroupBytes {
 public:
  explicit GroupBytes(uint64_t mean) : mean_(mean) {}
  // Groups differ by up to a fifth.
  uint64_t Of(uint32_t group) const;

 private:
  uint64_t mean_;
};

// Thread-compatible.
class SimulatedDisk {
 public:
  SimulatedDisk(uint32_t number, uint32_t host, uint64_t total_bytes, GroupBytes bytes)
      : number_(number), host_(host), total_bytes_(total_bytes), bytes_(bytes) {}

  uint32_t id() const { return id_; }
  uint32_t host() const { return host_; }
  uint64_t total_bytes() const { return total_bytes_; }
  uint64_t stored_bytes() const { return sums_.stored_bytes; }
  // Counts the groups that it leads and that lack a copy or have one too many.
  int unsettled_groups() const { return sums_.unsettled_groups; }

  // It forgets the map, as a new process would.
  void Restart();
  v1::JoinRequest MakeJoin(uint32_t first_disk_of_host) const;
  void TakeJoin(const v1::JoinResponse& response) { id_ = response.server(); }
  v1::HeartbeatRequest MakeHeartbeat(BootTime now);
  // Returns whether the answer is a lease.
  bool TakeHeartbeat(const v1::HeartbeatResponse& response);
  void TakeRows(const v1::ClusterMap& map, BootTime now);

  // These return what it has to tell as a primary.
  v1::ActivateGroupsRequest MakeActivations() const;
  // `incarnation_of` returns 0 for a disk that is down.
  std::vector<v1::MemberSyncedRequest> MakeSyncs(
      BootTime begun_before, const std::function<uint64_t(uint32_t)>& incarnation_of) const;
  uint64_t incarnation() const { return incarnation_; }

 private:
  struct Member {
    uint32_t server = 0;
    v1::MemberState state = v1::MEMBER_NONE;
  };
  struct Row {
    uint64_t epoch = 0;
    bool is_activated = false;
    bool leads = false;
    bool is_active = false;
    BootTime since;
    absl::InlinedVector<Member, 4> members;
  };
  // These follow from the rows. They are kept because all disks share one thread here.
  struct Sums {
    std::vector<uint32_t> held;
    uint64_t led_groups = 0;
    uint64_t stored_bytes = 0;
    int unsettled_groups = 0;
  };

  void SumUp();

  const uint32_t number_;
  const uint32_t host_;
  const uint64_t total_bytes_;
  const GroupBytes bytes_;
  uint32_t id_ = 0;
  uint64_t incarnation_ = 1;
  uint64_t map_version_ = 0;
  std::optional<std::pair<uint32_t, uint64_t>> paging_;  // The cursor and the first version.
  uint64_t fences_known_ = 0;
  uint32_t token_key_known_ = 0;
  absl::btree_map<uint32_t, Row> rows_;
  Sums sums_;
  UsagePacer usage_pacer_;
};

}  // namespace cairn::bench
