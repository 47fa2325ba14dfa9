// How far the disks are with the eras of the cluster (decision 0049). It is soft state of the
// leader, so a new one learns it anew, and its answers may be lower than those of the last.
#pragma once

#include <cstdint>
#include <functional>

#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/status.h"

namespace cairn {

inline Status PowerWasLost() {
  return {ErrorCode::kIoError, "disks lost power before the data was flushed"};
}

// Thread-safe. No call blocks. ../disks/era_watch.h has the implementation.
class Eras {
 public:
  enum class Stage {
    kPassed,   // No token of an earlier era is in use for a write, or will be (rule S3).
    kFlushed,  // Every disk that is up has flushed too. Groups that do not serve may not have.
    kSynced,   // All that was written with such tokens is on disk as well (rule S4).
  };

  virtual ~Eras() = default;

  // Returns the latest era that has reached the stage. It is at most `era` or `sync_era` of the
  // books, and it is 0 while nothing is known.
  virtual uint64_t Reached(Stage stage) = 0;

  // Calls `done` once, with no lock held, on this thread or another. It must not block. It gets
  // kDeadlineExceeded with the name of a disk that is late, or kNotLeader. The era must have been
  // raised, with a sync for kSynced. The disks are prompted, so nobody waits for their heartbeats.
  virtual void Await(Stage stage, uint64_t era, Deadline deadline,
                     std::function<void(const Status&)> done) = 0;

  // Returns a check that fails for a file which may have writes from before `era` in a group that
  // has not synced them (kDeadlineExceeded), or that has lost power since the map had this version
  // (kIoError). It is null if no file can. REQUIRES: the era has reached kFlushed.
  using SyncCheck = std::function<Status(const v1::FileMap&)>;
  virtual SyncCheck MakeSyncCheck(uint64_t /*era*/, uint64_t map_version) {
    if (!LostPowerSince(map_version)) return nullptr;
    return [](const v1::FileMap&) { return PowerWasLost(); };
  }

  // Returns whether a group may have lost writes to a power cut since the map had this version. An
  // era that was raised before that counts as synced, but with what is left. It may also say so of
  // an older loss in a group that has changed since, the first time that it sees that loss.
  virtual bool LostPowerSince(uint64_t map_version) = 0;
};

}  // namespace cairn
