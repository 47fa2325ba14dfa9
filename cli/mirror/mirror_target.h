// The directory into which a mirror copies, with its state. Confined to one thread.
#pragma once

#include <optional>
#include <string>

#include "cairn/v1/snapshot_records.pb.h"
#include "cli/copy/checkpoints.h"
#include "cli/mirror/cairn_directory.h"
#include "cli/mirror/target_state.h"

namespace cairn::mirroring {

// Errors name the path.
class MirrorTarget {
 public:
  // It changes nothing, so that an unmounted target stays empty.
  static Result<MirrorTarget> Open(const std::string& path);

  const std::string& path() const { return path_; }
  const Node& root() const { return root_; }
  // Null unless the target is on a Cairn mount, and so has snapshots.
  const CairnDirectory* cairn() const { return cairn_ ? &*cairn_ : nullptr; }
  Status WithPath(const Status& status) const { return PrefixWithPath(path_, status); }

  // Creates the state directory if necessary, and excludes other passes.
  Status Lock();
  // These require the lock.
  copying::StateDirectory& state_directory() { return state_directory_; }
  // Also notices if the target was restored from a snapshot, which has an old state.
  Result<std::optional<TargetState>> LoadState() const;
  Status SaveState(TargetState state) const;
  // Returns when a pass has last written its state or a checkpoint, by the target's clock.
  Result<int64_t> LastActivitySeconds() const;
  Result<Node> OpenStaging() const;
  Status ClearStaging() const;

  // Takes the target's own snapshot of a finished pass, and returns its id, or 0 if it cannot have
  // snapshots. An earlier one of that name is replaced.
  Result<uint64_t> Publish(const std::string& name) const;
  // Removes the published snapshots that the state's retention does not keep.
  Status Prune(const TargetState& state) const;

 private:
  std::string path_;
  Node root_;
  std::optional<CairnDirectory> cairn_;
  copying::StateDirectory state_directory_;
  Node marker_;  // Open only on Cairn.
};

// Returns nothing if the directory was never the target of a mirror.
Result<std::optional<TargetState>> LoadTargetState(const Node& root);

}  // namespace cairn::mirroring
