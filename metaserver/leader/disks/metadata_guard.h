// Keeps metaservers that have gone back in time from serving (decision 0027). Only the disks can
// show that, so a group that has just started waits a moment for them.
#pragma once

#include <atomic>
#include <optional>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// The metadata counts as outdated until no newer disk was heard for so long.
inline constexpr Duration kNewerDiskMemory = std::chrono::seconds(30);

// Thread-safe. Only Tick() blocks on the log.
class MetadataGuard {
 public:
  MetadataGuard(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
                const Clock& clock)
      : state_(state), maps_(maps), registry_(registry), clock_(clock) {}

  // This metaserver is about to lead. It takes over what its predecessor has recorded.
  void BeginTerm();
  // The group has a leader, which the disks can reach from now on.
  void NoteLeader();
  // The leader has led since before this process started, so the disks have had their time.
  void NoteEstablishedLeader() { heard_enough_ = true; }
  // While a member has not answered since this process started, the group may have been rebuilt
  // from that one (decision 0033). Mounts are then served only once a disk has shown its stamp.
  void SetMemberUnseen(bool unseen) { member_unseen_ = unseen; }
  void NoteMatchingDisk(ServerId disk);
  // `disk` names a disk whose stamp is newer than the rows of `term`. It is ignored if another
  // metaserver leads by now, because these rows are then only behind.
  void NoteNewerDisk(Term term, std::string disk);

  // kUnavailable: the metadata is outdated.
  Status CheckCurrent() const;
  // The same, and also while most disks have not been heard and the group has had a leader for less
  // than timing::kMemberRemoved since this process started. It takes no lock in a working cluster.
  Status CheckServesMounts();
  // Whether the disks bear out the group's row: this process has never known of a newer disk, and a
  // member that has the group's data has shown a matching stamp, or no such member has a stamp.
  bool IsConfirmed(const v1::PlacementGroup& group, const MapSnapshot& map) const;

  // Commits what has changed, for the next leader. The leader runs it every second.
  Status Tick();

 private:
  Status CheckHasDisks();
  bool HasHeardEnough() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SetNewerDisk(std::string disk) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  const Clock& clock_;
  std::atomic<bool> heard_enough_{false};  // It never becomes false again.
  std::atomic<bool> outdated_{false};
  std::atomic<bool> member_unseen_{false};
  std::atomic<bool> any_matching_{false};
  mutable absl::Mutex mu_;  // acquired before the locks of `maps_` and `registry_`
  std::optional<BootTime> first_leader_seen_ ABSL_GUARDED_BY(mu_);
  std::set<ServerId> matching_ ABSL_GUARDED_BY(mu_);
  bool was_outdated_ ABSL_GUARDED_BY(mu_) = false;
  std::string newer_disk_ ABSL_GUARDED_BY(mu_);
  BootTime newer_disk_heard_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
