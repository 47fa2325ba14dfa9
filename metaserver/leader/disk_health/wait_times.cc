#include "metaserver/leader/disk_health/wait_times.h"

#include <algorithm>
#include <cmath>
#include <vector>

namespace cairn {
namespace {

constexpr Duration kWaitsHalveIn = std::chrono::seconds(2);
// Older calls say nothing about how fast the other disks are now.
constexpr Duration kWaitsLast = std::chrono::seconds(60);
// An overtaken read may have been given up early, so it counts as a wait of this length.
constexpr double kOvertakenSeconds = 0.1;
// No report counts for more, so that an absurd one soon fades.
constexpr double kMostReportedSeconds = 1000;
constexpr double kMostReportedWork = 1e6;
constexpr double kBytesPerUnitOfWork = 128 << 10;

double InSeconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

double FadingOver(Duration time) {
  return std::exp2(-InSeconds(time) / InSeconds(kWaitsHalveIn));
}

// Calls that are still unanswered are only in `busy_us`.
double WaitSecondsOf(const v1::CallTimes& times) {
  return static_cast<double>(std::max(times.wait_us(), times.busy_us())) / 1e6;
}

}  // namespace

void WaitTimes::Sums::Add(double more_seconds, double more_work, BootTime now) {
  if (more_seconds == 0 && more_work == 0) return;
  const double fading = FadingOver(now - noted);
  wait_seconds = wait_seconds * fading + std::min(more_seconds, kMostReportedSeconds);
  work = work * fading + std::min(more_work, kMostReportedWork);
  noted = now;
}

void WaitTimes::Note(Caller caller, const v1::DiskTimes& times, BootTime now) {
  std::array<Sums, kKinds>& sums = disks_[ServerId(times.server())];
  const bool reads = caller == Caller::kMount;
  const double small_calls = times.small().calls();
  const double large_work = static_cast<double>(times.large().bytes()) / kBytesPerUnitOfWork;
  sums[reads ? kSmallRead : kSmallWrite].Add(WaitSecondsOf(times.small()), small_calls, now);
  sums[reads ? kLargeRead : kLargeWrite].Add(WaitSecondsOf(times.large()), large_work, now);
  if (!reads) return;
  sums[kOvertakenRead].Add(kOvertakenSeconds * times.overtaken(),
                           small_calls + times.large().calls(), now);
}

void WaitTimes::AddSuspects(Kind kind, BootTime now, std::map<ServerId, double>& suspects) const {
  const auto wait_of = [](const Sums& sums) {
    return sums.wait_seconds / std::max(sums.work, 1.0);
  };
  std::vector<double> waits;
  for (const auto& [disk, kinds] : disks_) {
    const Sums& sums = kinds[kind];
    const bool was_called = sums.work > 0 || sums.wait_seconds > 0;
    if (was_called && now - sums.noted <= kWaitsLast) waits.push_back(wait_of(sums));
  }
  // A suspect is in the upper half, so this is the median of the others.
  std::ranges::sort(waits);
  const double median = waits.size() < 2 ? 0 : waits[(waits.size() - 2) / 2];
  const bool is_doubtful = kind == kSmallWrite || waits.size() < 3;
  const double limit = std::max(kSuspectRatio * median,
                                InSeconds(is_doubtful ? kShortestDoubtfulWait : kShortestWait));
  for (const auto& [disk, kinds] : disks_) {
    const Sums& sums = kinds[kind];
    if (wait_of(sums) < limit) continue;
    if (sums.wait_seconds * FadingOver(now - sums.noted) < InSeconds(kLeastEvidence)) continue;
    suspects[disk] = std::max(suspects[disk], wait_of(sums) / limit);
  }
}

std::map<ServerId, double> WaitTimes::Suspects(BootTime now) const {
  std::map<ServerId, double> suspects;
  for (int kind = 0; kind < kKinds; ++kind) AddSuspects(static_cast<Kind>(kind), now, suspects);
  return suspects;
}

}  // namespace cairn
