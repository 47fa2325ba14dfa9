// The disks of one chunkserver together: which of them serves a connection, in which order they
// join, and how they stop. Opens nothing and listens nowhere.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <span>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/disk_server.h"
#include "chunkserver/hung_disks.h"
#include "rpc/server.h"

namespace cairn {

// Returns whether a set can be made of these disks without waiting for those that are still being
// opened. That takes an open one which may join first: a new disk may not while a known one could.
bool HasDiskToJoinFirst(std::span<const DiskServer* const> disks);

// Thread-safe.
class DiskSet {
 public:
  // In the order of the configuration; those that have an id already count as before those that
  // are new, and within each kind those that are still being opened come last. REQUIRES: at least
  // one.
  explicit DiskSet(std::vector<std::unique_ptr<DiskServer>> disks);

  size_t size() const { return disks_.size(); }
  // How many of them hold a lease.
  size_t CountServing() const;
  void Collect(Scrape& scrape) const;

  // The disk that the peer wants, in a lane of its own; never another one: kUnavailable says who is
  // here instead. A tool that does not say gets the first; with several disks nobody else does.
  Result<FrameService> Choose(const v1::Hello& peer) const;

  size_t LaneOf(const DiskServer& disk) const;

  // Null: there is no such disk here, or it does not let clients read by themselves.
  LocalGrants* GrantsOf(ServerId server) const;

  // The first disk joins, and when the cluster knows it the others do, as disks of its chunkserver.
  // One that is refused or held back is passed over; `all_refused` runs once, with the reason of
  // the first, when all that are open, opening or paused are refused. Once.
  void Join(const v1::Endpoint& frames, std::function<void(const Status&)> all_refused);

  // As DiskServer's, for all of them. Close: the first error; all were tried.
  void Leave();
  void StopWorkers();
  Status Close();
  // They and these two are for the thread that stops. None waits for a disk that hangs: it is
  // abandoned, and the set must not be destroyed then.
  bool AbandonsLane(size_t lane) { return hung_.Abandons(*disks_[lane]); }
  bool has_abandoned() const { return !hung_.empty(); }

 private:
  void JoinAsFirst(size_t disk);
  void PassOver(size_t disk);
  void JoinOthers(ServerId chunkserver);
  void Refused(size_t disk, const Status& reason);
  // A disk that is still opening or that pauses may yet be taken.
  void EndIfAllAreRefused();

  const std::vector<std::unique_ptr<DiskServer>> disks_;
  HungDisks hung_;
  v1::Endpoint frames_;                              // constant after Join()
  std::function<void(const Status&)> all_refused_;  // the same
  absl::Mutex mu_;                                   // a leaf
  size_t joining_ ABSL_GUARDED_BY(mu_) = 1;          // so many disks have been told to join
  std::set<size_t> refused_ ABSL_GUARDED_BY(mu_);
  bool has_ended_ ABSL_GUARDED_BY(mu_) = false;
  Status first_reason_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
