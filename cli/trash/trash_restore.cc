// `cairn trash restore` (docs/operations/trash.md).
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "cli/files/change_text.h"
#include "cli/jobs/job_text.h"
#include "cli/trash/database_job.h"
#include "cli/trash/database_servers.h"
#include "cli/trash/journal_pairs.h"
#include "cli/trash/trash_pages.h"
#include "cli/trash/trash_text.h"
#include "cli/trash/undo_run.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr int kMaxRestorePaths = 1 << 20;
constexpr size_t kRecordedProgramBytes = 15;  // Linux truncates the name of a process.
constexpr size_t kMaxDeletionLines = 10;

struct TrashRestoreOptions {
  std::vector<std::string> paths;
  std::vector<std::string> ids;
  std::optional<std::string> since;
  std::optional<std::string> program;
  std::optional<std::string> to;
  bool dry_run = false;
  bool merge = false;
  JobOptions job;
};

struct PathUndo {
  std::unique_ptr<UndoScope> scope;
  UndoChoice choice;
  UndoPlan plan;
};

Result<UndoCriteria> ParseUndoCriteria(const TrashRestoreOptions& options) {
  if (std::ranges::count(options.paths, "") > 0 || options.to == "") {
    return Fail(ErrorCode::kInvalidArgument, "a path is empty");
  }
  if (options.to && options.paths.size() > 1) {
    return Fail(ErrorCode::kInvalidArgument, "--to takes only one path or pattern");
  }
  UndoCriteria criteria;
  if (options.program) criteria.program = options.program->substr(0, kRecordedProgramBytes);
  if (options.since) {
    const auto now_ms = static_cast<uint64_t>(SystemClock().WallNow().seconds) * 1000;
    ASSIGN_OR_RETURN(criteria.since_ms, ParsePointInTime(*options.since, now_ms));
  }
  for (const std::string& id : options.ids) {
    if (id.starts_with('d')) {
      criteria.deletions.push_back(id);
    } else if (options.ids.size() > 1 || !absl::SimpleAtoi(id, &criteria.entry) ||
               criteria.entry == 0) {
      return Fail(
          ErrorCode::kInvalidArgument,
          "invalid id '{}': specify either one entry or a list of deletions from 'cairn trash ls'",
          Printable(id));
    }
  }
  if (!options.since || criteria.deletions.empty()) return criteria;
  return Fail(ErrorCode::kInvalidArgument, "--since cannot be combined with the id of a deletion");
}

void PrintDeletions(const UndoScope& scope, const std::vector<TrashDeletion>& deletions,
                    std::string_view prefix, std::ostream& out) {
  for (size_t i = 0; i < std::min(deletions.size(), kMaxDeletionLines); ++i) {
    const TrashDeletion& deletion = deletions[i];
    const auto journal = std::ranges::find_if(deletion.items, IsJournalOrLock);
    const bool warns = deletion.is_guessed() && journal != deletion.items.end();
    out << fmt::format("{}{}, {} {}\n", prefix, DeletionText(deletion),
                       warns ? "including the journal or lock" : "last",
                       QuotedPath(scope.SourceOf((warns ? **journal : deletion.newest()).path())));
  }
  if (deletions.size() <= kMaxDeletionLines) return;
  out << fmt::format("{}{} older deletions (see 'cairn trash ls -r')\n", prefix,
                     deletions.size() - kMaxDeletionLines);
}

// `--since` also chooses deletions whose files are all back.
std::vector<TrashDeletion> FindUndoneDeletions(const PathUndo& undo) {
  std::set<const v1::TrashItem*> planned;
  for (const UndoStep& step : undo.plan.steps) planned.insert(step.items.begin(), step.items.end());
  std::vector<TrashDeletion> undone = undo.choice.chosen;
  std::erase_if(undone, [&](const TrashDeletion& each) {
    return std::ranges::none_of(each.items,
                                [&](const auto* item) { return planned.contains(item); });
  });
  return undone;
}

