// Sends the joins of one disk, and keeps its stamp in step with its row on the metaservers
// (decision 0027). The stamp is replaced at every start, and again when chunks have changed.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/cluster.pb.h"
#include "chunkserver/replication/map/cluster_link.h"
#include "chunkserver/store/chunk_changes.h"
#include "common/clock.h"
#include "common/data_directory.h"
#include "common/thread_pool.h"

namespace cairn {

// A disk whose chunks change replaces its stamp so often. A copy of a directory is recognized as
// older once the stamp has been replaced after it was taken.
inline constexpr Duration kStampPeriod = std::chrono::seconds(30);

// The store tells it of changes, which it passes on to `next`. Thread-safe. Everything given to it
// must outlive it.
class DiskJoiner final : public ChunkChanges {
 public:
  DiskJoiner(DataDirectory& directory, MetaserverCaller& metaserver, const Clock& clock,
             ChunkChanges& next)
      : directory_(directory),
        metaserver_(metaserver),
        clock_(clock),
        next_(next),
        inherited_offer_(directory.inherited_offer() ? directory.stamp().offer : 0) {}
  ~DiskJoiner() override { Stop(); }

  void Begin(ChunkId id) override { next_.Begin(id); }
  void End(ChunkId id) override;

  // Makes one attempt, and may raise the incarnation in `request` and in the directory. Blocks.
  // kWouldBlock: the cluster holds the disk back; kBusy: try again. One thread calls it.
  // For a second after the disk was held back, it repeats that answer without asking.
  Status Join(v1::JoinRequest& request, v1::JoinResponse& response);

  void AddStamp(v1::HeartbeatRequest& request) const;
  // Begins to replace the stamp if that is due. It waits for no disk, so the lease is not at risk.
  void Heard(const v1::HeartbeatResponse& answer);
  // The disk leaves in order. If its chunks have changed, it tries once more to replace the stamp.
  void Leave();
  // Waits for the replacements that have begun. No other follows.
  void Stop();

 private:
  Status Exchange(v1::JoinRequest request, v1::JoinResponse& response);
  Status RaiseIncarnation(Incarnation at_least, v1::JoinRequest& request);
  Status Renew(v1::JoinRequest request);
  void BeginRenewal() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RenewInBackground(const v1::JoinRequest& joined);

  DataDirectory& directory_;
  MetaserverCaller& metaserver_;
  const Clock& clock_;
  ChunkChanges& next_;
  const uint64_t inherited_offer_;  // 0 if this start has drawn the offer
  Status held_back_;                // These two are confined to the thread that calls Join().
  BootTime next_join_;
  std::atomic<bool> changed_{false};  // since the last offer was drawn
  absl::Mutex mu_;
  std::optional<v1::JoinRequest> joined_ ABSL_GUARDED_BY(mu_);  // empty again after Leave()
  BootTime last_attempt_ ABSL_GUARDED_BY(mu_);
  BootTime next_warning_ ABSL_GUARDED_BY(mu_);
  int renewals_ ABSL_GUARDED_BY(mu_) = 0;  // queued or running
  bool renewal_failed_ ABSL_GUARDED_BY(mu_) = false;
  ThreadPool renewer_{"disk-stamp"};
};

}  // namespace cairn
