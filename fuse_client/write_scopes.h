// Records which files a job has written: a process and its descendants, from some moment on
// (decision 0060).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "client/file_system.h"
#include "fuse_client/earlier_outputs.h"
#include "fuse_client/process_lineages.h"

namespace cairn::fuse {

// A scope belongs to a handle, and ends with it. Without scopes, this reads nothing from /proc.
// Thread-safe.
class WriteScopes {
 public:
  struct Actor {
    uint32_t thread = 0;  // 0 outside the mount's PID namespace.
    uint32_t uid = 0;
  };
  struct Moment {
    uint64_t writes = 0;
    uint64_t checked_power_losses = 0;
    bool is_incomplete = false;
  };
  struct Outcome {
    Result<LostFiles> lost;
    std::string history;  // For the next attempt.
    bool includes_all = false;
  };

  // `records` may be null.
  WriteScopes(MountedFileSystem& files, const Clock& clock, ProcessReader read_process,
              RecordStore* records = nullptr)
      : files_(files), records_(records), lineages_(clock, std::move(read_process)) {}

  // Replaces an earlier scope of the handle.
  void Begin(uint64_t handle, Actor owner, bool includes_all, JobDescription job = {});
  // These two return nullopt if the handle has no scope.
  std::optional<Outcome> Sync(uint64_t handle, Duration timeout);
  std::optional<WrittenFiles> Collect(uint64_t handle);

  // To be called after the write, and before its reply. An open or a link changes no bytes.
  void OnWritten(Actor writer, InodeId file, bool changes_bytes = true);
  // Only a new file inherits a mark, or one that had it from an earlier attempt.
  void OnOpenedEmpty(InodeId file, bool is_new);
  void OnLookedUp(Actor caller, const Entry& entry);
  // While this holds, OnLookedUp() needs every use of a file's name, not only of incomplete files.
  bool has_retries() const { return has_retries_; }
  void OnListed(Actor caller, InodeId file);
  // What a job moves or links is its output too. `look_up` is called only for a job's process.
  void OnMoved(Actor mover, absl::FunctionRef<Result<Entry>()> look_up);
  // A job that reads its own lost bytes fails in the end, also if it removes the file. The read
  // succeeds, or `sort a | uniq >b; mv b a` would destroy the older contents too.
  // To be called after a read or copy.
  void OnRead(Actor reader, InodeId file, const MountedFileSystem::FileRange& range,
              bool is_copy = false);
  // So does one that reads an incomplete file. These are for read-only descriptors. After a power
  // loss the close waits for the marks, because the job may remove the file next.
  void OnOpenedInput(Actor reader, const MountedFileSystem::Opened& opened);
  void OnClosedInput(uint64_t handle, Actor reader, InodeId file, Moment opened, bool was_read);
  void OnIncompleteInput(Actor reader, InodeId file, Moment opened, bool was_read);
  // An incomplete file that the job opens in this way is a database, and no input.
  void OnOpenedReadWrite(Actor opener, InodeId file);
  // Marks a file that may be computed from lost bytes, before its close can announce it.
  void OnClosedOutput(InodeId file);
  // A file that replaces an intact one inherits no mark. It may be an index or a counter, which
  // would pass the mark from each job to the next. Returns the files whose mark it has cleared.
  std::vector<InodeId> BeforeReplacing(const Identity& who,
                                       absl::FunctionRef<Result<Entry>()> look_up_source,
                                       absl::FunctionRef<Result<Entry>()> look_up_target);
  Moment Now(const Entry& file) {
    return {writes_, files_.CountCheckedPowerLosses(), file.is_incomplete};
  }
  // The leader has copied a tree for the caller. `check` is called only for a job's process.
  void OnCloned(Actor caller, absl::FunctionRef<Result<LostFiles>()> check);
  // A snapshot keeps what the job has written, even if the job removes it next.
  Status BeforeSnapshot(Actor caller, Duration timeout);
  // Fails if the caller's job has read lost bytes.
  Status CheckInputsOf(Actor caller);
  // Mapped pages name no process, so they count for all that may have the mapping.
  void OnOpenedMappable(uint64_t handle, Actor opener, InodeId file);
  void OnPageWritten(InodeId file);
  void OnReleased(uint64_t handle);

  // For a handover (decision 0072).
  void Save(v1::SavedScopes& saved);
  void Restore(const v1::SavedScopes& saved);

