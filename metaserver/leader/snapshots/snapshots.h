// Owns what the leader keeps in memory for snapshots and clones, and the one loop that works
// with it.
#pragma once

#include <atomic>
#include <cstdint>

#include "metaserver/leader/snapshots/clone_tries.h"
#include "metaserver/leader/snapshots/cold_files.h"
#include "metaserver/leader/snapshots/held_space.h"
#include "metaserver/leader/snapshots/removal_size.h"
#include "metaserver/leader/snapshots/schedules.h"
#include "metaserver/leader/snapshots/snapshot_taker.h"

namespace cairn {

// Thread-safe.
class Snapshots {
 public:
  // It subscribes to `state`, which must stop before this is destroyed.
  Snapshots(ReplicatedState& state, TaskScheduler& tasks, Notices& notices, LeaseTable& leases,
            Proposer& proposer, const ClusterSpace& space);

  // These two need the disks, and are set before the servers start.
  void SetEras(Eras* eras) { parts_.eras = eras; }
  void SetRemovalMeter(RemovalMeter* meter) { meter_ = meter; }
  void SetLossMarkCheck(const std::function<bool()>& check) { parts_.awaits_loss_marks = check; }

  const SnapshotParts& parts() const { return parts_; }
  TaskLoop& loop() { return loop_; }
  SnapshotTaker& taker() { return taker_; }
  ColdFiles& cold_files() { return cold_files_; }
  CloneTries& clone_tries() { return clone_tries_; }
  Schedules& schedules() { return schedules_; }
  RemovalMeter* removal_meter() const { return meter_; }  // It may be null.
  HeldSpace& held_space() { return held_space_; }

  // The applying thread calls it when the leader changes, after the leases are restored.
  void NoteLeadership(Term term);

 private:
  void Resume();

  HeldSpace held_space_;
  TaskLoop loop_;
  SnapshotParts parts_;
  SnapshotTaker taker_{parts_};
  ColdFiles cold_files_{parts_};
  CloneTries clone_tries_;
  Schedules schedules_{parts_, taker_};
  RemovalMeter* meter_ = nullptr;
  std::atomic<bool> is_restored_ = false;  // A restore has added rows since the term began.
  // What this term has yet to recover. Confined to the loop.
  Term term_;
  TaskLoop::Task recover_;
};

}  // namespace cairn
