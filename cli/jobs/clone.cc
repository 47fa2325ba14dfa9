// `cairn clone` (docs/operations/clones.md).
#include <sys/stat.h>
#include <sys/xattr.h>

#include <memory>
#include <string>

#include "cli/jobs/job_wait.h"
#include "cli/jobs/restored_journals.h"
#include "common/hash.h"
#include "common/mount_request.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct CloneOptions {
  std::string source;
  std::string target;
  JobOptions job;
};

Result<ExitCode> RunCloneVerb(const CloneOptions& options, const Console& console) {
  v1::CloneRequest request;
  request.set_source(options.source);
  request.set_target(options.target);
  request.set_shown_source(ShownPath(options.source));
  request.set_shown_target(ShownPath(options.target));
  request.set_nonce(RandomBits());
  if (FindLocalFile(request.shown_target())) {
    return Fail(ErrorCode::kExists,
                "{} already exists; specify the path of the new clone, not its parent directory",
                Printable(options.target));
  }
  if (const Result<LocalFile> source = FindLocalFile(options.source);
      source && !S_ISDIR(source->mode) && options.target.ends_with('/')) {
    return Fail(ErrorCode::kInvalidArgument,
                "invalid target '{}': specify the path of the clone, not a directory",
                Printable(options.target));
  }
  ASSIGN_OR_RETURN(const MountCaller mount, OpenAboveBoth(request));
  for (const std::string& suffix : FindJournals(options.source)) {
    console.err << fmt::format(
        "cairn: warning: the clone lacks the journal {}: clone the directory to get a consistent "
        "database\n",
        Printable(options.source + suffix));
  }
  // The first request lets the clone inherit pending marks. The second covers a loss meanwhile.
  ::getxattr(options.source.c_str(), kClonedAttribute, nullptr, 0);
  Result<ExitCode> code = RunCloneRequest(mount, request, options.job, console);
  if (code == ExitCode::kOk) ::getxattr(options.source.c_str(), kClonedAttribute, nullptr, 0);
  return code;
}

}  // namespace

void AddCloneVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("clone", "Clone a file or directory tree (copy-on-write)");
  auto options = std::make_shared<CloneOptions>();
  verb.add_option("source", options->source, "File or directory on a Cairn mount")->required();
  verb.add_option("target", options->target, "Path to create, on the same mount")->required();
  AddJobOptions(verb, options->job);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunCloneVerb(*options, console); };
  });
}

}  // namespace cairn
