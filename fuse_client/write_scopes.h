// Records which files a job has written: a process and its descendants, from some moment on
// (decision 0060).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "client/file_system.h"
#include "fuse_client/earlier_outputs.h"
#include "fuse_client/process_table.h"

namespace cairn::fuse {

// A scope belongs to a handle, and ends with it. Without scopes, this reads nothing from /proc.
// Thread-safe.
class WriteScopes {
 public:
  using ProcessReader = std::function<std::optional<ProcessIds>(uint32_t thread)>;
  struct Actor {
    uint32_t thread = 0;  // 0 outside the mount's PID namespace.
    uint32_t uid = 0;
  };
  struct Outcome {
    Result<LostFiles> lost;
    std::string history;  // For the next attempt.
    bool includes_all = false;
  };

  WriteScopes(MountedFileSystem& files, const Clock& clock, ProcessReader read_process)
      : files_(files), clock_(clock), read_process_(std::move(read_process)) {}

  // Replaces an earlier scope of the handle.
  void Begin(uint64_t handle, Actor owner, bool includes_all, std::string_view history = "",
             bool is_queued = false);
  // These two return nullopt if the handle has no scope.
  std::optional<Outcome> Sync(uint64_t handle, Duration timeout);
  std::optional<WrittenFiles> Collect(uint64_t handle);

  // To be called after the write, and before its reply.
  void OnWritten(Actor writer, InodeId file);
  void OnLookedUp(Actor caller, const Entry& entry);
  // What a job moves or links is its output too. `look_up` is called only for a job's process.
  void OnMoved(Actor mover, absl::FunctionRef<Result<Entry>()> look_up);
  // A job may compute its output from an intermediate file that has lost writes, and a removal ends
  // all knowledge of that. So a file that was read back from the servers is synced before it goes,
  // or after the read if it has no name.
  void OnRead(InodeId file, const OpenFilePtr& handle);
  void BeforeRemoval(absl::FunctionRef<Result<Entry>()> look_up);
  // Mapped pages name no process, so they count for all that may have the mapping.
  void OnOpenedMappable(uint64_t handle, Actor opener, InodeId file);
  void OnReleased(uint64_t handle);

 private:
  static constexpr size_t kMinFilesToPrune = 4096;

  struct Lineage {
    std::vector<uint32_t> processes;  // The thread's own, and its ancestors.
    uint32_t group = 0;
    bool is_complete = false;
    std::shared_ptr<const Lineage> starters;  // Of a container: those that may have started it.
    BootTime read{};
  };
  struct Scope {
    uint32_t process = 0;
    uint32_t group = 0;
    uint32_t uid = 0;
    WrittenFiles start;                              // Has no inodes.
    absl::flat_hash_map<InodeId, uint64_t> files{};  // With the number of the last write.
    size_t prune_at = kMinFilesToPrune;
    absl::flat_hash_set<InodeId> read_back{};  // These are among `files`.
    std::deque<InodeId> trees{};               // The last that were moved.
    LostFiles of_removed{};
    uint64_t files_written = 0;
    std::shared_ptr<EarlierOutputs> earlier{};

    bool Includes(const Lineage& lineage, uint32_t user) const;
  };
  struct Mappable {
    Actor opener;
    InodeId file;
  };

  std::shared_ptr<const Lineage> FindLineage(uint32_t thread) ABSL_LOCKS_EXCLUDED(mu_);
  std::shared_ptr<const Lineage> FindContainerStarters() ABSL_LOCKS_EXCLUDED(mu_);
  std::shared_ptr<const Lineage> FindCached(uint32_t thread) ABSL_LOCKS_EXCLUDED(mu_);
  std::vector<InodeId> FindMapped(Actor owner, const Lineage& lineage);
  void OnScopesChanged() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ForgetSettled(uint64_t handle);

  MountedFileSystem& files_;
  const Clock& clock_;
  const ProcessReader read_process_;
  std::atomic<bool> has_scopes_{false};
  std::atomic<bool> has_retries_{false};

  absl::Mutex mu_;  // Not held while /proc or the file system is called.
  absl::flat_hash_map<uint64_t, Scope> scopes_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint64_t, Mappable> mappable_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint32_t, std::shared_ptr<const Lineage>> lineages_ ABSL_GUARDED_BY(mu_);
  uint64_t writes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::fuse
