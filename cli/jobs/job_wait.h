// What the verbs that start a job have in common.
#pragma once

#include <string>
#include <vector>

#include "cairn/v1/jobs.pb.h"
#include "cli/files/mount_caller.h"
#include "cli/verb.h"

namespace cairn {

struct JobOptions {
  bool no_wait = false;
  bool json = false;
};

// Declares --no-wait and --json.
void AddJobOptions(CLI::App& verb, JobOptions& options);

// Returns the absolute path under which a job is listed.
std::string ShownPath(const std::string& path);

// Makes the source and the target, which are as the user has typed them, relative to one directory,
// and opens that. Returns kCrossDevice if they lie on different mounts.
Result<MountCaller> OpenAboveBoth(v1::CloneRequest& request);

// Returns the jobs that the caller may see, the oldest first.
Result<std::vector<v1::TreeJobInfo>> FetchJobs(const MountCaller& mount);

// Waits with a line of progress, updates `job` and prints the result. A job that has failed is
// returned as its error. Without waiting it still returns only when later changes of the source
// cannot count.
Result<ExitCode> FollowJob(const MountCaller& mount, v1::TreeJobInfo& job,
                           const JobOptions& options, const Console& console);
// Starts the job, and follows it.
Result<ExitCode> RunCloneRequest(const MountCaller& mount, const v1::CloneRequest& request,
                                 const JobOptions& options, const Console& console);

}  // namespace cairn
