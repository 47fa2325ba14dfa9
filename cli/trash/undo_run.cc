#include "cli/trash/undo_run.h"

#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <set>

#include "cli/files/change_text.h"
#include "cli/jobs/directory_copy.h"
#include "cli/jobs/job_text.h"
#include "cli/trash/database_job.h"
#include "cli/trash/removed_parents.h"
#include "cli/trash/trash_text.h"
#include "common/hash.h"
#include "common/mount_request.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kMaxNoteLines = 20;
constexpr char kIsBeingWritten[] =
    "a program or its mount is still writing it: restore it after it is closed and flushed";

Status ExplainTrashRefusal(const Status& refusal, const v1::RestoreTrashRequest& request) {
  const std::string target = Printable(request.shown_target());
  if (refusal.code() == ErrorCode::kExists) {
    return Status::Error(refusal.code(), "{} exists: restore elsewhere with --to PATH", target);
  }
  if (refusal.code() == ErrorCode::kNoData) {
    return Status::Error(
        ErrorCode::kNotFound,
        "the parent directory of {} was removed too: restore that directory, or use --to PATH",
        target);
  }
  return Status::Error(refusal.code(), "{}: {}", Printable(request.shown_source()),
                       refusal.message());
}

// Each gets the permissions of the directory that it stands for, or is private if that is gone.
Status MakeTargetDirectories(const UndoScope& scope, const std::string& path) {
  if (!path.empty()) RETURN_IF_ERROR(MakeTargetDirectories(scope, ParentInTrashTree(path)));
  const std::string target = scope.TargetOf(path);
  std::error_code error;
  if (std::filesystem::exists(target, error)) return OkStatus();
  if (std::filesystem::is_directory(scope.SourceOf(path), error))
    return MakeDirectoryLike(scope.SourceOf(path), target);
  if (::mkdir(target.c_str(), S_IRWXU) == 0) return OkStatus();
  return Status::FromErrno(errno, Printable(target));
}

// A directory that is missing would be restored or created first.
Status CheckMayCreate(const std::filesystem::path& target) {
  const std::string directory = target.parent_path().string();
  if (::access(directory.c_str(), W_OK) == 0 || errno == ENOENT) return OkStatus();
  return Status::FromErrno(errno, Printable(directory));
}

// A job that restores an incomplete file fails, like one that clones it.
void ReportAsJobOutput(const UndoScope& scope, const UndoStep& step) {
  for (const v1::TrashItem* item : step.items) {
    if (item->is_incomplete() || (item == step.items.front() && !step.request.is_merge()))
      ::lgetxattr(scope.TargetOf(item->path()).c_str(), kClonedAttribute, nullptr, 0);
  }
}

void PrintNotes(const UndoScope& scope, const std::map<std::string, std::string>& notes,
                std::ostream& out) {
  size_t shown = 0;
  for (const auto& [path, note] : notes) {
    if (++shown > kMaxNoteLines) {
      out << fmt::format("cairn: {} more such notes\n", notes.size() - kMaxNoteLines);
      return;
    }
    out << fmt::format("cairn: {}: {}\n", QuotedPath(scope.TargetOf(path)), note);
  }
}

// Returns what the job counts if it creates exactly these items.
uint64_t CountInodes(const UndoStep& step, const TrashItems& items) {
  std::set<uint64_t> inodes;
  uint64_t others =
      step.journals.size() + (step.request.is_merge() || !step.journals.empty() ? 1 : 0);
  for (const v1::TrashItem* item : items) {
    inodes.insert(item->inode());
    if (item->is_unlisted()) others += item->names_inside();
  }
  return inodes.size() + others;
}

}  // namespace

Status UndoRun::Run(const UndoScope& scope, const UndoPlan& plan, bool is_last_plan) {
  for (const auto& [path, cause] : plan.missing) missing_[scope.SourceOf(path)] = cause;
  PrintNotes(scope, plan.notes, console_.err);
  PrintNotes(scope, plan.versions, console_.err);
  has_merged_ = false;
  for (const UndoStep& step : plan.steps) {
    const bool is_last = is_last_plan && &step == &plan.steps.back();
    const std::string source = scope.SourceOf(step.path);
    if (S_ISREG(step.items.front()->mode()) && !step.request.is_merge() &&
        failed_.contains(std::string(DatabaseOfJournal(source)))) {
      missing_[source] = "this journal stays in the trash with its database";
      continue;
    }
    Status ran = RunStep(scope, step, /*waits=*/!(options_.no_wait && is_last));
    if (ran.ok()) {
      has_restored_ = true;
      continue;
    }
    const ExitCode code = ExitCodeOf(ran);
    if (code == ExitCode::kInterrupted || code == ExitCode::kUnavailable) {
      if (is_last) return ran;
      return Status::Error(ran.code(), "{}. Further jobs were not started: repeat the command",
                           ran.message());
    }
    if (ran.code() == ErrorCode::kQuotaExceeded && step.items.size() > 1) {
      ran = Status::Error(ran.code(), "{}. To restore only some entries of {}, specify their paths",
                          ran.message(), QuotedPath(source));
    }
    if (first_failure_.ok()) first_failure_ = ran;
    failed_.insert(source);
    missing_[source] = ran.message();
    if (has_restored_ && !step.request.is_merge() && !DatabaseOfJournal(source).empty()) {
      missing_[source] += fmt::format(
          ". Do not open its database until you have restored this journal with --id {} under "
          "another name, and renamed it to {}",
          step.items.front()->id(), QuotedPath(scope.TargetOf(step.path)));
    }
  }
  return OkStatus();
}

