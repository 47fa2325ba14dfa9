// `cairn snapshot create`, `rm`, `diff` and `schedule` (docs/operations/snapshots.md).
#include <sys/stat.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>

#include "cairn/v1/snapshots.pb.h"
#include "cli/files/change_text.h"
#include "cli/files/mount_caller.h"
#include "cli/jobs/job_wait.h"
#include "cli/output/quantities.h"
#include "cli/snapshots/covering_snapshots.h"
#include "cli/snapshots/schedule.h"
#include "cli/snapshots/snapshot_ls.h"
#include "cli/verb.h"
#include "common/hash.h"

namespace cairn {
namespace {

struct TreeSnapshotOptions {
  std::string directory;
  std::optional<std::string> name;
  std::optional<std::string> newer;
  ScheduleOptions schedule;
  bool dry_run = false;
  bool force = false;
  bool json = false;
};

Status AboutDirectory(const TreeSnapshotOptions& options, const Status& status) {
  return PrefixWithPath(options.directory, status);
}

Result<ExitCode> RunSnapshotCreate(const TreeSnapshotOptions& options, const MountCaller& mount,
                                   const Console& console) {
  v1::CreateSnapshotRequest request;
  if (options.name) request.set_name(*options.name);
  request.set_nonce(RandomBits() | 1);
  v1::SnapshotInfo taken;
  RETURN_IF_ERROR(AboutDirectory(options, mount.Change(v1::FILES_CREATE_SNAPSHOT, request, taken)));
  const auto listing = std::filesystem::path(options.directory) / ".snapshots";
  if (const Result<LocalFile> found = FindLocalFile(listing.string());
      found && found->inode < kFirstInodeInSnapshots) {
    console.err << fmt::format("cairn: the existing entry {} hides the snapshots: rename it\n",
                               QuotedPath(listing.string()));
  }
  if (options.json) {
    PrintJson(JsonOfSnapshot(taken), console);
  } else {
    console.out << QuotedPath((listing / taken.name()).string()) << "\n";
  }
  return ExitCode::kOk;
}

Result<v1::ListSnapshotsResponse> FetchSnapshotList(const TreeSnapshotOptions& options,
                                                    const MountCaller& mount) {
  v1::ListSnapshotsResponse list;
  RETURN_IF_ERROR(AboutDirectory(
      options, mount.Call(v1::FILES_LIST_SNAPSHOTS, v1::ListSnapshotsRequest(), list)));
  return list;
}

Result<ExitCode> RunSnapshotRm(const TreeSnapshotOptions& options, const MountCaller& mount,
                               const Console& console) {
  v1::RemoveSnapshotRequest request;
  request.set_name(options.name.value_or(""));
  request.set_dry_run(options.dry_run);
  request.set_force(options.force);
  uint64_t bytes = 0;
  uint64_t files = 0;
  do {
    v1::RemoveSnapshotResponse page;
    RETURN_IF_ERROR(AboutDirectory(
        options, options.dry_run ? mount.Call(v1::FILES_REMOVE_SNAPSHOT, request, page)
                                 : mount.Change(v1::FILES_REMOVE_SNAPSHOT, request, page)));
    bytes += page.freed_bytes();
    files += page.freed_files();
    request.set_cursor(page.cursor());
  } while (options.dry_run && !request.cursor().empty());
  if (options.json) {
    Json answer = JsonWithName(request.name());
    answer["removed"] = !options.dry_run;
    if (options.dry_run) answer["freed_bytes"] = std::to_string(bytes);
    if (options.dry_run) answer["freed_files"] = std::to_string(files);
    PrintJson(answer, console);
  } else if (options.dry_run) {
    console.out << fmt::format("Removing {} would free at least {} per replica, and {}.\n",
                               QuotedPath(request.name()), FormatBytes(bytes),
                               CountText(files, "file"));
    console.out << "This includes data that stays in the trash until the space is needed.\n";
  } else {
    console.out << fmt::format("Removed snapshot {}. Its space is freed in the background.\n",
                               QuotedPath(request.name()));
  }
  return ExitCode::kOk;
}

std::string DifferenceLine(const v1::Difference& difference, bool json) {
  const std::string kind = ChangeKindName(difference.kind());
  if (json) {
    std::string line = fmt::format(R"({{"kind":"{}")", kind);
    AppendJsonPath("path", difference.path(), line);
    if (!difference.from().empty()) AppendJsonPath("from", difference.from(), line);
    return line + fmt::format(R"(,"type":"{}","size":"{}"}})", FileTypeName(difference.mode()),
                              difference.size());
  }
  const auto shown = [&](const std::string& path) {
    return QuotedPath((path.empty() ? "." : path) + (S_ISDIR(difference.mode()) ? "/" : ""));
  };
  const std::string from = difference.from().empty() ? "" : shown(difference.from()) + " -> ";
  return kind + " " + from + shown(difference.path());
}

Status ExplainFailedDiff(const TreeSnapshotOptions& options, const Status& failure) {
  if (failure.code() != ErrorCode::kNotFound) return failure;
  const auto above = FindCoveringSnapshots(ShownPath(options.directory));
  for (const CoveringSnapshot& each : above.value_or(std::vector<CoveringSnapshot>())) {
    if (each.info.name() != options.name || each.directory == ShownPath(options.directory))
      continue;
    return Status::Error(
        ErrorCode::kNotFound,
        "the snapshot belongs to a parent directory: specify {}, or run diff -r {} {}",
        QuotedPath(each.directory.string()),
        QuotedPath(options.directory + "/.snapshots/" + each.info.name()),
        QuotedPath(options.directory));
  }
  return failure;
}

Result<ExitCode> RunSnapshotDiff(const TreeSnapshotOptions& options, const MountCaller& mount,
                                 const Console& console) {
  v1::DiffSnapshotsRequest request;
  request.set_from(options.name.value_or(""));
  if (options.newer) request.set_to(*options.newer);
  do {
    v1::DiffSnapshotsResponse page;
    RETURN_IF_ERROR(AboutDirectory(
        options, ExplainFailedDiff(options, mount.Call(v1::FILES_DIFF_SNAPSHOTS, request, page))));
    std::string lines;
    for (const v1::Difference& difference : page.differences()) {
      lines += DifferenceLine(difference, options.json) + "\n";
    }
    if (!(console.out << lines).flush())
      return Fail(ErrorCode::kIoError, "cannot write the output");
    request.set_cursor(page.cursor());
  } while (!request.cursor().empty());
  return ExitCode::kOk;
}

Result<ExitCode> RunSnapshotSchedule(const TreeSnapshotOptions& options, const MountCaller& mount,
                                     const Console& console) {
  const Result<uint32_t> unkept = ChangeSchedule(options.schedule, mount, console);
  if (!unkept) return Fail(AboutDirectory(options, unkept.error()));
  ASSIGN_OR_RETURN(const v1::ListSnapshotsResponse list, FetchSnapshotList(options, mount));
  if (options.json) {
    Json answer = {{"schedule", JsonOfSchedule(list)}};
    if (*unkept > 0) answer["prunes"] = *unkept;
    PrintJson(answer, console);
  } else if (list.has_schedule()) {
    PrintSnapshotSchedule(list, *unkept, console);
  } else {
    console.out << QuotedPath(options.directory) << " has no schedule.\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddSnapshotVerbs(CLI::App& app, Action& chosen) {
  CLI::App& group =
      *app.add_subcommand("snapshot", "Manage point-in-time snapshots of directories");
  group.require_subcommand(1);
  auto options = std::make_shared<TreeSnapshotOptions>();
  const auto add = [&](const char* name, const char* help, auto run) -> CLI::App& {
    CLI::App& verb = *group.add_subcommand(name, help);
    verb.add_option("directory", options->directory, "Directory on a Cairn mount")->required();
    verb.add_flag("--json", options->json, "Print JSON");
    verb.callback([&chosen, options, run] {
      chosen = [options, run](const Console& console) -> Result<ExitCode> {
        ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(options->directory));
        return run(*options, mount, console);
      };
    });
    return verb;
  };
  CLI::App& create = add("create", "Create a snapshot and print its path", RunSnapshotCreate);
  AddTextOption(create, "name", options->name, "Snapshot name (default: the current time)");
  AddSnapshotLsVerb(group, chosen);
  AddSnapshotVersionsVerb(group, chosen);
  CLI::App& remove =
      add("rm", "Remove a snapshot and free the space that only it uses", RunSnapshotRm);
  AddTextOption(remove, "name", options->name, "Snapshot name")->required();
  remove.add_flag("--dry-run", options->dry_run, "Only show how much space would be freed");
  remove.add_flag("--force", options->force, "Remove it even if a mirror holds it");
  CLI::App& diff = add("diff", "List the changes since a snapshot", RunSnapshotDiff);
  AddTextOption(diff, "older", options->name, "Snapshot to compare from")->required();
  AddTextOption(diff, "newer", options->newer,
                "Snapshot to compare to (default: the live directory)");
  AddScheduleOptions(
      add("schedule", "Show or set the snapshot schedule and retention", RunSnapshotSchedule),
      options->schedule);
  AddRestoreFromSnapshotVerb(group, chosen);
}

}  // namespace cairn
