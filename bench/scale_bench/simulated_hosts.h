// Hosts of simulated disks. Each host has one connection to the leader, over which its disks join,
// send their heartbeats in one call, and report what they do as primaries.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "bench/scale_bench/simulated_disk.h"
#include "common/periodic_thread.h"
#include "rpc/channel.h"
#include "rpc/poller.h"

namespace cairn::bench {

inline constexpr uint32_t kDisksPerHost = 12;

// What has happened since the last look.
struct Observations {
  Duration longest_call{};
  uint64_t lapsed_leases = 0;
  uint64_t failed_heartbeats = 0;
  uint64_t largest_answer_bytes = 0;
  // Bytes of the groups that were copied, by the disk that got them and by the one that led them.
  std::map<uint32_t, uint64_t> received;
  std::map<uint32_t, uint64_t> sent;
};

struct DiskFill {
  uint64_t stored_bytes = 0;
  uint64_t total_bytes = 0;
};

// Thread-safe.
class SimulatedHosts {
 public:
  SimulatedHosts(Address leader, std::shared_ptr<const TlsContext> tls, GroupBytes bytes);
  ~SimulatedHosts();

  // Its disks have joined on return.
  Status AddHost(uint32_t disks, uint64_t bytes_of_disk);
  void KillHost(uint32_t host);
  // Restarts the first disk of the host. It has joined again on return.
  Status RestartDisk(uint32_t host);

  Observations TakeObservations();
  // Counts the groups in which something has to happen, and the disks that have no lease.
  int CountUnsettled() const;
  // When a disk was last sent a row.
  BootTime last_change() const;
  // Of the disks that run, in the order in which they came.
  std::vector<DiskFill> ListFills() const;

 private:
  struct Slot {
    SimulatedDisk disk;
    std::shared_ptr<Channel> channel;
    bool runs = false;
    BootTime lease_until{};
    bool awaits_answer = false;
  };
  using Host = std::vector<Slot*>;

  Status Join(Slot& slot, uint32_t first_disk_of_host);
  void SendDueHeartbeats();
  void SendBatch(const Host& host);
  // Sends the heartbeat of a disk that cannot wait for the next batch.
  void SendAlone(Slot& slot);
  // `response` is null if none came.
  void TakeHeartbeat(Slot& slot, uint64_t incarnation, BootTime sent,
                     const v1::HeartbeatResponse* response);
  void Report(Slot& slot);
  void ReportSync(Slot& slot, const v1::MemberSyncedRequest& request);

  const Address leader_;
  const std::shared_ptr<const TlsContext> tls_;
  const GroupBytes bytes_;
  const std::shared_ptr<Poller> poller_ = Poller::Start("disks");
  mutable absl::Mutex mu_;
  std::deque<Slot> slots_ ABSL_GUARDED_BY(mu_);
  std::vector<Slot*> by_id_ ABSL_GUARDED_BY(mu_);
  std::multimap<BootTime, Host> due_ ABSL_GUARDED_BY(mu_);
  uint32_t host_count_ ABSL_GUARDED_BY(mu_) = 0;
  Observations seen_ ABSL_GUARDED_BY(mu_);
  BootTime last_change_ ABSL_GUARDED_BY(mu_){};
  PeriodicThread thread_;
};

}  // namespace cairn::bench
