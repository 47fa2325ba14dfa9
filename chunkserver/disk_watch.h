// Notices that a disk hangs: a call of its file layer does not return (decision 0032).
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "chunkserver/call_watch.h"
#include "common/clock.h"
#include "common/file.h"
#include "common/periodic_thread.h"

namespace cairn {

inline constexpr Duration kDiskHangsAfter = std::chrono::seconds(15);
inline constexpr Duration kDiskProbePeriod = std::chrono::seconds(10);

// It judges no result, and interrupts no call. Thread-safe.
class DiskWatch {
 public:
  // files() passes its calls to `below`, and probes go to `probed`. All must outlive the watch.
  DiskWatch(std::string directory, FileSystem& below, FileSystem& probed, const Clock& clock);

  // The file layer that the disk has to use. Flushes of the whole file system are not watched,
  // because a sound disk needs minutes for them if enough is dirty.
  FileSystem& files() { return *files_; }

  // Returns for how long a call has not returned, or zero if that is less than kDiskHangsAfter. It
  // never waits for the disk. The owner calls it at least every CallWatch::kLongestGap.
  Duration HungFor();

  // Writes and flushes one byte, unless a file was flushed since the last time. It leaves a
  // directory alone that has no identity or is marked as failed. Blocks while the disk hangs.
  void Probe();
  // Probes in the background from now on, so that an idle disk is watched too.
  void StartProbes();

 private:
  const std::string directory_;
  FileSystem& probed_;
  CallWatch calls_;
  std::atomic<bool> flushed_{false};
  std::atomic<bool> hangs_{false};  // as it was logged
  const std::unique_ptr<FileSystem> files_;
  PeriodicThread prober_;
};

}  // namespace cairn
