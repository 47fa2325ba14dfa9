// Takes the snapshots that schedules ask for, and prunes them. It runs on the leader, and counts
// the time between two snapshots on the boot clock, so that no jump of the date stops it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/snapshots/snapshot_taker.h"

namespace cairn {

// Thread-safe. All work is done by tasks of the loop.
class Schedules {
 public:
  Schedules(const SnapshotParts& parts, SnapshotTaker& taker) : parts_(parts), taker_(taker) {}

  // Begins anew with the rows. REQUIRES: it is called by a task of the loop.
  void Load();
  // Call it when views show that the directory's schedule has changed.
  void NoteChange(InodeId directory);

  // Returns why the last try has failed, for each directory where it has.
  std::map<InodeId, std::string> Troubles() const;

 private:
  // Each round of a schedule has one. It ends early if its directory has got a later one.
  struct Round {
    InodeId directory;
    Term term;
    uint64_t number = 0;
    BootTime due{};
    v1::SnapshotSchedule schedule{};
  };

  void Begin(InodeId directory, const v1::SnapshotSchedule& schedule);
  bool IsCurrent(const Round& round) const;
  void Plan(Round round);
  void RunWaiting();
  Status CheckMayRun(const Round& round) const;
  void Run(const Round& round);
  void Prune(const Round& round, const Status& taken);
  void End(Round round, const Status& status);
  void Drop(InodeId directory);
  void SetTrouble(InodeId directory, const Status& status);

  const SnapshotParts& parts_;
  SnapshotTaker& taker_;
  // These are confined to the loop.
  std::map<InodeId, uint64_t> numbers_;
  uint64_t last_number_ = 0;
  std::deque<Round> waiting_;  // They are due.
  size_t running_ = 0;
  BootTime loaded_at_{};

  mutable absl::Mutex mu_;
  std::map<InodeId, std::string> troubles_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
