// `cairn trash restore` (docs/operations/trash.md).
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/coordination/transaction_paths.h"
#include "cli/files/change_text.h"
#include "cli/jobs/job_wait.h"
#include "cli/trash/last_removal.h"
#include "cli/trash/trash_pages.h"
#include "cli/trash/trash_text.h"
#include "common/hash.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct TrashRestoreOptions {
  std::string path;
  std::optional<std::string> since;
  std::optional<std::string> to;
  uint64_t id = 0;
  JobOptions job;
};

v1::RestoreTrashRequest NewTrashRestore(const std::string& source, const std::string& target) {
  v1::RestoreTrashRequest request;
  request.set_source(source);
  request.set_target(target);
  request.set_shown_source(ShownPath(source));
  request.set_shown_target(ShownPath(target));
  request.set_nonce(RandomBits());
  return request;
}

// Returns a line for each file that a restore would leave out now. It asks before the restore, as
// a writer may end while the job runs. The restore itself tells of any failure.
std::string FetchWarningsOfWriters(const std::string& directory, const std::string& name) {
  std::string lines;
  const Result<TrashPlace> place = OpenTrashPlace(directory);
  if (!place) return lines;
  v1::ListTrashRequest request;
  request.set_below(place->below);
  request.set_name(name);
  request.set_depth(v1::ListTrashRequest::TREE);
  request.set_only_written(true);
  const auto add = [&](const v1::ListTrashResponse& page) {
    for (const v1::TrashItem& item : page.items()) {
      lines += fmt::format("cairn: {} stays in the trash, because a program was writing it\n",
                           QuotedPath(PathOfTrashItem(directory, item.path())));
    }
    return true;
  };
  (void)FetchTrashPages(place->mount, request, add).ok();
  return lines;
}

// ---- A removed name ----

Status ExplainTrashRefusal(const Status& refusal, const v1::RestoreTrashRequest& request) {
  const std::string target = Printable(request.shown_target());
  if (refusal.code() == ErrorCode::kExists) {
    return Status::Error(refusal.code(), "{} exists: restore to another place with --to PATH",
                         target);
  }
  if (refusal.code() == ErrorCode::kNoData) {
    return Status::Error(ErrorCode::kNotFound,
                         "the directory of {} was removed too: restore that, or say --to PATH",
                         target);
  }
  return Status::Error(refusal.code(), "{}: {}", Printable(request.shown_source()),
                       refusal.message());
}

bool HasParentOnMount(const std::filesystem::path& directory) {
  struct stat own{};
  struct stat parent{};
  return directory.has_relative_path() && ::stat(directory.c_str(), &own) == 0 &&
         ::stat(directory.parent_path().c_str(), &parent) == 0 && own.st_dev == parent.st_dev;
}

// A directory on the way may have been made anew. The entry then lies in the former one, which is
// found only from above.
Result<ExitCode> RestoreTrashEntry(const TrashRestoreOptions& options,
                                   std::optional<uint64_t> since_ms, const Console& console) {
  v1::RestoreTrashRequest request =
      NewTrashRestore(options.path, options.to.value_or(options.path));
  request.set_id(options.id);
  if (since_ms) request.set_since_ms(*since_ms);
  ASSIGN_OR_RETURN(std::filesystem::path above,
                   CommonDirectoryOf({request.mutable_source(), request.mutable_target()}));
  ASSIGN_OR_RETURN(MountCaller mount, MountCaller::OpenDirectory(above.string()));
  const std::filesystem::path source = above / request.source();
  const std::string warnings =
      FetchWarningsOfWriters(source.parent_path().string(), source.filename().string());
  v1::TreeJobInfo job;
  Status started = mount.Change(v1::FILES_RESTORE_TRASH, request, job);
  while (started.code() == ErrorCode::kNotFound && HasParentOnMount(above)) {
    Result<MountCaller> higher = MountCaller::OpenDirectory(above.parent_path().string());
    if (!higher) break;
    request.set_source((above.filename() / request.source()).string());
    request.set_target((above.filename() / request.target()).string());
    above = above.parent_path();
    mount = *std::move(higher);
    started = mount.Change(v1::FILES_RESTORE_TRASH, request, job);
  }
  if (!started.ok()) return Fail(ExplainTrashRefusal(started, request));
  ASSIGN_OR_RETURN(const ExitCode code, FollowJob(mount, std::move(job), options.job, console));
  console.err << warnings;
  return code;
}

// ---- A directory that still exists ----

Result<LastRemoval> FetchLastRemoval(const TrashRestoreOptions& options,
                                     std::optional<uint64_t> since_ms) {
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(options.path));
  v1::ListTrashRequest request;
  request.set_depth(v1::ListTrashRequest::LIVE_TREE);
  std::vector<v1::TrashItem> items;
  RETURN_IF_ERROR(FetchTrashPages(mount, request, [&](const v1::ListTrashResponse& page) {
    for (const v1::TrashItem& item : page.items()) {
      if (item.may_restore() && (options.to || !item.is_taken())) items.push_back(item);
    }
    return true;
  }));
  return FindLastRemoval(std::move(items), since_ms);
}