Status NothingToRestore(const std::string& path, const TrashTree& tree,
                        const UndoCriteria& criteria) {
  if (!tree.is_live_directory && tree.items.empty() && IsExistingDirectory(path + "/")) {
    return Status::Error(ErrorCode::kNotFound,
                         "it is a symbolic link: specify {}/ for the directory that it points to",
                         Printable(path));
  }
  const auto entry = std::ranges::find(tree.items, criteria.entry, &v1::TrashItem::id);
  if (entry != tree.items.end() && !entry->path().empty() && tree.named_depth == 0) {
    return Status::Error(ErrorCode::kNotFound,
                         "entry {} is inside this directory: specify its own path, {}",
                         criteria.entry, QuotedPath(PathOfTrashItem(path, entry->path())));
  }
  if (!tree.is_live_directory || criteria.entry != 0) {
    return Status::Error(ErrorCode::kNotFound, "the trash has no {}{}",
                         tree.items.empty() ? "" : "such entry for ",
                         Printable(std::filesystem::path(ShownPath(path)).filename().string()));
  }
  const auto is_of_program = [&](const v1::TrashItem& item) {
    return item.deletion().program() == criteria.program;
  };
  if (criteria.program && std::ranges::none_of(tree.items, is_of_program)) {
    return {ErrorCode::kNotFound,
            "the trash has no entries for this path from that program: see 'cairn trash ls -r'"};
  }
  const auto is_earlier = [&](const v1::TrashItem& item) {
    return item.removed_ms() < criteria.since_ms.value_or(0);
  };
  if (!tree.items.empty() && std::ranges::all_of(tree.items, is_earlier)) {
    return {ErrorCode::kNotFound,
            "the trash has no entries for this path since that time, only earlier deletions"};
  }
  return Status::Error(ErrorCode::kNotFound,
                       "the trash has no entries for this path that you may restore{}",
                       tree.is_in_place ? " without a name conflict; see --to PATH" : "");
}

// The job of an interrupted command goes on, so a repeated command may find nothing left.
std::string DescribeEarlierRestore(const UndoScope& scope) {
  v1::RestoreTrashRequest request;
  const Result<MountCaller> mount = scope.Address("", request);
  if (!mount || !scope.tree().stat_target("")) return "";
  const auto jobs = FetchJobs(*mount).value_or(std::vector<v1::TreeJobInfo>());
  const auto last = std::find_if(jobs.rbegin(), jobs.rend(), [&](const v1::TreeJobInfo& job) {
    return job.kind() == v1::TreeJobOrder::TRASH_RESTORE && job.target() == request.shown_target();
  });
  if (last == jobs.rend() || last->code() != 0) return "";
  return fmt::format(". An earlier restore of this path, job {}, is {}", last->id(),
                     JobStateName(*last));
}

// `find -exec rm` and `xargs rm` are recorded under their own names.
void MentionLaunchersOfRm(const TrashTree& tree, uint64_t since_ms, UndoChoice& choice) {
  for (const TrashDeletion& deletion : GroupDeletions(tree.items)) {
    const v1::TrashItem& last = deletion.newest();
    if (deletion.IsByCommand() && last.deletion().program() != "rm" &&
        last.removed_ms() >= since_ms)
      choice.others.push_back(deletion);
  }
}

Result<PathUndo> PrepareUndo(const std::string& path, const std::optional<std::string>& to,
                             const UndoCriteria& criteria) {
  PathUndo undo;
  ASSIGN_OR_RETURN(undo.scope, UndoScope::Fetch(path, to));
  const TrashTree& tree = undo.scope->tree();
  ASSIGN_OR_RETURN(undo.choice, ChooseUndo(tree, criteria));
  if (criteria.program == "rm" && !undo.choice.chosen.empty())
    MentionLaunchersOfRm(tree, criteria.since_ms.value_or(0), undo.choice);
  ASSIGN_OR_RETURN(undo.plan, PlanUndo(tree, criteria, undo.choice.chosen));
  RETURN_IF_ERROR(undo.scope->target_status());
  RETURN_IF_ERROR(CheckServersHaveClosed(*undo.scope, undo.choice.chosen));
  const bool is_unclear = undo.choice.chosen.empty() && !undo.choice.others.empty();
  if (is_unclear || !undo.plan.steps.empty() || !undo.plan.missing.empty()) return undo;
  const Status nothing = NothingToRestore(path, tree, criteria);
  return Fail(nothing.code(), "{}{}", nothing.message(), DescribeEarlierRestore(*undo.scope));
}

