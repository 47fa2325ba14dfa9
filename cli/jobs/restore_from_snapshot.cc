// `cairn snapshot restore` (docs/operations/clones.md).
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "cairn/v1/snapshots.pb.h"
#include "cli/files/links_on_path.h"
#include "cli/files/resolved_path.h"
#include "cli/jobs/directory_copy.h"
#include "cli/jobs/job_text.h"
#include "cli/jobs/job_wait.h"
#include "cli/jobs/postgres_parts.h"
#include "cli/jobs/restored_journals.h"
#include "cli/jobs/working_directories.h"
#include "common/hash.h"
#include "common/mount_request.h"
#include "common/mount_table.h"
#include "common/printable.h"
#include "permissions/wider_access.h"

namespace cairn {
namespace {

struct SnapshotRestoreOptions {
  std::string path;
  std::string name;
  std::optional<std::string> to;
  bool replace = false;
  JobOptions job;
};

struct PlaceInSnapshot {
  std::filesystem::path directory;  // It has the snapshot.
  std::filesystem::path snapshot;   // These two are relative to it.
  std::filesystem::path rest;
};

// A symbolic link at the end may itself be what is to come back, so only a slash follows it.
Result<std::filesystem::path> ResolveRestoredPath(const std::string& typed) {
  std::error_code error;
  const std::filesystem::path path =
      ShownPath(typed.ends_with('/') ? RealPathOf(typed, error).string() : typed);
  const std::filesystem::path parent = RealPathOf(path.parent_path(), error);
  if (error) return Fail(Status::FromErrno(error.value(), Printable(typed)));
  return parent / path.filename();
}

Result<bool> HasSnapshot(const std::filesystem::path& directory, const std::string& name) {
  const Result<LocalFile> listing = FindLocalFile((directory / ".snapshots").string());
  if (!listing) return false;
  if (listing->inode >= kFirstInodeInSnapshots) {
    return FindLocalFile((directory / ".snapshots" / name).string()).has_value();
  }
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(directory.string()));
  v1::ListSnapshotsResponse list;
  RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_SNAPSHOTS, v1::ListSnapshotsRequest(), list));
  for (const v1::SnapshotInfo& snapshot : list.snapshots()) {
    if (snapshot.name() != name) continue;
    return Fail(ErrorCode::kExists,
                "an existing entry named .snapshots hides the snapshots of {}: rename it",
                Printable(directory.string()));
  }
  return false;
}

// An inherited snapshot is read from the highest directory that shows it, so that the path means
// what it meant then.
void ClimbWithinSnapshot(PlaceInSnapshot& place) {
  if (AreOwnMountsUnknown(place.directory.string())) return;
  const auto slot_in = [&](const std::filesystem::path& directory) {
    const Result<LocalFile> top = FindLocalFile((directory / place.snapshot).string());
    return top ? top->inode / kFirstInodeInSnapshots : 0;
  };
  const std::vector<MountEntry> mounts = ListMounts();
  const std::filesystem::path start = place.directory;
  for (std::filesystem::path above = start; above.has_relative_path();) {
    above = above.parent_path();
    if (MountOf(mounts, above.string()) != MountOf(mounts, start.string())) return;
    // A directory whose path is new is found only from itself.
    if (::access(ReachablePathOf(above).c_str(), R_OK) == 0 && slot_in(above) == slot_in(start) &&
        FindLocalFile((above / place.snapshot / start.lexically_relative(above)).string())) {
      place.directory = above;
    }
  }
}

// Any other error must not lead to another snapshot of the same name.
bool IsAbsentFromSnapshot(const PlaceInSnapshot& place) {
  const Result<LocalFile> file =
      FindLocalFile((place.directory / place.snapshot / place.rest).string());
  return !file && file.error().code() == ErrorCode::kNotFound;
}

