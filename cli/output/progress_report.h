// Shows how far a long step of a verb is.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "cli/output/output.h"
#include "cli/output/progress_line.h"
#include "common/clock.h"

namespace cairn {

struct ProgressStep {
  std::string what;  // "checking"
  std::string unit;  // "bytes", "seconds", or a plural such as "chunks"
  uint64_t done = 0;
  uint64_t total = 0;          // 0 if it is not known.
  bool may_end_early = false;  // `total` is only an upper bound.
};

// "[##########----------] 50 %"
std::string PercentBar(uint64_t percent);

// It is silent for the first two seconds. Then it writes to the error stream: a bar on a terminal,
// a line every ten seconds in a pipe, or a line of JSON every second. Confined to one thread.
class ProgressReport {
 public:
  static constexpr Duration kSilentTime = std::chrono::seconds(2);

  // REQUIRES: `console` and `clock` outlive it.
  ProgressReport(const Console& console, const Clock& clock, bool json);

  // This is cheap enough to be called for every record.
  void Show(const ProgressStep& step);
  // Takes the bar away, before something else is printed.
  void Clear() { line_.Clear(); }

 private:
  double RateOf(const ProgressStep& step) const;
  void Print(const ProgressStep& step);

  const Console errors_;
  const Clock& clock_;
  const bool json_;
  ProgressLine line_;
  BootTime next_print_;
  std::string what_;
  std::deque<std::pair<BootTime, uint64_t>> recent_;  // The rate is that of these samples.
};

}  // namespace cairn
