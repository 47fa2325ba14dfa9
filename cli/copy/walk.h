// The state that the workers of one copy share.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "cli/copy/checkpoints.h"
#include "cli/copy/copy_order.h"
#include "cli/copy/copy_report.h"
#include "cli/copy/space_budget.h"
#include "cli/copy/work_stack.h"
#include "common/clock.h"

namespace cairn::copying {

// A directory of the source and its copy. It lives until everything below it is finished.
struct Directory {
  std::shared_ptr<Directory> parent;
  std::string name;
  Node source;
  Node target;  // Not open if it is missing and nothing is written.
  const Change* change = nullptr;
  bool is_new = false;  // The target has no entries yet.
  bool is_distrusted = false;
  // Whether the target was last copied from this directory.
  SourceDirectories::Origin origin = SourceDirectories::Origin::kUnknown;
  bool is_replaced = false;  // The target may hold the files of another directory.
  bool visits_all = true;
  bool is_complete = true;  // Otherwise it keeps its old attributes.
  std::vector<std::string> names;
  std::atomic<size_t> next_name = 0;
  std::vector<std::string> partial_files;  // Temporary files of an interrupted copy.

  std::string PathOf(const std::string& entry) const;
};

struct Entry {
  std::shared_ptr<Directory> directory;
  std::string name;
  Stat source{};
  std::optional<Stat> target;
  const Change* change = nullptr;
  bool is_distrusted = false;  // Equal sizes and times prove nothing.

  std::string path() const { return directory->PathOf(name); }
};

// Thread-safe.
class Walk {
 public:
  // All arguments must outlive it. `checkpoints` is null if the order writes nothing.
  Walk(const CopyOrder& copy_order, const Node& source, const Node& target, CopyReport& copy_report,
       Checkpoints* saved)
      : order(copy_order),
        source_root(source),
        target_root(target),
        report(copy_report),
        checkpoints(saved) {}

  // Reports a problem, and stops the walk if the cause is that a whole side has gone.
  void AddProblem(const std::string& path, const Stat* source, const Status& cause);
  // Waits as long as the limit requires after so many bytes were read. Fails if the walk stops.
  Status Pace(uint64_t read_bytes);
  bool is_stopped() const { return is_stopped_; }
  Status stop_cause() const;
  // A time in the future does not count, because it comes from a clock that is ahead.
  bool IsSinceStart(const timespec& time) const;

  const CopyOrder& order;
  const Node& source_root;
  const Node& target_root;
  CopyReport& report;
  Checkpoints* const checkpoints;
  WorkStack tasks;
  SpaceBudget space{tasks};

 private:
  const int64_t began_nanoseconds_ = absl::GetCurrentTimeNanos();
  std::atomic<bool> is_stopped_ = false;
  mutable absl::Mutex mu_;
  Status stop_cause_ ABSL_GUARDED_BY(mu_);
  BootTime next_read_ ABSL_GUARDED_BY(mu_){};
};

// Returns a new name for a file that is renamed into place when it is complete.
std::string NewTemporaryName();
bool IsTemporaryName(const std::string& name);

}  // namespace cairn::copying
