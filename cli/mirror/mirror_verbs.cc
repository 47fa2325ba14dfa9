// `cairn mirror run`, `verify` and `promote` (docs/operations/mirrors.md).
#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "cli/coordination/guarded_command.h"
#include "cli/copy/tuning_options.h"
#include "cli/files/change_text.h"
#include "cli/mirror/mirror_settings.h"
#include "cli/mirror/pass_schedule.h"
#include "cli/mirror/passes.h"
#include "cli/snapshots/retention.h"
#include "cli/verb.h"
#include "common/mount_table.h"

namespace cairn::mirroring {
namespace {

struct MirrorVerbOptions {
  std::string directory;
  std::string name;
  // The target, or the words of a command, each followed by a NUL (JoinCommandWords).
  std::string target;
  copying::TuningOptions tuning;
  std::optional<std::string> keep;
  std::string then_command;
  std::string part = "1/1";
  bool follows = false;
  bool rolls_back = false;
  bool dry_run = false;
  bool repairs = false;
  bool force = false;
  bool json = false;

  bool has_command() const { return target.ends_with('\0'); }
};

void WarnOfMounts(const Mirror& mirror, const Console& console) {
  const auto top = copying::ReadLink(AT_FDCWD, mirror.source.node().ProcPath());
  for (const MountEntry& mount : ListMounts()) {
    if (!top || !mount.mount_point.starts_with(*top + "/")) continue;
    console.err << fmt::format("cairn: the file system that is mounted on {} is not mirrored\n",
                               QuotedPath(mount.mount_point));
  }
}

Result<ExitCode> RunOnce(const MirrorVerbOptions& options, const PassOptions& pass,
                         const Mirror& mirror, const Console& console) {
  Result<ExitCode> result =
      options.has_command() ? RunBackupCommand(mirror, SplitCommandWords(options.target), console)
                            : RunPass(mirror, pass, console);
  // The pass that is in the way will record its own outcome.
  if (!result && result.error().code() != ErrorCode::kInUse)
    mirror.source.ReportError(mirror.name(), result.error().message());
  return result;
}

// Both sides are opened again for each pass, so a new mount is picked up. It ends only when a
// command is interrupted, or by a signal.
Status Follow(const MirrorVerbOptions& options, PassOptions pass, const Console& console) {
  using enum PassSchedule::Outcome;
  PassSchedule schedule;
  while (true) {
    const BootTime began = SystemClock().Now();
    const Result<Mirror> mirror = Mirror::Open(options.directory, options.name);
    Result<ExitCode> result =
        mirror ? RunOnce(options, pass, *mirror, console) : Fail(mirror.error());
    const auto outcome = !result ? kError : *result == ExitCode::kOk ? kComplete : kIncomplete;
    if (outcome != kError) pass.rolls_back = false;
    if (outcome == kComplete && !options.has_command())
      result = VerifyIfDue(*mirror, pass, console);
    if (!result && result.error().code() == ErrorCode::kCancelled) return result.error();
    if (!result) PrintFailure(result.error(), ExitCodeOf(result.error()), options.json, console);
    constexpr uint64_t kMaxSeconds = uint64_t{1} << 32;
    const std::chrono::seconds every =
        mirror
            ? std::chrono::seconds(std::min(mirror->status.settings().every_seconds(), kMaxSeconds))
            : PassSchedule::kFirstRetry;
    console.out.flush();
    std::this_thread::sleep_for(began + schedule.After(outcome, every) - SystemClock().Now());
  }
}

Result<ExitCode> RunMirrorRun(const MirrorVerbOptions& options, const Console& console) {
  PassOptions pass;
  pass.target = options.target;
  pass.then_command = options.then_command;
  pass.rolls_back = options.rolls_back;
  pass.json = options.json;
  ASSIGN_OR_RETURN(pass.tuning, options.tuning.Parse());
  pass.keep = options.keep;
  if (options.keep) RETURN_IF_ERROR(ParseRetention(*options.keep));
  ASSIGN_OR_RETURN(const Mirror mirror, Mirror::Open(options.directory, options.name));
  WarnOfMounts(mirror, console);
  if (options.dry_run) return PreviewPass(mirror, pass, console);
  if (options.follows) return Fail(Follow(options, pass, console));
  return RunOnce(options, pass, mirror, console);
}

Result<ExitCode> RunMirrorVerify(const MirrorVerbOptions& options, const Console& console) {
  VerifyOptions verify;
  verify.target = options.target;
  verify.repairs = options.repairs;
  verify.json = options.json;
  ASSIGN_OR_RETURN(verify.tuning, options.tuning.Parse());
  const std::pair<std::string, std::string> part =
      absl::StrSplit(options.part, absl::MaxSplits('/', 1));
  if (!absl::SimpleAtoi(part.first, &verify.part) ||
      !absl::SimpleAtoi(part.second, &verify.parts) || verify.part == 0 ||
      verify.part > verify.parts) {
    return Fail(ErrorCode::kInvalidArgument, "invalid --part (example: 3/30)");
  }
  ASSIGN_OR_RETURN(const Mirror mirror, Mirror::Open(options.directory, options.name));
  return VerifyTarget(mirror, verify, console);
}

Result<ExitCode> RunMirrorPromote(const MirrorVerbOptions& options, const Console& console) {
  return PromoteTarget({options.target, {}, options.force, options.json}, console);
}

Status CheckOptionsFitCommand(const CLI::App& verb) {
  for (const char* name : {"--keep", "--then", "--rollback", "--dry-run", "--jobs", "--limit",
                           "--without", "--allow-empty"}) {
    if (verb.count(name) > 0)
      return Status::Error(ErrorCode::kInvalidArgument, "{} needs a target, not a command", name);
  }
  return OkStatus();
}

using OptionsPtr = std::shared_ptr<MirrorVerbOptions>;

CLI::App& AddMirrorVerb(CLI::App& group, const char* name, const char* help,
                        const OptionsPtr& options) {
  CLI::App& verb = *group.add_subcommand(name, help);
  verb.add_option("directory", options->directory, "Directory on a Cairn mount")->required();
  verb.add_option("name", options->name, "Name of the mirror")->required();
  return verb;
}

void AddRunVerb(CLI::App& group, Action& chosen, const OptionsPtr& options) {
  CLI::App& verb = AddMirrorVerb(
      group, "run", "Copy a new snapshot to a directory, or run a backup program in it", options);
  verb.footer(
      "A command runs in the snapshot, and its exit code is returned. Exit code 7: the listed "
      "paths\n"
      "were not copied. Only a pass that exits with 0 counts as a backup.");
  verb.add_option("target", options->target, "Directory to copy to, or a command after --")
      ->required();
  CLI::Option* follow =
      verb.add_flag("--follow", options->follows, "Keep running, with a pass every interval");
  AddTextOption(verb, "--keep", options->keep,
                "Snapshots that a Cairn target keeps from now on (at first: 24h,7d,4w)");
  verb.add_option("--then", options->then_command, "Shell command to run after a complete pass");
  verb.add_flag("--rollback", options->rolls_back,
                "Overwrite the target's own changes; a Cairn target keeps them as a snapshot");
  verb.add_flag("-n,--dry-run", options->dry_run, "Only list the differences")->excludes(follow);
  copying::AddTuningOptions(verb, options->tuning);
  verb.add_flag("--json", options->json, "Print JSON, one object per line");
  verb.callback([&chosen, &verb, options] {
    const Status fits = options->has_command() ? CheckOptionsFitCommand(verb) : OkStatus();
    chosen = [options, fits](const Console& console) -> Result<ExitCode> {
      RETURN_IF_ERROR(fits);
      return RunMirrorRun(*options, console);
    };
  });
}

void AddVerifyVerb(CLI::App& group, Action& chosen, const OptionsPtr& options) {
  CLI::App& verb =
      AddMirrorVerb(group, "verify", "Compare all bytes of a target with its snapshot", options);
  verb.add_option("target", options->target, "The mirror's target directory")->required();
  verb.add_option("--part", options->part, "Read only this share of the files, such as 3/30");
  verb.add_flag("--repair", options->repairs, "Correct the differences");
  copying::AddTuningOptions(verb, options->tuning);
  verb.add_flag("--json", options->json, "Print JSON, one object per line");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunMirrorVerify(*options, console); };
  });
}

void AddPromoteVerb(CLI::App& group, Action& chosen, const OptionsPtr& options) {
  CLI::App& verb = *group.add_subcommand("promote", "Fail over to a target, without its source");
  verb.add_option("target", options->target, "The mirror's target directory")->required();
  verb.add_flag("--force", options->force,
                "Accept an incomplete target, and free space by removing snapshots");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunMirrorPromote(*options, console); };
  });
}

}  // namespace
}  // namespace cairn::mirroring

namespace cairn {

void AddMirrorVerbs(CLI::App& app, Action& chosen) {
  CLI::App& group = *app.add_subcommand("mirror", "Back up a directory, or replicate it elsewhere");
  group.require_subcommand(1);
  const auto options = std::make_shared<mirroring::MirrorVerbOptions>();
  mirroring::AddSettingsVerbs(group, chosen);
  mirroring::AddRunVerb(group, chosen, options);
  mirroring::AddVerifyVerb(group, chosen, options);
  mirroring::AddPromoteVerb(group, chosen, options);
}

}  // namespace cairn
