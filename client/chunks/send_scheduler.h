// Flow control for all writes of a mount (decision 0053). Frames wait here, where no timeout runs,
// instead of in sockets and servers.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/chunks/send_pacer.h"
#include "client/chunks/send_queue.h"
#include "client/chunks/send_window.h"
#include "common/thread_pool.h"

namespace cairn::client {

struct FrameFeedback {
  Duration latency{0};
  Duration round_trip{0};  // Of the network to the primary; zero if unknown.
  // From the WriteChunkResponse.
  uint32_t mean_mount_rate_kib = 0;
  uint64_t service_us = 0;
};

// Thread-safe. Its lock is a leaf, and no frame is started under it.
class SendScheduler {
 public:
  explicit SendScheduler(std::optional<uint64_t> lane_bytes) : window_(lane_bytes) {}

  // Starts the frame on this thread if the window has space, and else later on another. A frame
  // that is started with OK must be ended with one of the next two calls.
  void Submit(QueuedFrame frame);
  void OnAcknowledged(const FrameLoad& load, const FrameFeedback& feedback);
  void OnFailed(const FrameLoad& load);
  // Fails the queued frames of a primary, so that they do not time out one window after another.
  void OnUnreachable(ServerId primary, const Status& cause);

  // A caller waits for the queued frames of this file.
  void Hurry(InodeId inode);
  // A small read goes to another host.
  void NoteSmallRead();
  void SetSingleHost(bool is_single_host);
  // Drops the queued frames without starting them.
  void Stop();

  WriteWindow WindowOf(WriteLane lane) const;
  // Returns how many buffered bytes would drain within SendWindow::kDrainTime.
  uint64_t DirtyLimit() const;
  // Returns the mount_rate_kib for a WriteChunkRequest.
  uint32_t RateToReport() const;
  bool HasQueuedFrames() const;
  // Returns whether the window is in use, and frames were acknowledged recently.
  bool IsDraining() const;
  BootTime last_acknowledged() const { return last_acknowledged_; }
  // Recent time from sending a frame to its acknowledgement.
  Duration latency() const { return latency_; }

 private:
  bool HasBacklog() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  std::optional<QueuedFrame> PopNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StartQueued() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WakeAfter(Duration delay, BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  std::atomic<BootTime> last_acknowledged_{BootTime()};
  std::atomic<Duration> latency_{Duration::zero()};
  mutable absl::Mutex mu_;
  SendQueue queue_ ABSL_GUARDED_BY(mu_);
  SendWindow window_ ABSL_GUARDED_BY(mu_);
  SendPacer pacer_ ABSL_GUARDED_BY(mu_);
  BootTime wake_at_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // The mount's other threads may all be waiting for the metaserver.
  ThreadPool senders_{"client-send", 2};
};

}  // namespace cairn::client
