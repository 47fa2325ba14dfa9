#include "client/chunks/send_scheduler.h"

#include <algorithm>
#include <utility>

namespace cairn::client {
namespace {

constexpr Duration kMinStallTime = std::chrono::seconds(2);
constexpr Duration kStallCheckPeriod = std::chrono::milliseconds(500);
// A frame that takes this long has waited in a queue, however little the mount has in flight.
constexpr Duration kSaturatedLatency = std::chrono::milliseconds(250);
// When a link collapses, the frames in flight share it and all finish late.
constexpr Duration kMaxAcknowledgementGap = std::chrono::seconds(20);

}  // namespace

void SendScheduler::Submit(QueuedFrame frame) {
  absl::ReleasableMutexLock lock(&mu_);
  if (stopped_) return;
  const bool is_alone = queue_.empty();
  queue_.Push(std::move(frame));
  if (!is_alone) return StartQueued();
  const std::optional<QueuedFrame> next = PopNext();
  lock.Release();
  if (next) next->start(OkStatus());
}

std::optional<QueuedFrame> SendScheduler::PopNext() {
  if (queue_.empty()) return std::nullopt;
  const BootTime now = SystemClock().Now();
  if (const Duration delay = pacer_.Delay(now); delay > Duration::zero()) {
    WakeAfter(delay, now);
    return std::nullopt;
  }
  if (queue_.in_flight_bytes() == 0) window_.meter().Resume(now);
  std::optional<QueuedFrame> frame =
      queue_.Pop({window_.MountBytes(), kMinStallTime + 4 * latency()}, now);
  frame ? pacer_.NoteSent(frame->load.bytes, now) : WakeAfter(kStallCheckPeriod, now);
  return frame;
}

void SendScheduler::StartQueued() {
  while (std::optional<QueuedFrame> frame = PopNext()) {
    senders_.Submit([start = std::move(frame->start)] { start(OkStatus()); });
  }
}

void SendScheduler::WakeAfter(Duration delay, BootTime now) {
  if (now < wake_at_ && wake_at_ <= now + delay) return;
  wake_at_ = now + delay;
  senders_.RunAfter(delay, [this] {
    absl::MutexLock lock(&mu_);
    StartQueued();
  });
}

void SendScheduler::OnAcknowledged(const FrameLoad& load, const FrameFeedback& feedback) {
  absl::MutexLock lock(&mu_);
  if (stopped_) return;
  const BootTime now = SystemClock().Now();
  const bool is_full = HasBacklog();
  window_.meter().Add(load.bytes, now, is_full || feedback.latency >= kSaturatedLatency);
  window_.NoteRoundTrip(feedback.round_trip);
  window_.NoteLatency(feedback.latency, feedback.service_us);
  window_.NoteFairRate(uint64_t{feedback.mean_mount_rate_kib} << 10);
  pacer_.NoteAcknowledged(load.bytes, now, is_full);
  last_acknowledged_ = now;
  latency_ = (7 * latency_.load() + feedback.latency) / 8;
  queue_.Finish(load, now);
  StartQueued();
}

void SendScheduler::OnFailed(const FrameLoad& load) {
  absl::MutexLock lock(&mu_);
  if (stopped_) return;
  queue_.Finish(load, std::nullopt);
  StartQueued();
}

void SendScheduler::OnUnreachable(ServerId primary, const Status& cause) {
  absl::MutexLock lock(&mu_);
  for (QueuedFrame& frame : queue_.RemoveAllFor(primary)) {
    senders_.Submit([start = std::move(frame.start), cause] { start(cause); });
  }
}

void SendScheduler::Hurry(InodeId inode) {
  absl::MutexLock lock(&mu_);
  queue_.Hurry(inode);
}

void SendScheduler::NoteSmallRead() {
  absl::MutexLock lock(&mu_);
  pacer_.NoteSmallRead(queue_.in_flight_bytes(), SystemClock().Now());
}

void SendScheduler::SetSingleHost(bool is_single_host) {
  absl::MutexLock lock(&mu_);
  window_.SetSingleHost(is_single_host);
}

void SendScheduler::Stop() {
  SendQueue dropped;
  {
    absl::MutexLock lock(&mu_);
    stopped_ = true;
    std::swap(dropped, queue_);
  }
  senders_.Stop();
}

// A small read can still get behind one frame, so paced frames are shorter.
WriteWindow SendScheduler::WindowOf(WriteLane lane) const {
  absl::MutexLock lock(&mu_);
  WriteWindow window = window_.ForLane(lane);
  if (window.frame_bytes > SendWindow::kChainedFrameBytes && pacer_.IsPacing(SystemClock().Now())) {
    window.frame_bytes = std::max(window.frame_bytes / 4, SendWindow::kChainedFrameBytes);
  }
  return window;
}

uint64_t SendScheduler::DirtyLimit() const {
  absl::MutexLock lock(&mu_);
  return window_.DirtyBytes();
}

bool SendScheduler::HasBacklog() const {
  return !queue_.empty() || queue_.in_flight_bytes() >= window_.LaneBytes() / 2;
}

uint32_t SendScheduler::RateToReport() const {
  absl::MutexLock lock(&mu_);
  return HasBacklog() && window_.IsCompeting() ? static_cast<uint32_t>(window_.rate() >> 10) : 0;
}

bool SendScheduler::IsDraining() const {
  absl::MutexLock lock(&mu_);
  return HasBacklog() && SystemClock().Now() - last_acknowledged() < kMaxAcknowledgementGap;
}

bool SendScheduler::HasQueuedFrames() const {
  absl::MutexLock lock(&mu_);
  return !queue_.empty();
}

}  // namespace cairn::client
