// Decides when writes make way for the mount's small reads (decision 0034). If its own link is the
// limit, one chunk with a few frames fills it too, and leaves no queue in which those would wait.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace cairn::client {

// It measures the rate with many chunks, and tries one when small reads come. It stays with one
// while the rate is about the same, with as few eighths of its window as that needs. Each try that
// fails doubles the time until the next.
// Thread-compatible.
class WriteWidth {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(250);
  // These count intervals. The first wide one is not measured.
  static constexpr int kMinWideIntervals = 3;
  static constexpr int kMaxWideIntervals = 240;
  static constexpr int kMaxNarrowIntervals = 240;
  static constexpr int kFewestEighths = 2;
  static constexpr int kMostEighths = 4;

  bool is_narrow() const { return is_narrow_; }
  int narrow_eighths() const { return narrow_eighths_; }
  void NoteSmallRead(BootTime now) { last_small_read_ = now; }
  void NoteAcknowledged(uint64_t bytes, BootTime now);

 private:
  void Begin(bool is_narrow, BootTime now);
  void EndNarrowInterval(double rate, BootTime now);

  BootTime interval_began_;
  BootTime last_acknowledged_;
  BootTime last_small_read_;
  uint64_t bytes_ = 0;
  bool is_narrow_ = false;
  int narrow_eighths_ = kFewestEighths;
  int intervals_ = 0;  // since the last change of is_narrow_
  int wide_intervals_ = kMinWideIntervals;
  double wide_rate_ = 0;
  double narrow_rate_ = 0;
};

}  // namespace cairn::client