 private:
  static constexpr size_t kMinFilesToPrune = 4096;

  struct Output {
    uint64_t last_write = 0;
    bool has_new_bytes = false;
    bool was_empty = false;  // The job has written all of it.
    bool is_marked = false;
    bool is_database = false;  // It is incomplete, and the job has opened it read-write.
  };
  struct Scope {
    uint32_t process = 0;
    uint32_t group = 0;
    uint32_t uid = 0;
    WrittenFiles start;  // Has no inodes.
    absl::flat_hash_map<InodeId, Output> files{};
    size_t prune_at = kMinFilesToPrune;
    std::deque<InodeId> trees{};        // The last that were moved.
    std::deque<InodeId> moved_files{};  // As in WrittenFiles.
    std::deque<InodeId> moved_recent{};
    LostFiles of_read{};
    std::map<InodeId, std::string> incomplete_inputs{};  // With their paths.
    uint64_t last_good_write = UINT64_MAX;               // Later ones may depend on lost bytes.
    bool has_read_lost_bytes = false;
    JobDescription job{};
    bool is_synced = false;
    bool is_too_large_to_record = false;
    uint64_t files_written = 0;
    std::shared_ptr<EarlierOutputs> earlier{};
    std::string cgroup{};
    BootTime began = SystemClock().Now();
    std::shared_ptr<const Lineage> owner{};
    std::vector<uint32_t> older_processes{};  // Its ancestors, and the reapers' earlier children.

    bool MayHaveOrphaned(const Lineage& lineage) const;
    bool Includes(const Lineage& lineage, uint32_t user) const;
    bool IsQueueJob() const;
    bool EnclosesJob(const Scope& other) const;
    WrittenFiles Collect() const;
    bool IsDerived(InodeId file, const Output& output) const;
    void OnModified(InodeId file);
    void ForgetInput(InodeId file);
  };
  struct Mappable {
    Actor opener;
    InodeId file;
  };

  static void SaveScope(const Scope& scope, bool with_outputs, v1::SavedScope& saved);
  // For a crash (decision 0073). These must follow all that could make the job fail, but its
  // writes.
  void Record(uint64_t handle, Scope& scope) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RecordScopesUsing(const std::vector<std::shared_ptr<EarlierOutputs>>& retries, InodeId file)
      ABSL_LOCKS_EXCLUDED(mu_);
  void EraseRecord(uint64_t handle);
  Scope RestoreScope(const v1::SavedScope& saved);
  std::vector<InodeId> FindMapped(Actor owner, const Lineage& lineage);
  void OnScopesChanged() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void End(uint64_t handle) ABSL_LOCKS_EXCLUDED(mu_);
  void Remember(const Scope& scope, const std::string& history) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string CompleteHistory(uint32_t uid, const JobDescription& job) ABSL_LOCKS_EXCLUDED(mu_);
  bool IsOfLock(uint64_t handle) ABSL_LOCKS_EXCLUDED(mu_);
  void ForgetSettled(uint64_t handle);
  std::vector<uint64_t> FindScopesOf(Actor actor) ABSL_LOCKS_EXCLUDED(mu_);
  std::vector<uint64_t> FindScopesOfReader(Actor reader) ABSL_LOCKS_EXCLUDED(mu_);
  std::vector<std::shared_ptr<EarlierOutputs>> FindRetriesOf(Actor actor, bool or_first = false)
      ABSL_LOCKS_EXCLUDED(mu_);
  void OnLossUsed(uint64_t handle, const Result<LostFiles>& lost, bool was_read)
      ABSL_LOCKS_EXCLUDED(mu_);
  // Returns the new files that may have been computed from lost bytes.
  std::vector<InodeId> FindDerived(uint64_t handle) ABSL_LOCKS_EXCLUDED(mu_);

  MountedFileSystem& files_;
  RecordStore* const records_;
  ProcessLineages lineages_;
  std::atomic<bool> has_scopes_{false};
  std::atomic<bool> has_retries_{false};
  std::atomic<uint64_t> writes_{0};

  absl::Mutex mu_;  // Not held while /proc or the file system is called.
  absl::flat_hash_map<uint64_t, Scope> scopes_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint64_t, Mappable> mappable_ ABSL_GUARDED_BY(mu_);
  // By user and job. A worker may be killed, or unable to store the history.
  absl::flat_hash_map<std::pair<uint32_t, uint64_t>, std::string> histories_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
