// What a copy must know to continue after a kill or a power cut: which of the target's files may
// not be on disk, and which parts of its unfinished large files are. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cli/copy/node.h"
#include "cli/copy/progress.h"

namespace cairn::copying {

inline constexpr char kLockName[] = "lock";
inline constexpr char kProgressName[] = "progress";

// A private directory in the target's root, and the lock that admits one copy at a time.
class StateDirectory {
 public:
  // Creates it if necessary. kInUse: another process has the lock.
  static Result<StateDirectory> Lock(const Node& root, const std::string& name);

  const Node& node() const { return directory_; }
  // Gives it to the owner of `root`, who may then run the next copy.
  void FollowOwner(const Node& root) const;
  void Unlock() { lock_ = Node(); }
  // Sets a little space aside. A mirror that has filled its target needs that to start the pass
  // that frees space.
  void Reserve() const;
  // Runs a change of the state, and again with the reserve if it lacks space.
  Status WithReserve(const std::function<Status()>& change) const;
  // Reads the clock of the target's file system, in nanoseconds.
  Result<int64_t> Now() const;

 private:
  Node directory_;
  Node lock_;
};

// Makes all writes below the directory durable, and fails if any was lost.
Status SyncTree(const Node& directory);

class Checkpoints {
 public:
  // `root` and `state` must outlive the result.
  static Result<std::unique_ptr<Checkpoints>> Begin(const Node& root, const StateDirectory& state);

  bool is_resumed() const { return !earlier_unsynced_.empty(); }
  // Returns whether an interrupted copy may have changed the file after its last sync.
  bool MayBeUnsynced(const Stat& target) const;
  bool HasChangedInThisRun(const Stat& target) const {
    return Nanoseconds(target.st_ctim) >= began_;
  }

  std::optional<Progress::PartialFile> FindPartial(const std::string& name) const;
  void NoteCopied(const std::string& name, const std::string& source, Range range);
  void Forget(const std::string& name);
  // The directory is on another file system than its parent, and needs its own sync.
  void NoteMountPoint(const Node& directory);

  // Syncs the target and records that. It fails for good once a write was lost. Only the last
  // one uses the reserve, which the workers would take.
  Status Save(bool is_last = false);
  // Saves, and removes the record unless it is still needed. `has_visited_all` says whether every
  // file was checked. Returns whether it is removed.
  Result<bool> End(bool has_visited_all);

 private:
  Checkpoints(const Node& root, const StateDirectory& state) : root_(root), state_(state) {}

  Status SyncAll();

  const Node& root_;
  const StateDirectory& state_;
  int64_t began_ = 0;
  std::vector<std::pair<int64_t, int64_t>> earlier_unsynced_;
  Status loss_;  // Confined to the thread that saves.
  mutable absl::Mutex mu_;
  std::map<std::string, Progress::PartialFile> partial_files_ ABSL_GUARDED_BY(mu_);
  std::vector<std::shared_ptr<Node>> mount_points_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::copying