// Of the snapshots with that name, the nearest one that has the path counts, or else the nearest.
Result<PlaceInSnapshot> FindPlaceInSnapshot(const std::filesystem::path& path,
                                            const std::string& name) {
  if (name.empty() || name == "." || name == ".." || name.find('/') != std::string::npos) {
    return Fail(ErrorCode::kInvalidArgument, "invalid snapshot name '{}'", Printable(name));
  }
  PlaceInSnapshot place{path, std::filesystem::path(".snapshots") / name, {}};
  std::optional<PlaceInSnapshot> nearest;
  std::filesystem::path closed;
  while (true) {
    const Result<LocalFile> directory = FindLocalFile(place.directory.string());
    if (!directory && directory.error().code() == ErrorCode::kUnavailable) {
      return Fail(directory.error());
    }
    if (directory && S_ISDIR(directory->mode)) {
      if (::access(ReachablePathOf(place.directory).c_str(), X_OK) != 0 && errno == EACCES)
        closed = place.directory;
      ASSIGN_OR_RETURN(const bool has_it, HasSnapshot(place.directory, name));
      if (has_it) ClimbWithinSnapshot(place);
      if (has_it && place.directory != path) place.rest = path.lexically_relative(place.directory);
      if (has_it && !IsAbsentFromSnapshot(place)) return place;
      if (has_it && !nearest) nearest = place;
    }
    if (!place.directory.has_relative_path()) break;
    place.directory = place.directory.parent_path();
  }
  if (nearest) return *nearest;
  if (!closed.empty()) {
    return Fail(
        ErrorCode::kAccessDenied,
        "cannot access the snapshots of {} without search permission: change its mode first",
        Printable(closed.string()));
  }
  return Fail(ErrorCode::kNotFound, "neither {} nor any parent directory has a snapshot {}",
              Printable(path.string()), Printable(name));
}

// Returns kInvalidArgument if the cluster is older than version 4.
Status RestoreEmptyDirectory(const MountCaller& mount, const PlaceInSnapshot& place,
                             const std::filesystem::path& below) {
  v1::CloneRequest request;
  request.set_is_restore(true);
  request.set_nonce(RandomBits());
  request.set_directory_source((place.snapshot / below).string());
  request.set_target(below.string());
  request.set_shown_source((place.directory / place.snapshot / below).string());
  request.set_shown_target((place.directory / below).string());
  std::ostringstream unused;
  return internal::StatusOf(RunCloneRequest(mount, request, {}, Console{unused, unused}));
}

// A job would keep a mode that forbids the entry, and refuses a directory that is not readable.
bool CanRestoreAsParent(const std::filesystem::path& then) {
  struct stat was{};
  return LstatReachable(then, &was) == 0 &&
         (::geteuid() == 0 || (was.st_uid == ::geteuid() && (was.st_mode & S_IRWXU) == S_IRWXU));
}

// Adds the directories that it creates to `made`.
Status MakeMissingParents(const MountCaller& mount, const PlaceInSnapshot& place,
                          std::vector<std::filesystem::path>& made, const Console& console) {
  std::filesystem::path below;
  for (const std::filesystem::path& name : place.rest.parent_path()) {
    below /= name;
    const std::filesystem::path now = place.directory / below;
    const std::filesystem::path then = place.directory / place.snapshot / below;
    if (struct stat found{}; LstatReachable(now, &found) == 0) continue;
    Status status(ErrorCode::kInvalidArgument, "");
    if (CanRestoreAsParent(then)) status = RestoreEmptyDirectory(mount, place, below);
    if (status.code() == ErrorCode::kInvalidArgument) {
      status = MakeDirectoryLike(then, now);
      if (status.ok()) {
        console.err << fmt::format(
            "cairn: created {} without its previous quota, layout or trash retention\n",
            Printable(now.string()));
      }
    }
    RETURN_IF_ERROR(status);
    made.push_back(now);
  }
  return OkStatus();
}

