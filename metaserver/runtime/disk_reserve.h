// Room the metaserver keeps free on its disk: without any it could neither remove a file nor move a
// placement group on, nor even start. Changes that make the state grow are refused first.
#pragma once

#include <functional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/command.pb.h"
#include "common/clock.h"
#include "common/file.h"
#include "common/status.h"
#include "metaserver/runtime/ballast.h"

namespace cairn {

// Thread-safe.
class DiskReserve {
 public:
  // `look` tells how much room the disk has. `ballast` must outlive this; null: there is none.
  explicit DiskReserve(std::function<Result<DiskSpace>()> look, const Ballast* ballast = nullptr);

  // kNoSpace, with what is left: below the reserve whatever adds to the state is refused, below
  // half of it all that mounts ask for and that frees nothing. Looks at the disk a few times a
  // second at most. Writes that a mount has accepted may use another quarter. After that they get
  // kBusy, because kNoSpace would make the mount drop them. Locks and retention settings work down
  // to a third of the reserve.
  Status Admit(const v1::Command& command);
  // Returns whether a mount would get a write lease.
  bool AdmitsNewWrites();
  // Is there room for what is agreed on already? Much less is kept free for it.
  bool HasRoomToApply();
  // With what the state may still grow by as the room that is available. Total 0: not known.
  DiskSpace Writable();

  // A chunkserver may share the disk. While a full data disk is about to get space, Admit()
  // returns kBusy instead of kNoSpace, so that a new file waits for a purge as a write does.
  void OnFullDataDisk();
  void SetExpectsDataSpace(bool expects);

 private:
  DiskSpace Space();
  bool AwaitsDataDisk();
  bool IsGivenUp() const { return ballast_ != nullptr && ballast_->is_given_up(); }

  const std::function<Result<DiskSpace>()> look_;
  const Ballast* const ballast_;
  absl::Mutex mu_;
  BootTime next_look_ ABSL_GUARDED_BY(mu_){};
  DiskSpace space_ ABSL_GUARDED_BY(mu_);
  BootTime data_disk_full_until_ ABSL_GUARDED_BY(mu_){};
  bool expects_data_space_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn
