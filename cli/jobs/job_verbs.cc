// `cairn job ls` and `cairn job cancel` (docs/operations/clones.md).
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/files/mount_caller.h"
#include "cli/files/owner_names.h"
#include "cli/jobs/job_text.h"
#include "cli/jobs/job_wait.h"
#include "cli/verb.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct JobVerbOptions {
  std::string mount;
  uint64_t id = 0;
  bool json = false;
};

// Ids mean something only in one cluster, so it does not guess among several.
Result<MountCaller> OpenMountForJobs(const std::string& named) {
  if (!named.empty()) return MountCaller::OpenDirectory(named);
  if (Result<MountCaller> here = MountCaller::OpenDirectory(".")) return here;
  std::vector<MountEntry> mounts = ListMounts();
  std::erase_if(mounts, [](const MountEntry& mount) { return mount.type != kCairnMountType; });
  if (mounts.size() == 1) return MountCaller::OpenDirectory(mounts.front().mount_point);
  return Fail(ErrorCode::kInvalidArgument, "this host has {}: specify one with --mount",
              CountText(mounts.size(), "Cairn mount"));
}

Result<ExitCode> RunJobLs(const JobVerbOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const MountCaller mount, OpenMountForJobs(options.mount));
  ASSIGN_OR_RETURN(const std::vector<v1::TreeJobInfo> jobs, FetchJobs(mount));
  if (options.json) {
    Json list = Json::array();
    for (const v1::TreeJobInfo& job : jobs) list.push_back(JobJson(job));
    PrintJson({{"jobs", list}}, console);
    return ExitCode::kOk;
  }
  Table table({"ID", "KIND", "USER", "STATE", "SOURCE", "TARGET", "PROGRESS"});
  for (const v1::TreeJobInfo& job : jobs) {
    table.Add(
        {std::to_string(job.id()), JobKindName(job), OwnerName(job.uid(), /*is_user=*/true),
         JobStateName(job), Printable(job.source()), Printable(job.target()), JobProgressText(job)},
        job.code() == 0 ? Colour::kNone : Colour::kWarning);
  }
  table.empty() ? void(console.out << "There are no jobs.\n") : table.Print(console);
  return ExitCode::kOk;
}

Result<ExitCode> RunJobCancel(const JobVerbOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const MountCaller mount, OpenMountForJobs(options.mount));
  v1::CancelTreeJobRequest request;
  request.set_job(options.id);
  v1::TreeJobInfo job;
  RETURN_IF_ERROR(mount.Change(v1::FILES_CANCEL_TREE_JOB, request, job));
  if (options.json) {
    PrintJson(JobJson(job), console);
  } else {
    console.out << fmt::format("Job {} is cancelled. Its partial results will be removed.\n",
                               job.id());
  }
  return ExitCode::kOk;
}

void AddJobVerbOptions(CLI::App& verb, JobVerbOptions& options) {
  verb.add_option("--mount", options.mount,
                  "Directory on a Cairn mount (default: the current directory, or the only mount)")
      ->type_name("DIR");
  verb.add_flag("--json", options.json, "Print JSON");
}

}  // namespace

void AddJobVerbs(CLI::App& app, Action& chosen) {
  CLI::App& job = *app.add_subcommand("job", "List or cancel clone and restore jobs");
  job.require_subcommand(1);
  auto options = std::make_shared<JobVerbOptions>();
  CLI::App& ls = *job.add_subcommand("ls", "List jobs with their progress or result");
  AddJobVerbOptions(ls, *options);
  ls.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunJobLs(*options, console); };
  });
  CLI::App& cancel = *job.add_subcommand("cancel", "Cancel a job and remove its partial results");
  cancel.add_option("id", options->id, "Job ID from 'cairn job ls'")
      ->required()
      ->check(ListedNumberOf("job", "job ls"));
  AddJobVerbOptions(cancel, *options);
  cancel.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunJobCancel(*options, console); };
  });
}

}  // namespace cairn