// Plans the restore of the journals that were deleted with a file, unless they are planned.
Status AddJournalsOf(const UndoScope& scope, const v1::TrashItem& database,
                     const std::set<uint64_t>& planned, std::vector<PathUndo>& undos) {
  for (const std::string_view suffix : kJournalSuffixes) {
    const std::string path = scope.SourceOf(database.path()).append(suffix);
    const std::string to = scope.TargetOf(database.path()).append(suffix);
    Result<std::unique_ptr<UndoScope>> journals = UndoScope::Fetch(path, to);
    if (!journals && journals.error().code() == ErrorCode::kNameTooLong) continue;
    RETURN_IF_ERROR(journals);
    const TrashTree& tree = (*journals)->tree();
    const auto journal = std::ranges::find_if(tree.items, [&](const v1::TrashItem& item) {
      return item.path().empty() && WentWithDatabase(item, database) &&
             MayJoin(scope.tree().items, item, database);
    });
    if (tree.stat_target("")) continue;
    if (journal == tree.items.end()) {
      const auto needed = std::ranges::find_if(tree.items, [&](const v1::TrashItem& item) {
        return item.path().empty() && MayNeedJournal(scope.tree().items, path, item, database);
      });
      if (needed != tree.items.end() && !planned.contains(needed->id())) {
        PathUndo& report = undos.emplace_back();
        report.plan.missing[""] = NeededJournalText(*needed);
        report.scope = *std::move(journals);
      }
      continue;
    }
    if (scope.IsWritten(database) || (*journals)->IsWritten(*journal)) {
      return Status::Error(ErrorCode::kTextBusy,
                           "a program is still writing the database {}: stop it first",
                           QuotedPath(scope.SourceOf(database.path())));
    }
    if (planned.contains(journal->id())) continue;
    UndoCriteria criteria;
    criteria.entry = journal->id();
    ASSIGN_OR_RETURN(undos.emplace_back(), PrepareUndo(path, to, criteria));
  }
  return OkStatus();
}

// A copy in another place lacks the transactions of a journal that was never deleted.
void ReportSurvivingJournals(const v1::TrashItem& database, PathUndo& undo) {
  if (undo.scope->tree().is_in_place || !MayBeDatabase(database) ||
      database.is_in_removed_directory())
    return;
  for (const std::string_view suffix : kJournalSuffixes) {
    const std::string path = undo.scope->SourceOf(database.path()).append(suffix);
    struct stat journal{};
    if (suffix == "-shm" || ::stat(path.c_str(), &journal) != 0 || journal.st_size == 0) continue;
    std::string text = fmt::format("its last transactions may be in {}: ", QuotedPath(path));
    text += database.is_taken() ? "save that file now, and test it with a copy of the restored "
                                  "database, because it may belong to the current database instead"
                                : "copy that file next to the restored database";
    const bool is_newer = journal.st_mtim.tv_sec * 1000 + journal.st_mtim.tv_nsec / 1'000'000 >
                          static_cast<int64_t>(database.removed_ms());
    const bool is_unlikely = database.is_taken() && is_newer && !database.is_open();
    (is_unlikely ? undo.plan.notes : undo.plan.missing).try_emplace(database.path(), text);
  }
}

// Committed transactions may be only in a database's write-ahead log.
Status AddJournals(std::vector<PathUndo>& undos) {
  std::set<uint64_t> planned;
  std::vector<std::pair<const UndoScope*, const v1::TrashItem*>> databases;
  for (PathUndo& undo : undos) {
    for (const UndoStep& step : undo.plan.steps) {
      for (const v1::TrashItem* item : step.items) ReportSurvivingJournals(*item, undo);
      planned.insert(step.request.id());
      if (step.request.is_merge() || !MayBeDatabase(*step.items.front())) continue;
      databases.emplace_back(undo.scope.get(), step.items.front());
    }
  }
  for (const auto& [scope, database] : databases) {
    RETURN_IF_ERROR(AddJournalsOf(*scope, *database, planned, undos));
  }
  return OkStatus();
}

