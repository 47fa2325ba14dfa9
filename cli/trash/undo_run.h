// Runs the jobs of a restore, and checks each result against its plan.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cli/jobs/job_wait.h"
#include "cli/trash/undo_plan.h"
#include "cli/trash/undo_scope.h"

namespace cairn {

// Thread-compatible.
class UndoRun {
 public:
  UndoRun(const JobOptions& options, bool is_dry, const Console& console)
      : options_(options), is_dry_(is_dry), console_(console) {}

  // Goes on after a job has failed, unless the user has interrupted it or the cluster is away.
  Status Run(const UndoScope& scope, const UndoPlan& plan, bool is_last_plan);
  // Reports what is missing. The exit code is kPartial unless that is nothing, or everything.
  Result<ExitCode> Finish() const;

 private:
  Status RunStep(const UndoScope& scope, const UndoStep& step, bool waits);
  void PrintStep(const UndoScope& scope, const UndoStep& step) const;
  void NoteWrittenFiles(const UndoScope& scope, const UndoStep& step);
  void CheckResult(const UndoScope& scope, const UndoStep& step, const v1::TreeJobInfo& job);

  const JobOptions options_;
  const bool is_dry_;
  const Console& console_;
  bool has_restored_ = false;
  bool has_merged_ = false;
  std::set<std::string> failed_;  // Paths whose jobs have failed.
  Status first_failure_;
  std::map<std::string, std::string> missing_;  // Source path and cause.
};

}  // namespace cairn
