// What a mount has accepted from programs and then lost. Every loss goes to the mount's log, to the
// cluster's events, and to those who sync a directory above it (decision 0028).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "client/file_system.h"
#include "client/metadata/known_names.h"

namespace cairn::client {

using LossCause = v1::MountLoss::Cause;

// Thread-safe. Under its lock it takes only that of KnownNames.
class LossLog {
 public:
  static constexpr size_t kMaxPaths = 16;  // A report names at most so many.

  // `on_report_due` must not block. Beyond `capacity` files, a loss counts for every directory.
  LossLog(const Clock& clock, const KnownNames* names, std::function<void()> on_report_due,
          size_t capacity = 1U << 18)
      : clock_(clock),
        names_(names),
        on_report_due_(std::move(on_report_due)),
        capacity_(capacity) {}

  struct PendingMark {
    InodeId file;
    uint64_t loss = 0;
    v1::LossMark mark;
    std::optional<v1::CommitWriteRequest> commit{};  // It may have been applied after all.
  };

  // Bytes of the file are lost. With `mark`, it is to be marked as incomplete (decision 0062).
  // `users` are its owner and writer, if known. With `is_news` it is reported even if the next
  // report counts the file already.
  void RecordWrite(InodeId file, LossCause cause, const Status& error,
                   std::optional<v1::LossMark> mark = std::nullopt,
                   std::vector<uint32_t> users = {}, bool is_news = false);
  std::vector<PendingMark> ListPendingMarks() const;
  std::optional<PendingMark> FindPendingMark(InodeId file) const;
  void OnMarkAnswered(const PendingMark& pending, bool is_stored);
  // Queued changes of these inodes are lost. The caller logs their paths and fails their fsyncs.
  void RecordChanges(const std::vector<InodeId>& inodes, const std::vector<std::string>& paths,
                     LossCause cause);
  // One of those changes commits writes, so the file is treated as after RecordWrite().
  void RecordCommit(InodeId file, const v1::CommitWriteRequest& commit);
  // The file's own write, fsync or close has returned the error.
  void OnToldToProgram(InodeId file);
  // An untold loss still counts for the running jobs that wrote the file: it may have been copied.
  void OnRemoved(InodeId file);

  // Returns the error of a lost write that no call on the file has returned.
  Status UntoldErrorOf(InodeId file) const;
  bool HasUntold() const;
  // Returns such an error for the files below the directory, once for each directory and program.
  Status TakeUntoldBelow(InodeId directory, uint64_t program = 0,
                         std::optional<uint32_t> only_user = std::nullopt);
  // Returns all losses at or below the inode, once for each user and inode.
  LostFiles TakeBelow(uint32_t uid, InodeId inode);
  // Returns the same, and leaves it for the next call.
  LostFiles PeekBelow(uint32_t uid, InodeId inode) const;
  // Likewise takes the losses for which no mark stands. TakeBelow() still returns them.
  LostFiles TakeUnmarkedBelow(uint32_t uid, InodeId inode);
  // Lost changes of names count for every set of files.
  LostFiles ListOf(const WrittenFiles& files) const;
  bool IsAmong(const WrittenFiles& files, InodeId file) const;
  bool MayHaveLost(InodeId file) const;
  bool IsMarked(InodeId file) const;
  std::vector<InodeId> ListFiles() const;
  uint64_t newest() const;

  // Returns the report for the cluster, and the same one until OnReported(). Reports follow each
  // other ever more slowly while losses go on, unless the caller wants one `at_once`.
  std::optional<v1::MountLoss> NextReport(bool at_once);
  void OnReported(uint64_t number);

  void Save(v1::SavedLosses& saved) const;
  void Restore(const v1::SavedLosses& saved);

 private:
  struct Loss {
    std::vector<InodeId> ancestry;  // It begins with the file itself.
    std::string path;
    Status error;
    bool is_marked = false;
    std::vector<uint32_t> users{};
  };
  using Listener = std::pair<uint64_t, InodeId>;

  // Returns whether the next report to the cluster lacks the file so far.
  bool Add(InodeId inode, const Status& error, bool told) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AddToReport(const std::string& path, InodeId file, LossCause cause)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsReportDue() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool IsBelow(const Loss& loss, InodeId inode) const;
  static void Count(const Loss& loss, LostFiles& lost);
  LostFiles ListBelow(InodeId inode, uint64_t after, bool with_marked = true) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Returns the number of the last loss that the listener knew, and moves it to the newest.
  uint64_t Advance(const Listener& listener) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  const KnownNames* const names_;
  const std::function<void()> on_report_due_;
  const size_t capacity_;

  mutable absl::Mutex mu_;
  uint64_t newest_ ABSL_GUARDED_BY(mu_) = 0;              // Losses are numbered from 1.
  std::map<uint64_t, Loss> losses_ ABSL_GUARDED_BY(mu_);  // A file has only its latest here.
  absl::flat_hash_map<InodeId, uint64_t> numbers_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> untold_ ABSL_GUARDED_BY(mu_);  // No call has returned their loss.
  std::map<uint64_t, Loss> removed_losses_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> removed_files_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, PendingMark> pending_marks_ ABSL_GUARDED_BY(mu_);
  uint64_t newest_of_changes_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<Listener, uint64_t> heard_ ABSL_GUARDED_BY(mu_);

  v1::MountLoss next_report_ ABSL_GUARDED_BY(mu_);
  std::optional<v1::MountLoss> unanswered_ ABSL_GUARDED_BY(mu_);
  uint64_t reported_through_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime last_report_ ABSL_GUARDED_BY(mu_){};
  Duration report_pause_ ABSL_GUARDED_BY(mu_){};
};

}  // namespace cairn::client
