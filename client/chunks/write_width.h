// Finds out whether one chunk at a time fills the mount's own link (decision 0034). If it does,
// more chunks only lengthen the queue on that link, in which the mount's small calls wait too.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace cairn::client {

// It measures the rate with many chunks, and then tries one. It stays with one while the rate is
// the same. Each try that fails doubles the time until the next. Thread-compatible.
class WriteWidth {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(250);
  // These count intervals. The first wide one is not measured.
  static constexpr int kMinWideIntervals = 3;
  static constexpr int kMaxWideIntervals = 240;
  static constexpr int kMaxNarrowIntervals = 240;

  bool is_narrow() const { return is_narrow_; }
  void NoteAcknowledged(uint64_t bytes, BootTime now);

 private:
  void EndWideInterval(double rate);
  void EndNarrowInterval(double rate);

  BootTime interval_began_;
  BootTime last_acknowledged_;
  uint64_t bytes_ = 0;
  bool is_narrow_ = false;
  int intervals_ = 0;  // since the last change of is_narrow_
  int wide_intervals_ = kMinWideIntervals;
  double wide_rate_ = 0;
  double narrow_rate_ = 0;
};

}  // namespace cairn::client
