#include "cli/jobs/job_wait.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/coordination/transaction_paths.h"
#include "cli/files/resolved_path.h"
#include "cli/jobs/job_text.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_line.h"
#include "common/printable.h"

namespace cairn {
namespace {

// The cluster keeps fewer jobs than so many pages hold.
constexpr int kMostJobPages = 64;

constexpr Duration kFirstJobPoll = std::chrono::milliseconds(10);
constexpr Duration kLongestJobPoll = std::chrono::milliseconds(250);
constexpr Duration kQuietStartOfJob = std::chrono::seconds(1);
constexpr Duration kLongestJobStandstill = std::chrono::minutes(10);
// A restore in place keeps the subdirectories of such a tree.
constexpr uint64_t kInodesOfSmallTree = 256;

Status JobGoesOn(ErrorCode code, const std::string& cause, uint64_t id) {
  return Status::Error(code, "{}; job {} continues, see 'cairn job ls' and 'cairn job cancel {}'",
                       cause, id, id);
}

Result<v1::TreeJobInfo> FetchJob(const MountCaller& mount, uint64_t id) {
  v1::ListTreeJobsRequest request;
  request.set_job(id);
  v1::ListTreeJobsResponse response;
  const Status called = mount.Call(v1::FILES_LIST_TREE_JOBS, request, response);
  if (!called.ok()) return Fail(JobGoesOn(called.code(), called.message(), id));
  if (!response.jobs().empty()) return response.jobs(0);
  return Fail(ErrorCode::kOutcomeUnknown, "job {} has ended, and is no longer listed", id);
}

// The restored entries leave the trash after the files have appeared, and a command that follows
// would still find them.
void AwaitTrashCleanUp(const MountCaller& mount, Result<v1::TreeJobInfo> job,
                       const Interruption& interruption) {
  const Deadline deadline = Deadline::After(std::chrono::seconds(10));
  for (Duration pause = kFirstJobPoll; job && job->kind() == v1::TreeJobOrder::TRASH_RESTORE &&
                                       job->state() == v1::TreeJobRecord::CLEANING;
       pause += pause / 2) {
    if (deadline.Passed() || interruption.Rest(pause)) return;
    job = FetchJob(mount, job->id());
  }
}

Status AwaitJob(const MountCaller& mount, bool no_wait, v1::TreeJobInfo& job,
                const Console& console) {
  const Interruption interruption;
  const Console progress{console.err, console.err};
  const SystemClock clock;
  ProgressLine line(progress, clock, console.err_is_terminal);
  const Deadline quiet = Deadline::After(kQuietStartOfJob);
  Deadline standstill = Deadline::After(kLongestJobStandstill);
  Duration pause = kFirstJobPoll;
  while (!job.has_ended() && (!no_wait || job.state() == v1::TreeJobRecord::WAITING)) {
    if (quiet.Passed()) line.Show(fmt::format("job {}: {}", job.id(), JobProgressText(job)));
    if (interruption.Rest(pause)) return JobGoesOn(ErrorCode::kCancelled, "interrupted", job.id());
    pause = std::min(pause + pause / 2, kLongestJobPoll);
    const uint64_t done_inodes = job.done_inodes();
    ASSIGN_OR_RETURN(job, FetchJob(mount, job.id()));
    if (job.done_inodes() != done_inodes) standstill = Deadline::After(kLongestJobStandstill);
    if (standstill.Passed()) {
      return JobGoesOn(ErrorCode::kDeadlineExceeded, "no progress for 10 minutes", job.id());
    }
  }
  if (!no_wait) AwaitTrashCleanUp(mount, job, interruption);
  return OkStatus();
}

}  // namespace

void AddJobOptions(CLI::App& verb, JobOptions& options) {
  verb.add_flag("--no-wait", options.no_wait, "Return as soon as the job has started");
  verb.add_flag("--json", options.json, "Print JSON");
}

std::string ShownPath(const std::string& path) {
  std::error_code error;
  const std::filesystem::path whole = std::filesystem::absolute(path, error).lexically_normal();
  if (error) return path;
  return (whole.has_filename() ? whole : whole.parent_path()).string();
}

Result<MountCaller> OpenAboveBoth(v1::CloneRequest& request) {
  std::string& source = *request.mutable_source();
  std::string& target = *request.mutable_target();
  if (target.empty()) return Fail(ErrorCode::kInvalidArgument, "the target path is empty");
  const std::string directory =
      ReachablePathOf(std::filesystem::path(ShownPath(target)).parent_path()).string();
  ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(source));
  struct stat from{};
  struct stat to{};
  if (::lstat(source.c_str(), &from) != 0) return Fail(Status::FromErrno(errno, Printable(source)));
  if (::stat(directory.c_str(), &to) != 0) {
    return Fail(Status::FromErrno(errno, Printable(directory)));
  }
  if (from.st_dev != to.st_dev) {
    return Fail(ErrorCode::kCrossDevice,
                "{} and {} are on different mounts: use a single mount, or copy with 'cp -a'",
                Printable(source), Printable(directory));
  }
  // The source may be the top of the mount, so it is named by way of an entry that it could have.
  if (S_ISDIR(file.mode)) source += "/_";
  ASSIGN_OR_RETURN(const std::filesystem::path top, CommonDirectoryOf({&source, &target}));
  if (S_ISDIR(file.mode)) source.pop_back();
  return MountCaller::OpenDirectory(top.string(), directory);
}

