// `cairn watch` follows the change feed through a mount (docs/operations/watch.md).
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <optional>
#include <thread>

#include "cli/files/change_command.h"
#include "cli/files/change_text.h"
#include "cli/files/cursor_file.h"
#include "cli/files/mount_caller.h"
#include "cli/files/resolved_path.h"
#include "cli/verb.h"
#include "common/backoff.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr uint32_t kWatchWaitMs = 15'000;
constexpr Duration kPauseAfterLostWait = std::chrono::milliseconds(100);
// Older arrivals are fetched again, because their files may have been removed or reopened.
constexpr Duration kArrivalLifetime = std::chrono::milliseconds(250);

struct ChangeWatchOptions {
  std::string path;
  std::optional<std::string> since;
  std::optional<std::string> cursor;
  std::vector<std::string> only;
  std::optional<std::string> command;
  bool json = false;
  bool no_follow = false;
};

Result<uint64_t> ParseRevision(const std::string& text) {
  uint64_t revision = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), revision);
  if (error == std::errc() && end == text.data() + text.size()) return revision;
  return Fail(ErrorCode::kInvalidArgument, "invalid revision '{}'", Printable(text));
}

// Saving such a cursor would be a change to tell, and so on for ever.
Status CheckCursorIsOutside(const std::string& cursor, const std::string& directory) {
  std::error_code error;
  const auto place = RealPathOf(cursor, error);
  for (auto above = place; above.has_relative_path();) {
    above = above.parent_path();
    if (!std::filesystem::equivalent(ReachablePathOf(above), directory, error)) continue;
    return Status::Error(ErrorCode::kInvalidArgument,
                         "the cursor {} must be outside the watched directory", cursor);
  }
  return OkStatus();
}

class ChangeWatch {
 public:
  ChangeWatch(const ChangeWatchOptions& options, const Console& console)
      : options_(options), console_(console) {}

  Status Open() {
    for (const std::string& name : options_.only) {
      ASSIGN_OR_RETURN(const v1::ChangeKind kind, ParseChangeKind(name));
      request_.add_only(kind);
    }
    if (options_.since) {
      ASSIGN_OR_RETURN(const uint64_t revision, ParseRevision(*options_.since));
      request_.set_after(revision);
    }
    RETURN_IF_ERROR(OpenDirectory());
    if (!options_.cursor) return OkStatus();
    if (name_.empty()) RETURN_IF_ERROR(CheckCursorIsOutside(*options_.cursor, options_.path));
    ASSIGN_OR_RETURN(saved_, LoadCursor(*options_.cursor));
    if (!saved_) return OkStatus();
    request_.set_after(saved_->revision);
    request_.set_cluster_id(saved_->cluster_id);
    return OkStatus();
  }

  Status Run() {
    std::optional<uint64_t> last;  // It was the newest revision when the watch began.
    for (v1::ReadChangesResponse page; !last || !options_.no_follow || request_.after() < *last;) {
      const Status read = mount_.Call(v1::FILES_READ_CHANGES, request_, page);
      if (request_.wait_ms() > 0 && IsTransient(read.code())) {
        request_.clear_wait_ms();  // The mount then looks for the leader, up to its timeout.
        std::this_thread::sleep_for(kPauseAfterLostWait);
        continue;
      }
      RETURN_IF_ERROR(read);
      if (!last) RETURN_IF_ERROR(Begin(page));
      last = last.value_or(page.newest());
      RETURN_IF_ERROR(Tell(page));
      request_.set_after(page.through());
      request_.set_wait_ms(options_.no_follow ? 0 : kWatchWaitMs);
    }
    return OkStatus();
  }

 private:
  // A file is watched as a name in its directory, so that it may be replaced.
  Status OpenDirectory() {
    // With the slash, a symbolic link to a directory is followed.
    std::error_code error;
    const bool is_directory = std::filesystem::is_directory(options_.path, error);
    prefix_ = options_.path;
    if (!is_directory) {
      RETURN_IF_ERROR(FindLocalFile(options_.path));
      name_ = std::filesystem::path(options_.path).filename().string();
      prefix_.resize(prefix_.size() - name_.size());
    }
    if (prefix_.empty() || prefix_.starts_with('-')) prefix_.insert(0, "./");
    if (!prefix_.ends_with('/')) prefix_ += '/';
    const std::string place = ResolveExistingPath(prefix_, error).string();
    if (error) return Status::FromErrno(error.value(), options_.path);
    ASSIGN_OR_RETURN(directory_, FindLocalFile(place));
    ASSIGN_OR_RETURN(mount_, MountCaller::Open(place, directory_));
    mount_.set_shown_path(options_.path);
    return OkStatus();
  }

  Status Begin(const v1::ReadChangesResponse& first) const {
    if (saved_ && saved_->directory != first.inode()) {
      return Status::Error(ErrorCode::kInvalidArgument,
                           "{} is the cursor of another directory, or the directory was recreated",
                           *options_.cursor);
    }
    if (std::ranges::count(request_.only(), v1::CHANGE_ARRIVED) > 0 && !first.reports_arrivals()) {
      return {ErrorCode::kNotSupported,
              "'arrived' needs cluster version 4: run 'cairn upgrade finalize'"};
    }
    if (!request_.has_after()) {
      console_.err << fmt::format("cairn: watching from revision {}\n", first.through());
    }
    return OkStatus();
  }

