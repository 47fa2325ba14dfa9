// Counts and prints what a copy does and what it cannot do. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cli/output/output.h"
#include "cli/output/progress_report.h"

namespace cairn::copying {

class CopyReport {
 public:
  enum class Difference { kMissing, kContents, kAttributes, kExtra };

  // `console` must outlive it. With `json`, each difference or problem is a line of JSON.
  CopyReport(const Console& console, bool json);

  // Paths are relative to the roots, which are "". A problem leaves the target incomplete.
  void AddProblem(const std::string& path, const Status& cause);
  void AddDifference(const std::string& path, Difference kind);
  // Prints a remark on the error stream.
  void Say(const std::string& text);
  void ShowProgress(const ProgressStep& step);
  void ClearProgress();

  // "Copied 3 files (1.0 MiB), ..."
  std::string Summary(bool was_dry_run) const;
  Json ToJson() const;

  std::atomic<uint64_t> visited_files = 0;  // All entries, also directories.
  std::atomic<uint64_t> visited_bytes = 0;
  std::atomic<uint64_t> copied_files = 0;  // No directories.
  std::atomic<uint64_t> copied_bytes = 0;
  std::atomic<uint64_t> compared_bytes = 0;
  std::atomic<uint64_t> moved_files = 0;
  std::atomic<uint64_t> removed_files = 0;  // A directory counts once with all that is in it.
  std::atomic<uint64_t> differences = 0;
  std::atomic<uint64_t> problems = 0;
  // These have caused a problem.
  std::atomic<bool> lacks_space = false;
  std::atomic<bool> exceeds_quota = false;
  // The known changes are not enough. A file was emptied, or a directory quota or a mount point
  // has kept one out of the staging directory, so that its other names have to be found.
  std::atomic<bool> needs_whole_walk = false;

 private:
  const Console& console_;
  const bool json_;
  const SystemClock clock_;
  absl::Mutex mu_;
  ProgressReport progress_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::copying