Result<ExitCode> RunCloneRequest(const MountCaller& mount, const v1::CloneRequest& request,
                                 const JobOptions& options, const Console& console) {
  v1::TreeJobInfo job;
  const Status started = mount.Change(v1::FILES_CLONE, request, job);
  if (!started.ok()) {
    return Fail(started.code(), "cannot create {}: {}", Printable(request.shown_target()),
                CauseOfJob(started.code(), started.message()));
  }
  RETURN_IF_ERROR(FollowJob(mount, job, options, console));
  if (job.lost_files() == 0) return ExitCode::kOk;
  console.err << fmt::format("cairn: {}: {}\n", Printable(job.target()), LostFilesText(job));
  return ExitCode::kPartial;
}

Result<std::vector<v1::TreeJobInfo>> FetchJobs(const MountCaller& mount) {
  std::vector<v1::TreeJobInfo> jobs;
  v1::ListTreeJobsRequest request;
  for (int pages = 0; pages < kMostJobPages; ++pages) {
    v1::ListTreeJobsResponse page;
    RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_TREE_JOBS, request, page));
    jobs.insert(jobs.end(), page.jobs().begin(), page.jobs().end());
    if (!page.has_more() || jobs.empty()) break;
    request.set_after(jobs.back().id());
  }
  return jobs;
}

Result<ExitCode> FollowJob(const MountCaller& mount, v1::TreeJobInfo& job,
                           const JobOptions& options, const Console& console) {
  RETURN_IF_ERROR(AwaitJob(mount, options.no_wait, job, console));
  if (job.code() != 0) {
    const auto code = static_cast<ErrorCode>(job.code());
    return Fail(code, "job {} failed to create {}: {}", job.id(), Printable(job.target()),
                CauseOfJob(code, job.message()));
  }
  if (options.json) {
    PrintJson(JobJson(job), console);
  } else if (!job.has_ended()) {
    console.out << fmt::format("Job {} is creating {}. 'cairn job ls' shows its progress.\n",
                               job.id(), Printable(job.target()));
  } else {
    console.out << fmt::format("{} {} ({}).\n",
                               job.kind() == v1::TreeJobOrder::CLONE ? "Cloned to" : "Restored",
                               Printable(job.target()), JobProgressText(job));
    if (job.is_kept_in_trash()) {
      console.out << fmt::format(
          "Keeping the previous version would exceed a quota, so it is in the trash as {}. It is "
          "kept for 7 days, unless space runs low.\n",
          Printable(KeptPathOf(job)));
      if (FindLocalFile(KeptPathOf(job)))
        console.out << "Entries that could not be removed are still at that path.\n";
    } else if (!job.kept_name().empty()) {
      console.out << fmt::format("The previous version is now {}.\n", Printable(KeptPathOf(job)));
      console.out << "Programs that have those files open keep using them until they reopen.\n";
    }
    if (!job.kept_name().empty() && job.done_inodes() > kInodesOfSmallTree) {
      console.out << "Shells of other users or hosts may still be in a replaced subdirectory, and "
                     "must change to its path again.\n";
    }
  }
  return ExitCode::kOk;
}

}  // namespace cairn