ExitCode RefuseUnclearUndo(const std::string& path, const PathUndo& undo, bool json,
                           const Console& console) {
  const Status unclear = Status::Error(
      ErrorCode::kInvalidArgument,
      "{}: {}it is unclear which deletion to undo, so nothing was restored. Choose with --id "
      "ID[,ID] or --since TIME, and check with --dry-run. Use --to PATH for files whose paths "
      "already exist",
      Printable(path),
      undo.scope->tree().FindRestoredTop() != nullptr ? "it has been restored before, and " : "");
  PrintFailure(unclear, ExitCode::kRefused, json, console);
  PrintDeletions(*undo.scope, undo.choice.others, "  ", console.err);
  return ExitCode::kRefused;
}

ExitCode RefuseMerge(const PathUndo& undo, bool json, const Console& console) {
  const Status conflict = Status::Error(
      ErrorCode::kExists,
      "the removed tree and the current one have {} in common, such as {}, so nothing was "
      "restored. Use --to PATH to restore elsewhere, or --merge to add only the files that do not "
      "conflict. If you remove the current tree, restore with --id {}",
      CountText(undo.plan.conflicts.size(), "name"),
      QuotedPath(undo.scope->TargetOf(undo.plan.conflicts.front())),
      undo.choice.chosen.front().name);
  PrintFailure(conflict, ExitCode::kRefused, json, console);
  return ExitCode::kRefused;
}

Status CheckAllAreChosen(const std::vector<std::string>& names,
                         const std::vector<PathUndo>& undos) {
  for (const std::string& name : names) {
    const auto has_it = [&](const PathUndo& undo) {
      return std::ranges::any_of(undo.choice.chosen,
                                 [&](const auto& each) { return each.HasName(name); });
    };
    if (std::ranges::any_of(undos, has_it)) continue;
    return Status::Error(ErrorCode::kNotFound, "the trash has no deletion {} for this path",
                         Printable(name));
  }
  return OkStatus();
}

// One path may lie below another.
void DropRepeatedSteps(std::vector<PathUndo>& undos) {
  std::multimap<size_t, UndoPlan*> by_length;
  for (PathUndo& undo : undos)
    by_length.emplace(ShownPath(undo.scope->SourceOf("")).size(), &undo.plan);
  std::set<uint64_t> planned;
  for (const auto& [length, plan] : by_length) {
    std::erase_if(plan->steps, [&](const UndoStep& step) {
      const size_t before = planned.size();
      for (const v1::TrashItem* item : step.items) planned.insert(item->id());
      return planned.size() == before;
    });
  }
}

void JoinJournals(std::vector<PathUndo>& undos) {
  std::vector<std::pair<const UndoScope*, UndoPlan*>> plans;
  plans.reserve(undos.size());
  for (PathUndo& undo : undos) plans.emplace_back(undo.scope.get(), &undo.plan);
  JoinJournalSteps(plans);
}

// `git worktree remove`, for example, also deletes a directory of the main repository.
void PrintPartsElsewhere(const std::vector<PathUndo>& undos, std::ostream& out) {
  std::set<uint64_t> seen;
  std::map<uint64_t, uint64_t> inside;  // By deletion.
  for (const PathUndo& undo : undos) {
    for (const v1::TrashItem& item : undo.scope->tree().items) {
      if (item.is_restored() || item.deletion().kind() != v1::Deletion::REMOVED) continue;
      if (!seen.insert(item.id()).second) continue;
      inside[item.deletion().id()] += 1 + (item.is_unlisted() ? item.names_inside() : 0);
    }
  }
  std::set<uint64_t> printed;
  for (const PathUndo& undo : undos) {
    const auto& sizes = undo.scope->tree().deletion_sizes;
    for (const TrashDeletion& deletion : FindUndoneDeletions(undo)) {
      const uint64_t id = deletion.newest().deletion().id();
      if (deletion.is_temporary || !sizes.contains(id) || sizes.at(id) <= inside[id]) continue;
      if (printed.size() == kMaxDeletionLines || !printed.insert(id).second) continue;
      out << fmt::format(
          "cairn: {0} also removed {1} elsewhere: to undo all of it, restore a parent directory "
          "with --id {0}\n",
          deletion.name, CountText(sizes.at(id) - inside[id], "entry", "entries"));
    }
  }
}

