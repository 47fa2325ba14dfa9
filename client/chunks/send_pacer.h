// Slows bulk writes slightly while the mount also makes small reads. A link that is not quite full
// has no queue in which those reads would wait (decision 0053).
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace cairn::client {

// It alternates between measuring the full rate and pacing at kShare of it. Thread-compatible.
class SendPacer {
 public:
  static constexpr double kShare = 0.85;
  static constexpr Duration kMeasureTime = std::chrono::milliseconds(400);
  static constexpr Duration kPaceTime = std::chrono::seconds(5);
  static constexpr Duration kReaderIdleTime = std::chrono::seconds(1);

  // Starts pacing if the full rate is known, with a pause in which the bytes in flight drain.
  void NoteSmallRead(uint64_t in_flight_bytes, BootTime now);
  void NoteSent(uint64_t bytes, BootTime now);
  void NoteAcknowledged(uint64_t bytes, BootTime now, bool is_saturated);

  bool IsPacing(BootTime now) const;
  // Returns how long the next frame must wait.
  Duration Delay(BootTime now) const;

 private:
  Duration TimeFor(uint64_t bytes) const;

  BootTime last_small_read_;
  BootTime last_acknowledged_;
  BootTime measured_since_;
  uint64_t measured_bytes_ = 0;
  int measured_frames_ = 0;
  double full_rate_ = 0;  // Bytes per second; zero if it must be measured again.
  double paced_rate_ = 0;
  BootTime paced_until_;
  BootTime next_send_;
};

}  // namespace cairn::client