// Returns 0 if the name has no entry that can be seen, as at the top of a mount.
uint64_t FetchNewestEntryOf(std::string path) {
  const Result<std::filesystem::path> above = CommonDirectoryOf({&path});
  const Result<MountCaller> mount = MountCaller::OpenDirectory(above ? above->string() : "");
  v1::ListTrashRequest request;
  request.set_name(path);
  v1::ListTrashResponse page;
  const bool is_listed = mount && mount->Call(v1::FILES_LIST_TRASH, request, page).ok();
  return is_listed && !page.items().empty() ? page.items(0).id() : 0;
}

// They get the modes of those that they stand for.
Status MakeTargetDirectories(std::filesystem::path source, std::filesystem::path target,
                             const std::filesystem::path& relative) {
  std::error_code error;
  std::filesystem::create_directory(target, source, error);
  for (const std::filesystem::path& name : relative) {
    if (!error) std::filesystem::create_directory(target /= name, source /= name, error);
  }
  return error ? Status::FromErrno(error.value(), Printable(target.string())) : OkStatus();
}

Result<ExitCode> MergeTrashOf(const std::string& relative, const LastRemoval& removal,
                              const TrashRestoreOptions& options, const Console& console) {
  if (options.to) RETURN_IF_ERROR(MakeTargetDirectories(options.path, *options.to, relative));
  v1::RestoreTrashRequest request =
      NewTrashRestore(PathOfTrashItem(options.path, relative),
                      PathOfTrashItem(options.to.value_or(options.path), relative));
  request.set_is_merge(true);
  request.set_follows_merge(relative != *removal.directories.begin());
  request.set_since_ms(removal.since_ms);
  if (removal.remover) request.set_remover(*removal.remover);
  // Each may be the top of the mount, so it is named by way of an entry that it could have.
  const std::vector<std::string*> paths{request.mutable_source(), request.mutable_target()};
  for (std::string* path : paths) *path += "/_";
  ASSIGN_OR_RETURN(const std::filesystem::path above, CommonDirectoryOf(paths));
  for (std::string* path : paths) path->pop_back();
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(above.string()));
  v1::TreeJobInfo job;
  const Status started = mount.Change(v1::FILES_RESTORE_TRASH, request, job);
  if (!started.ok()) return Fail(ExplainTrashRefusal(started, request));
  JobOptions waiting = options.job;
  waiting.no_wait = waiting.no_wait && relative == *removal.directories.rbegin();
  return FollowJob(mount, std::move(job), waiting, console);
}

Result<ExitCode> RunTrashRestore(const TrashRestoreOptions& options, const Console& console) {
  if (options.path.empty() || (options.to && options.to->empty())) {
    return Fail(ErrorCode::kInvalidArgument, "a path is empty");
  }
  std::optional<uint64_t> since_ms;
  if (options.since) {
    const auto now_ms = static_cast<uint64_t>(SystemClock().WallNow().seconds) * 1000;
    ASSIGN_OR_RETURN(since_ms, ParseRemovalTime(*options.since, now_ms));
  }
  const Result<LocalFile> live = FindLocalFile(options.path);
  if (!live && live.error().code() == ErrorCode::kUnavailable) return Fail(live.error());
  if (!live || !S_ISDIR(live->mode) || options.id != 0) {
    return RestoreTrashEntry(options, since_ms, console);
  }
  // A former directory of that name may be in the trash too. The later removal is meant.
  ASSIGN_OR_RETURN(const LastRemoval removal, FetchLastRemoval(options, since_ms));
  if (FetchNewestEntryOf(options.path) > removal.newest_id) {
    return RestoreTrashEntry(options, since_ms, console);
  }
  if (removal.directories.empty()) {
    return Fail(ErrorCode::kNotFound, "the trash has nothing of {} that you may restore{}",
                Printable(options.path), options.to ? "" : " and whose name is free");
  }
  const std::string warnings = FetchWarningsOfWriters(options.path, "");
  for (const std::string& relative : removal.directories) {
    RETURN_IF_ERROR(MergeTrashOf(relative, removal, options, console));
  }
  console.err << warnings;
  return ExitCode::kOk;
}

}  // namespace

void AddTrashRestoreVerb(CLI::App& trash, Action& chosen) {
  CLI::App& verb = *trash.add_subcommand("restore", "Bring a removed file or tree back");
  verb.footer(
      "A directory comes with what the same user has removed from it, up to a pause of a minute.\n"
      "One that still exists gets that back. Nothing is overwritten.");
  auto options = std::make_shared<TrashRestoreOptions>();
  verb.add_option("path", options->path, "Where it was")->required();
  AddTextOption(verb, "--since", options->since,
                "All that anybody has removed since then: 2h, '2026-11-26 12:30'")
      ->type_name("TIME");
  AddTextOption(verb, "--to", options->to, "Put it here, on the same mount")->type_name("PATH");
  verb.add_option("--id", options->id, "This entry of 'cairn trash ls' instead of the newest")
      ->check(CLI::PositiveNumber);
  AddJobOptions(verb, options->job);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunTrashRestore(*options, console); };
  });
}

}  // namespace cairn