bool RestoresOneFile(const UndoPlan& plan) {
  if (plan.steps.empty()) return false;
  const v1::TrashItem& first = *plan.steps.front().items.front();
  return first.path().empty() && !S_ISDIR(first.mode());
}

// All paths are planned before any is restored.
Result<ExitCode> RunTrashRestore(const TrashRestoreOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const UndoCriteria criteria, ParseUndoCriteria(options));
  std::vector<PathUndo> undos;
  for (const std::string& path : options.paths) {
    Result<PathUndo> undo = PrepareUndo(ResolveInRemovedDirectory(path), options.to, criteria);
    if (!undo) {
      return Fail(undo.error().code(), "{}{}", PrefixWithPath(path, undo.error()).message(),
                  options.paths.size() > 1 ? ", so none of the paths was restored" : "");
    }
    if (undo->choice.chosen.empty()) {
      return RefuseUnclearUndo(path, *undo, options.job.json, console);
    }
    if (!options.merge && !undo->plan.conflicts.empty() && !undo->plan.steps.empty()) {
      return RefuseMerge(*undo, options.job.json, console);
    }
    if (options.to && options.to->ends_with('/') && RestoresOneFile(undo->plan)) {
      return Fail(ErrorCode::kInvalidArgument,
                  "--to takes the new path of the file, not a directory");
    }
    undos.push_back(*std::move(undo));
  }
  RETURN_IF_ERROR(CheckAllAreChosen(criteria.deletions, undos));
  RETURN_IF_ERROR(AddJournals(undos));
  DropRepeatedSteps(undos);
  if (!options.dry_run) JoinJournals(undos);
  UndoRun run(options.job, options.dry_run, console);
  for (const PathUndo& undo : undos) {
    if (!options.job.json) {
      PrintDeletions(*undo.scope, FindUndoneDeletions(undo),
                     options.dry_run ? "Would undo " : "Undoing ", console.out);
    }
    PrintDeletions(*undo.scope, undo.choice.others, "cairn: not undoing ", console.err);
    RETURN_IF_ERROR(run.Run(*undo.scope, undo.plan, &undo == &undos.back()));
  }
  PrintPartsElsewhere(undos, console.err);
  return run.Finish();
}

}  // namespace

void AddTrashRestoreVerb(CLI::App& trash, Action& chosen) {
  CLI::App& verb = *trash.add_subcommand("restore", "Undo a deletion at or below a path");
  verb.footer(
      "Nothing is overwritten. If several deletions match, they are listed and the exit code is "
      "6.\n"
      "If some files cannot be restored, they are listed and the exit code is 7.");
  auto options = std::make_shared<TrashRestoreOptions>();
  // With extra arguments, CLI11 would take a name such as [id] for a list, and drop the brackets.
  verb.add_option("path", options->paths, "Files, directories or quoted patterns")
      ->required()
      ->expected(kMaxRestorePaths, -1)
      ->allow_extra_args(false)
      ->take_all();
  AddTextOption(verb, "--since", options->since,
                "Undo all deletions since this time: 2h, '2026-11-26 12:30'")
      ->type_name("TIME");
  AddTextOption(verb, "--program", options->program, "Consider only this program's deletions")
      ->type_name("NAME");
  AddTextOption(verb, "--to", options->to, "Restore to this path, on the same mount")
      ->type_name("PATH");
  verb.add_option("--id", options->ids, "Entry ID or deletion IDs from 'cairn trash ls'")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("ID");
  verb.add_flag("--merge", options->merge,
                "Merge into a recreated directory, skipping names that exist");
  verb.add_flag("--dry-run", options->dry_run, "List what would be restored");
  AddJobOptions(verb, options->job);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunTrashRestore(*options, console); };
  });
}

}  // namespace cairn