// Whoever changes the mode of a directory means to expose its files. `mkdir` says nothing of that.
Status CheckParentsGuardAsBefore(const PlaceInSnapshot& place) {
  for (std::filesystem::path below = place.rest; !below.empty(); below = below.parent_path()) {
    const std::filesystem::path now = place.directory / below;
    const std::filesystem::path then = place.directory / place.snapshot / below;
    struct stat was{};
    if (LstatReachable(then, &was) != 0) return Status::FromErrno(errno, Printable(then.string()));
    struct stat is = was;
    const bool exists = below != place.rest && LstatReachable(now, &is) == 0;
    if ((is.st_mode & kRightsOfOthers) == 0 && is.st_uid == was.st_uid) break;
    if (!exists || !AdmitsMoreUsers(PermissionsOf(is, ReadAccessAcl(now)),
                                    PermissionsOf(was, ReadAccessAcl(then)), ::geteuid()))
      continue;
    ASSIGN_OR_RETURN(const LocalFile live, FindLocalFile(now.string()));
    ASSIGN_OR_RETURN(const LocalFile past, FindLocalFile(then.string()));
    if (past.inode % kFirstInodeInSnapshots == live.inode) continue;
    return Status::Error(
        ErrorCode::kPermission,
        "the new directory {} is accessible to more users than in the snapshot (owner {}, mode "
        "{:o}, group {}): change its permissions, or use --to PATH",
        Printable(now.string()), was.st_uid, was.st_mode & ALLPERMS, was.st_gid);
  }
  return OkStatus();
}

// After such a failure of the command, its job may still succeed.
bool MayStillSucceed(const Status& failure) {
  const ErrorCode code = failure.code();
  return code == ErrorCode::kCancelled || code == ErrorCode::kOutcomeUnknown ||
         code == ErrorCode::kDeadlineExceeded || ExitCodeOf(failure) == ExitCode::kUnavailable;
}

// A link that has changed since the snapshot would lead to the history of another path.
Status CheckLinksLeadAsBefore(const std::string& typed, const std::string& name) {
  for (const std::filesystem::path& link : FindFollowedLinks(typed)) {
    std::error_code error;
    const Result<PlaceInSnapshot> place = FindPlaceInSnapshot(link, name);
    if (!place) continue;
    const std::filesystem::path then = place->directory / place->snapshot / place->rest;
    if (std::filesystem::is_directory(
            std::filesystem::symlink_status(ReachablePathOf(then), error))) {
      return Status::Error(ErrorCode::kNotDirectory,
                           "{} was a directory and is now a symbolic link: specify the link's "
                           "target, or copy from {}",
                           Printable(link.string()), Printable(then.string()));
    }
    const std::filesystem::path before =
        std::filesystem::read_symlink(ReachablePathOf(then), error);
    const std::filesystem::path now = std::filesystem::read_symlink(ReachablePathOf(link), error);
    if (before.empty() || before == now) continue;
    return Status::Error(ErrorCode::kNotDirectory,
                         "the symbolic link {} pointed to {} and now points to {}: specify the "
                         "path without the link",
                         Printable(link.string()), Printable(before.string()),
                         Printable(now.string()));
  }
  return OkStatus();
}

Result<MountCaller> OpenForRestore(const SnapshotRestoreOptions& options,
                                   const PlaceInSnapshot& place, v1::CloneRequest& request) {
  if (options.to) {
    request.set_source(request.shown_source());
    request.set_target(*options.to);
    return OpenAboveBoth(request);
  }
  request.set_source((place.snapshot / place.rest).string());
  request.set_target(place.rest.string());
  return MountCaller::OpenDirectory(place.directory.string(), request.shown_target());
}

