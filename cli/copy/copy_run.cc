#include "cli/copy/copy_run.h"

#include <fcntl.h>
#include <sys/resource.h>

#include <atomic>
#include <memory>
#include <thread>
#include <vector>

#include "absl/synchronization/notification.h"
#include "cli/copy/tree_copier.h"
#include "common/await.h"

namespace cairn::copying {
namespace {

constexpr Duration kProgressInterval = std::chrono::milliseconds(200);
constexpr Duration kCheckpointInterval = std::chrono::seconds(5);
// A short copy shows no progress, and so needs no totals.
constexpr Duration kCountDelay = std::chrono::seconds(1);
// Below this average size, the number of files predicts the time better than their bytes do.
constexpr uint64_t kSmallAverageBytes = 256u << 10;

// The threads that accompany a walk until this is destroyed.
class Companions {
 public:
  Companions(Walk& walk, const std::string& activity) : walk_(walk) {
    threads_.emplace_back([this, activity] {
      while (!EndsWithin(kProgressInterval)) ShowProgress(activity);
    });
    threads_.emplace_back([this] {
      // The last sync repeats the error of a failed one.
      while (walk_.checkpoints && !EndsWithin(kCheckpointInterval))
        (void)walk_.checkpoints->Save().ok();
    });
    threads_.emplace_back([this] {
      const KnownChanges& changes = walk_.order.changes;
      if (changes.root != nullptr && !changes.visits_all) return;
      if (EndsWithin(kCountDelay)) return;
      Count(walk_.source_root);
      is_counted_ = true;
    });
  }
  Companions(const Companions&) = delete;
  Companions& operator=(const Companions&) = delete;
  ~Companions() {
    ended_.Notify();
    threads_.clear();
    walk_.report.ClearProgress();
  }

 private:
  bool EndsWithin(Duration time) const { return AwaitUntil(ended_, Deadline::After(time)); }

  void Count(const Node& directory) {
    for (const std::string& name : ListNames(directory).value_or(std::vector<std::string>())) {
      if (ended_.HasBeenNotified()) return;
      const std::optional<Stat> status = StatAt(directory.get(), name).value_or(std::nullopt);
      ++total_files_;
      if (status && S_ISREG(status->st_mode)) total_bytes_ += SizeOf(*status);
      if (!status || !S_ISDIR(status->st_mode)) continue;
      if (const Result<Node> below = OpenAt(directory.get(), name, O_PATH)) Count(*below);
    }
  }

  void ShowProgress(const std::string& activity) {
    CopyReport& report = walk_.report;
    const bool is_counted = is_counted_;
    if (total_bytes_ < total_files_ * kSmallAverageBytes) {
      report.ShowProgress({activity, "files", report.visited_files, is_counted * total_files_});
    } else {
      report.ShowProgress({activity, "bytes", report.visited_bytes, is_counted * total_bytes_});
    }
  }

  Walk& walk_;
  absl::Notification ended_;
  std::atomic<uint64_t> total_files_ = 0;
  std::atomic<uint64_t> total_bytes_ = 0;
  std::atomic<bool> is_counted_ = false;
  std::vector<std::jthread> threads_;
};

// Each worker keeps the directories above its file open.
void RaiseDescriptorLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace

Status RunCopy(const CopyOrder& order, const CopySides& sides, const std::string& activity,
               CopyReport& report) {
  RaiseDescriptorLimit();
  std::unique_ptr<Checkpoints> checkpoints;
  if (order.writes) {
    ASSIGN_OR_RETURN(const Node root, Reopen(sides.target, O_PATH));
    GrantOwner(root, S_IRWXU);
    ASSIGN_OR_RETURN(checkpoints, Checkpoints::Begin(sides.target, *sides.state));
  }
  Walk walk(order, sides.source, sides.target, report, checkpoints.get());
  TreeCopier copier(walk);
  {
    const Companions companions(walk, activity);
    copier.Run();
  }
  if (walk.is_stopped()) {
    if (checkpoints) (void)checkpoints->Save().ok();
    return walk.stop_cause();
  }
  if (checkpoints) {
    ASSIGN_OR_RETURN(const bool is_removed, checkpoints->End(report.problems == 0));
    if (is_removed && sides.removes_state) {
      // NFS keeps a removed file that is still open under another name.
      sides.state->Unlock();
      RETURN_IF_ERROR(RemoveTree(sides.target, kCopyStateName));
    }
  }
  copier.FinishDirectory("", sides.source, sides.target);
  RETURN_IF_ERROR(walk.stop_cause());
  return checkpoints ? Check(::fsync(sides.target.get()), "cannot sync") : OkStatus();
}

Status CheckSourceIsNotEmpty(const CopyTuning& tuning, const Node& source, const Node& target) {
  if (tuning.allows_empty || !target.descriptor.is_open()) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, IsEmptyRoot(source));
  if (!is_empty) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_nothing_to_lose, IsEmptyRoot(target));
  if (has_nothing_to_lose) return OkStatus();
  return {ErrorCode::kNotEmpty,
          "the source is empty, so everything in the target would be removed: check that the "
          "source is mounted, or use --allow-empty"};
}

}  // namespace cairn::copying
