#include "client/chunks/send_pacer.h"

#include <algorithm>
#include <utility>

namespace cairn::client {
namespace {

constexpr int kMinMeasuredFrames = 16;
// A sender that wakes up late may catch up by this much.
constexpr Duration kPacingSlack = std::chrono::milliseconds(4);

}  // namespace

bool SendPacer::IsPacing(BootTime now) const {
  return now < paced_until_ && now - last_small_read_ < kReaderIdleTime;
}

Duration SendPacer::Delay(BootTime now) const {
  return IsPacing(now) && next_send_ > now ? next_send_ - now : Duration::zero();
}

Duration SendPacer::TimeFor(uint64_t bytes) const {
  return Duration(static_cast<int64_t>(static_cast<double>(bytes) / paced_rate_ * 1e9));
}

void SendPacer::NoteSmallRead(uint64_t in_flight_bytes, BootTime now) {
  last_small_read_ = now;
  if (full_rate_ == 0 || now - last_acknowledged_ > kMeasureTime) return;
  paced_rate_ = kShare * std::exchange(full_rate_, 0);
  paced_until_ = now + kPaceTime;
  next_send_ = now + TimeFor(in_flight_bytes);
}

void SendPacer::NoteSent(uint64_t bytes, BootTime now) {
  if (IsPacing(now)) next_send_ = std::max(next_send_, now + -kPacingSlack) + TimeFor(bytes);
}

void SendPacer::NoteAcknowledged(uint64_t bytes, BootTime now, bool is_saturated) {
  const bool has_stalled = now - std::exchange(last_acknowledged_, now) > kMeasureTime;
  measured_bytes_ += bytes;
  const std::chrono::duration<double> time = now - measured_since_;
  if (!is_saturated || has_stalled || IsPacing(now)) {
    full_rate_ = 0;
  } else if (++measured_frames_ >= kMinMeasuredFrames && time >= kMeasureTime) {
    full_rate_ = static_cast<double>(measured_bytes_) / time.count();
  } else {
    return;
  }
  measured_since_ = now;
  measured_bytes_ = 0;
  measured_frames_ = 0;
}

}  // namespace cairn::client