// The journals are restored under other names first, so that a failure leaves the database as it
// is.
Result<ExitCode> RestoreWithJournals(const MountCaller& mount, const v1::CloneRequest& request,
                                     const std::vector<std::string>& suffixes,
                                     const JobOptions& options, const Console& console) {
  const std::string staged =
      fmt::format(".restoring-{:08x}", static_cast<uint32_t>(request.nonce()));
  absl::Cleanup remove_staged = [&] {
    for (const std::string& suffix : suffixes)
      (void)::unlink(fmt::format("{}{}{}", request.shown_target(), suffix, staged).c_str());
  };
  for (const std::string& suffix : suffixes) {
    v1::CloneRequest journal = request;
    journal.mutable_source()->append(suffix);
    journal.mutable_target()->append(suffix).append(staged);
    journal.set_nonce(RandomBits());
    v1::TreeJobInfo job;
    Status status = mount.Change(v1::FILES_CLONE, journal, job);
    if (job.lost_files() > 0) status = {ErrorCode::kIoError, LostFilesText(job)};
    if (!status.ok())
      return Fail(status.code(), "cannot restore the journal {}{}: {}",
                  Printable(request.shown_target()), suffix,
                  CauseOfJob(status.code(), status.message()));
  }
  Result<ExitCode> code = RunCloneRequest(mount, request, options, console);
  if (code) ::lgetxattr(request.shown_source().c_str(), kClonedAttribute, nullptr, 0);
  if (!code && (suffixes.empty() || !MayStillSucceed(code.error()))) return code;
  std::move(remove_staged).Cancel();
  if (!code) {
    return Fail(code.error().code(),
                "{}. If the file was restored, it lacks its journal, which is {}{}{}: repeat the "
                "restore with --replace before you open it",
                code.error().message(), Printable(request.shown_target()), suffixes.front(),
                staged);
  }
  for (const std::string& suffix : suffixes) {
    const std::string path = request.shown_target() + suffix;
    if (::rename((path + staged).c_str(), path.c_str()) != 0)
      return Fail(
          Status::FromErrno(errno, "cannot rename the journal " + Printable(path + staged)));
    console.err << fmt::format(
        "Restored its journal {} too. It would corrupt any other version of the database: remove "
        "it before you move one here.\n",
        Printable(path));
  }
  return code;
}

void WarnOfLinks(const LocalFile& source, const std::string& target, const Console& console) {
  if (S_ISLNK(source.mode)) {
    console.err << fmt::format("cairn: {} is a symbolic link: its target is not restored\n",
                               Printable(target));
  }
  if (struct stat now{};
      LstatReachable(target, &now) == 0 && S_ISREG(now.st_mode) && now.st_nlink > 1) {
    console.err << fmt::format("cairn: the other hard links of {} keep the current contents\n",
                               Printable(target));
  }
}

void WarnOfSameName(const PlaceInSnapshot& place, const std::string& name, const Console& console) {
  const Result<PlaceInSnapshot> above = FindPlaceInSnapshot(place.directory.parent_path(), name);
  if (!above || above->directory == place.directory) return;
  console.err << fmt::format("cairn: restoring from {}, and not from {}\n",
                             Printable((place.directory / place.snapshot).string()),
                             Printable((above->directory / above->snapshot).string()));
}

void WarnOfNewOwner(const std::string& source, const Console& console) {
  struct stat past{};
  if (::geteuid() == 0 || LstatReachable(source, &past) != 0 || past.st_uid == ::geteuid()) return;
  console.err << "cairn: the restored files will be owned by you: ownership is preserved only when "
                 "root or the owner restores them\n";
}

Result<ExitCode> RestoreBesideShells(const MountCaller& mount, v1::CloneRequest request,
                                     const std::vector<std::string>& journals,
                                     const JobOptions& options, const Console& console) {
  const std::vector<WorkingDirectory> in_use = FindWorkingDirectories(request.shown_target());
  for (const WorkingDirectory& each : in_use) request.add_working_directories(each.inode);
  Result<ExitCode> code = RestoreWithJournals(mount, request, journals, options, console);
  if (code) WarnOfReplacedDirectories(in_use, console);
  return code;
}