Status UndoRun::RunStep(const UndoScope& scope, const UndoStep& step, bool waits) {
  const v1::TrashItem& first = *step.items.front();
  if (scope.tree().is_in_place && scope.tree().supports_filters &&
      first.is_in_removed_directory()) {
    const std::filesystem::path target = ShownPath(scope.TargetOf(first.path()));
    RETURN_IF_ERROR(
        RestoreRemovedParents(target.parent_path(), first.directory(), is_dry_, console_));
  }
  if (is_dry_) {
    RETURN_IF_ERROR(CheckMayCreate(ShownPath(scope.TargetOf(first.path()))));
    PrintStep(scope, step);
    NoteWrittenFiles(scope, step);
    return OkStatus();
  }
  v1::RestoreTrashRequest request = step.request;
  if (!scope.tree().is_in_place && (request.is_merge() || !step.path.empty())) {
    RETURN_IF_ERROR(MakeTargetDirectories(scope, ParentInTrashTree(step.items.front()->path())));
  }
  request.set_nonce(RandomBits());
  request.set_planned_inodes(CountInodes(step, step.items) + step.purged_files);
  request.set_follows_merge(has_merged_);
  ASSIGN_OR_RETURN(const MountCaller mount, scope.Address(step.path, request));
  if (!step.journals.empty()) RETURN_IF_ERROR(SelectWithJournals(mount, step, request));
  v1::TreeJobInfo job;
  const Status started = mount.Change(v1::FILES_RESTORE_TRASH, request, job);
  if (!started.ok()) return ExplainTrashRefusal(started, request);
  has_merged_ = has_merged_ || request.is_merge();
  RETURN_IF_ERROR(FollowJob(mount, job, {.no_wait = !waits, .json = options_.json}, console_));
  if (job.lost_files() > 0) missing_[scope.SourceOf(step.path)] = LostFilesText(job);
  job.has_ended() ? CheckResult(scope, step, job) : NoteWrittenFiles(scope, step);
  ReportAsJobOutput(scope, step);
  return OkStatus();
}

void UndoRun::PrintStep(const UndoScope& scope, const UndoStep& step) const {
  for (const v1::TrashItem* item : step.items) {
    if (scope.IsWritten(*item)) continue;
    const std::string target = scope.TargetOf(item->path());
    console_.out << (options_.json ? TrashItemJsonLine(*item, target, "")
                                   : fmt::format("Would restore {}\n", QuotedPath(target)));
  }
}

void UndoRun::NoteWrittenFiles(const UndoScope& scope, const UndoStep& step) {
  for (const v1::TrashItem* item : step.items) {
    if (scope.IsWritten(*item)) missing_[scope.SourceOf(item->path())] = kIsBeingWritten;
  }
}

// A job leaves out what is written, purged or created while it runs. Its count of inodes shows
// that, and only then are the names looked up.
void UndoRun::CheckResult(const UndoScope& scope, const UndoStep& step,
                          const v1::TreeJobInfo& job) {
  if (job.done_inodes() >= CountInodes(step, step.items)) return;
  TrashItems existing;
  for (const v1::TrashItem* item : step.items) {
    if (struct stat found{}; ::lstat(scope.TargetOf(item->path()).c_str(), &found) == 0) {
      existing.push_back(item);
      continue;
    }
    missing_[scope.SourceOf(item->path())] =
        scope.IsWritten(*item) ? kIsBeingWritten
                               : "it was written, closed or purged during the restore: try again";
  }
  const uint64_t expected = CountInodes(step, existing);
  if (job.done_inodes() >= expected || !scope.knows_inodes()) return;
  missing_[scope.SourceOf(step.path)] = fmt::format(
      "{} below it could not be restored: their paths now exist, or they left the trash",
      CountText(expected - job.done_inodes(), "entry", "entries"));
}

Result<ExitCode> UndoRun::Finish() const {
  if (missing_.empty()) return ExitCode::kOk;
  if (!has_restored_ && missing_.size() == 1 && !first_failure_.ok()) return Fail(first_failure_);
  for (const auto& [path, cause] : missing_) {
    if (options_.json) console_.out << MissingItemJsonLine(path, cause);
    console_.err << fmt::format("cairn: missing {}: {}\n", QuotedPath(path), cause);
  }
  if (!has_restored_) {
    return Fail(first_failure_.ok() ? ErrorCode::kNotFound : first_failure_.code(),
                "nothing could be restored");
  }
  console_.err << fmt::format("cairn: the restore {} incomplete\n", is_dry_ ? "would be" : "is");
  return ExitCode::kPartial;
}

}  // namespace cairn
