// Says for which disks callers wait much longer than for the others (decision 0036). That is only a
// reason to test a disk: it may be busy, or the caller may be slow or wrong.
#pragma once

#include <array>
#include <map>

#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// Calls are compared only with calls of their kind, by the wait for one call or for 128 KiB.
// Pure. Thread-compatible.
class WaitTimes {
 public:
  // Mounts report reads, and disks report writes.
  enum class Caller { kMount, kDisk };

  // A suspect makes callers wait this many times as long as the median of the other disks,
  static constexpr double kSuspectRatio = 4;
  // and at least this long for one call or for 128 KiB,
  static constexpr Duration kShortestWait = std::chrono::milliseconds(10);
  // or this long if the calls may be flushes or there are hardly any others to compare with,
  static constexpr Duration kShortestDoubtfulWait = std::chrono::milliseconds(50);
  // and lately at least this long in sum.
  static constexpr Duration kLeastEvidence = std::chrono::milliseconds(300);

  void Note(Caller caller, const v1::DiskTimes& times, BootTime now);
  void Forget(ServerId disk) { disks_.erase(disk); }

  // Returns by how much each suspect exceeds the limit. Every value is at least 1.
  std::map<ServerId, double> Suspects(BootTime now) const;

 private:
  enum Kind { kSmallRead, kLargeRead, kOvertakenRead, kSmallWrite, kLargeWrite, kKinds };
  // Both sums fade, so that their ratio follows the latest calls.
  struct Sums {
    double wait_seconds = 0;
    double work = 0;
    BootTime noted;

    void Add(double more_seconds, double more_work, BootTime now);
  };

  void AddSuspects(Kind kind, BootTime now, std::map<ServerId, double>& suspects) const;

  std::map<ServerId, std::array<Sums, kKinds>> disks_;
};

}  // namespace cairn