Result<ExitCode> RunRestoreFromSnapshot(const SnapshotRestoreOptions& options,
                                        const Console& console) {
  if (options.path.empty() || (options.to && options.to->empty())) {
    return Fail(ErrorCode::kInvalidArgument, "a path is empty");
  }
  RETURN_IF_ERROR(CheckLinksLeadAsBefore(options.path, options.name));
  ASSIGN_OR_RETURN(const std::filesystem::path path, ResolveRestoredPath(options.path));
  ASSIGN_OR_RETURN(const PlaceInSnapshot place, FindPlaceInSnapshot(path, options.name));
  if (const auto link = FindLinkOnPath(place.directory / place.snapshot, place.rest)) {
    return Fail(ErrorCode::kNotDirectory,
                "{} is a symbolic link: restore either the link or its target",
                Printable(link->string()));
  }
  v1::CloneRequest request;
  request.set_is_restore(true);
  request.set_replaces(options.replace);
  request.set_nonce(RandomBits());
  request.set_shown_source(ShownPath((place.directory / place.snapshot / place.rest).string()));
  request.set_shown_target(options.to ? ShownPath(*options.to) : path.string());
  const Result<LocalFile> source = FindLocalFile(request.shown_source());
  if (!source) {
    if (source.error().code() != ErrorCode::kNotFound) return Fail(source.error());
    if (place.rest.string().find(".snapshots/") != std::string::npos) {
      return Fail(ErrorCode::kNotFound, "specify the original path, without .snapshots/NAME");
    }
    return Fail(ErrorCode::kNotFound, "the snapshot {} of {} does not contain {}",
                Printable(options.name), Printable(place.directory.string()),
                Printable(place.rest.string()));
  }
  if (std::error_code error;
      options.to && !S_ISDIR(source->mode) &&
      (options.to->ends_with('/') ||
       (options.replace && std::filesystem::is_directory(*options.to, error)))) {
    return Fail(ErrorCode::kInvalidArgument,
                "--to takes the new path of the file, not a directory");
  }
  if (!options.replace && FindLocalFile(request.shown_target())) {
    return Fail(ErrorCode::kExists,
                "{} exists: use --to PATH to restore elsewhere, or --replace to restore in place "
                "and keep the current version under another name",
                Printable(request.shown_target()));
  }
  RETURN_IF_ERROR(CheckNoPostgresUses(request.shown_source(), request.shown_target(), console));
  if (options.replace) WarnOfLinks(*source, request.shown_target(), console);
  if (!options.to) RETURN_IF_ERROR(CheckParentsGuardAsBefore(place));
  ASSIGN_OR_RETURN(const auto journals,
                   FindJournalsToRestore(request.shown_source(), request.shown_target()));
  ASSIGN_OR_RETURN(const MountCaller mount, OpenForRestore(options, place, request));
  WarnOfSameName(place, options.name, console);
  if (!options.to) WarnOfNewOwner(request.shown_source(), console);
  std::vector<std::filesystem::path> made;
  const Status prepared = options.to ? OkStatus() : MakeMissingParents(mount, place, made, console);
  Result<ExitCode> code = prepared.ok()
                              ? RestoreBesideShells(mount, request, journals, options.job, console)
                              : Fail(prepared);
  if (code || MayStillSucceed(code.error())) return code;
  for (; !made.empty(); made.pop_back()) (void)::rmdir(made.back().c_str());
  return code;
}

}  // namespace

void AddRestoreFromSnapshotVerb(CLI::App& snapshot, Action& chosen) {
  CLI::App& verb =
      *snapshot.add_subcommand("restore", "Restore a file or directory tree from a snapshot");
  auto options = std::make_shared<SnapshotRestoreOptions>();
  verb.add_option("path", options->path, "Original path of the file or directory")->required();
  verb.add_option("name", options->name, "Snapshot name")->required();
  AddTextOption(verb, "--to", options->to, "Restore to this path, on the same mount")
      ->type_name("PATH");
  verb.add_flag("--replace", options->replace, "Replace the target, keeping it under another name");
  AddJobOptions(verb, options->job);
  verb.callback([&chosen, options] {
    options->path = ResolveInRemovedDirectory(options->path);
    chosen = [options](const Console& console) {
      return RunRestoreFromSnapshot(*options, console);
    };
  });
}

}  // namespace cairn