  // The path that the user gave may lead elsewhere by now. That of the descriptor never does.
  void FollowDirectory() {
    struct stat attributes{};
    if (::stat(prefix_.c_str(), &attributes) == 0 && attributes.st_ino == directory_.inode) return;
    const std::string open = fmt::format("/proc/{}/fd/{}/", ::getpid(), mount_.descriptor());
    if (::stat(open.c_str(), &attributes) != 0 || attributes.st_nlink == 0) return;
    console_.err << fmt::format("cairn: {} was moved, so paths begin with {} from now on\n",
                                Printable(prefix_), open);
    prefix_ = open;
  }

  Status Tell(v1::ReadChangesResponse& page) {
    if (options_.command && !page.changes().empty()) FollowDirectory();
    const Deadline fresh = Deadline::After(kArrivalLifetime);
    std::string lines;
    bool is_any_told = false;
    for (int next = 1; next <= page.changes_size(); ++next) {
      v1::Change& change = *page.mutable_changes(next - 1);
      if (!name_.empty() && change.path() != name_ && change.from() != name_) continue;
      is_any_told = true;
      change.set_path(change.path() == "." ? prefix_ : prefix_ + change.path());
      if (!change.from().empty()) change.set_from(prefix_ + change.from());
      if (!options_.command) {
        lines += options_.json ? ChangeJsonLine(change) : ChangeLine(change);
        continue;
      }
      RETURN_IF_ERROR(RunForChange(*options_.command, change));
      // The two arrivals of an exchange share a revision.
      if (next < page.changes_size() && page.changes(next).revision() == change.revision())
        continue;
      RETURN_IF_ERROR(Save(page, change.revision()));
      if (page.reports_arrivals() && next < page.changes_size() && fresh.Passed()) {
        page.set_through(change.revision());
        break;
      }
    }
    if (!lines.empty() && !(console_.out << lines << std::flush)) {
      return {ErrorCode::kIoError, "cannot write to standard output"};
    }
    // The cursor of a file may lie beside it, and each saving then brings another page.
    if (!name_.empty() && saved_ && !is_any_told && !next_idle_save_.Passed()) return OkStatus();
    next_idle_save_ = Deadline::After(std::chrono::milliseconds(kWatchWaitMs));
    return Save(page, page.through());
  }

  Status Save(const v1::ReadChangesResponse& page, uint64_t revision) {
    const FeedCursor cursor{page.cluster_id(), page.inode(), revision};
    if (!options_.cursor || saved_ == cursor) return OkStatus();
    saved_ = cursor;
    Status status = SaveCursor(*options_.cursor, cursor);
    if (status.ok()) return status;
    return Status::Error(ErrorCode::kIoError, "cannot save the cursor: {}", status.message());
  }

  const ChangeWatchOptions& options_;
  const Console& console_;
  LocalFile directory_;
  MountCaller mount_;
  std::string prefix_;  // It ends with a slash.
  std::string name_;    // If it is set, only this entry of the directory is watched.
  v1::ReadChangesRequest request_;
  std::optional<FeedCursor> saved_;
  Deadline next_idle_save_ = Deadline::After(Duration::zero());
};

Result<ExitCode> RunWatch(const ChangeWatchOptions& options, const Console& console) {
  const bool is_blank =
      options.command && options.command->find_first_not_of(" \t\n") == std::string::npos;
  if (is_blank || options.cursor == "") {
    return Fail(ErrorCode::kInvalidArgument, "--exec and --cursor cannot be empty");
  }
  ChangeWatch watch(options, console);
  RETURN_IF_ERROR(watch.Open());
  const Status ended = watch.Run();
  if (ended.ok()) return ExitCode::kOk;
  const bool is_removed =
      ended.code() == ErrorCode::kNotFound || ended.code() == ErrorCode::kStaleHandle;
  if (is_removed) return Fail(ErrorCode::kNotFound, "{} was removed", Printable(options.path));
  if (ended.code() != ErrorCode::kRange) return Fail(ended);
  const Status late(ended.code(), ended.message() + ". Start a new watch, then rescan the tree");
  PrintFailure(late, ExitCode::kTooLate, /*json=*/false, console);
  return ExitCode::kTooLate;
}

}  // namespace

void AddWatchVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("watch", "Report changes to a file or directory tree from all mounts");
  verb.footer(
      "Kinds: created, removed, renamed, exchanged, changed (attributes), modified (contents),\n"
      "written (closed and complete) and abandoned (the writer's mount was lost).\n"
      "With '--only arrived', each complete file is reported once under its final name.\n"
      "Exit code 8: the changes after the revision or cursor are no longer retained.");
  auto options = std::make_shared<ChangeWatchOptions>();
  verb.add_option("path", options->path, "File or directory on a Cairn mount")->required();
  CLI::Option* since = verb.add_option("--since", options->since, "Start after this revision");
  verb.add_option("--cursor", options->cursor,
                  "Resume from the position saved in this file, and keep it updated")
      ->excludes(since);
  verb.add_option("--only", options->only, "Report only these kinds (comma-separated)")
      ->delimiter(',')
      ->allow_extra_args(false);
  CLI::Option* json = verb.add_flag("--json", options->json, "Print one line of JSON per change");
  verb.add_option("--exec", options->command,
                  "Run this shell command for each change; the path is $1, or else appended")
      ->excludes(json);
  verb.add_flag("--no-follow", options->no_follow, "Exit after reporting past changes");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunWatch(*options, console); };
  });
}

}  // namespace cairn
