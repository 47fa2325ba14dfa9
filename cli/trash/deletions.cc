#include "cli/trash/deletions.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace cairn {
namespace {

constexpr uint64_t kPauseThatEndsGuessMs = 2000;

std::string NameOfGuess(const v1::TrashItem* item) {
  return fmt::format("d{}", item->id());
}

std::string NameOfDeletion(const TrashDeletion& deletion) {
  if (deletion.is_guessed()) return NameOfGuess(&deletion.newest());
  const uint64_t id = deletion.newest().deletion().id();
  return fmt::format("d{:09x}", (deletion.is_temporary ? ~id : id) >> 28);
}

// NAME.git may also be a working tree, or hold some.
bool IsInGitDirectory(std::string_view path) {
  constexpr std::string_view kSuffix = ".git/";
  constexpr std::string_view kPartsOfBareRepository[] = {"objects/",   "refs/",       "logs/refs/",
                                                         "worktrees/", "packed-refs", "shallow"};
  for (size_t at = path.find(kSuffix); at != std::string_view::npos;
       at = path.find(kSuffix, at + 1)) {
    const std::string_view rest = path.substr(at + kSuffix.size());
    const auto is_part = [&](std::string_view part) { return rest.starts_with(part); };
    if (at == 0 || path[at - 1] == '/' || rest.ends_with("HEAD") ||
        std::ranges::any_of(kPartsOfBareRepository, is_part))
      return true;
  }
  return false;
}

// Vim renames the old version of a file to NAME~ when it saves, and probes with a file 4913.
bool IsFileOfEditor(const v1::TrashItem& item) {
  const std::string& program = item.deletion().program();
  const std::string& path = item.path();
  return (program == "vi" || program == "nvim" || program.starts_with("vim")) &&
         (path.ends_with('~') || path.ends_with(".swp") || path.ends_with(".swx") ||
          path.ends_with("4913"));
}

// Package managers record versions in these.
bool IsDependencyList(std::string_view path) {
  constexpr std::string_view kNames[] = {
      "Cargo.lock", "Gemfile.lock", "Pipfile.lock", "composer.lock", "dvc.lock", "flake.lock",
      "pixi.lock",  "poetry.lock",  "renv.lock",    "uv.lock",       "yarn.lock"};
  return std::ranges::count(kNames, path.substr(path.rfind('/') + 1)) > 0;
}

// Once a program has begun to delete other files, its own are a part of that.
bool IsTemporaryItem(const v1::TrashItem* item, bool has_begun_deleting, bool removes_repository) {
  const v1::Deletion::Kind kind = item->deletion().kind();
  if (IsStateOfGit(*item, item->path()) && !removes_repository) return true;
  if (IsFileOfEditor(*item)) return true;
  if (kind == v1::Deletion::TEMPORARY) return !has_begun_deleting || IsJournalOrLock(item);
  return kind == v1::Deletion::REPLACED;
}

// SQLite removes the index of its log while that is open, and then the log itself.
std::set<uint64_t> FindIndexesOfClosedLogs(const TrashItems& sorted) {
  std::map<uint64_t, const v1::TrashItem*> previous;  // By deletion.
  std::set<uint64_t> indexes;
  for (const v1::TrashItem* item : sorted) {
    const v1::TrashItem* before = std::exchange(previous[item->deletion().id()], item);
    if (before != nullptr && item->deletion().kind() == v1::Deletion::TEMPORARY &&
        item->path().ends_with("-wal") &&
        before->path() == std::string(DatabaseOfJournal(item->path())) + "-shm")
      indexes.insert(before->id());
  }
  return indexes;
}

}  // namespace

// A guess may end at another entry in the listing of another directory.
bool TrashDeletion::HasName(std::string_view text) const {
  return is_guessed() ? std::ranges::find(items, text, NameOfGuess) != items.end() : text == name;
}

bool IsRemovedByCommand(const v1::TrashItem& item) {
  const std::string& program = item.deletion().program();
  return program == "rm" || program == "unlink" || program == "find" || program == "xargs";
}

bool TrashDeletion::IsRoutine() const {
  return is_temporary || std::ranges::all_of(items, IsJournalOrLock);
}

std::vector<TrashDeletion> GroupDeletions(const std::vector<v1::TrashItem>& items) {
  TrashItems sorted;
  for (const v1::TrashItem& item : items) {
    if (!item.is_restored()) sorted.push_back(&item);
  }
  std::ranges::sort(sorted, {}, &v1::TrashItem::id);

  std::set<uint64_t> remove_repositories;  // As `git clean` and `git worktree remove` may.
  for (const v1::TrashItem& item : items) {
    if (item.path().ends_with(".git") || item.path().ends_with("/commondir"))
      remove_repositories.insert(item.deletion().id());
  }

  const std::set<uint64_t> log_indexes = FindIndexesOfClosedLogs(sorted);
  std::vector<TrashDeletion> deletions;
  std::map<std::tuple<uint32_t, uint64_t, bool>, size_t> indexes;  // User, id, is_temporary.
  for (const v1::TrashItem* item : sorted) {
    const uint64_t id = item->deletion().id();
    const bool is_temporary = log_indexes.contains(item->id()) ||
                              IsTemporaryItem(item, indexes.contains({item->remover(), id, false}),
                                              remove_repositories.contains(id));
    size_t& index =
        indexes.try_emplace({item->remover(), id, is_temporary}, deletions.size()).first->second;
    if (id == 0 && index < deletions.size() &&
        item->removed_ms() > deletions[index].newest().removed_ms() + kPauseThatEndsGuessMs) {
      index = deletions.size();
    }
    if (index == deletions.size()) deletions.emplace_back().is_temporary = is_temporary;
    deletions[index].items.push_back(item);
  }
  for (TrashDeletion& deletion : deletions) deletion.name = NameOfDeletion(deletion);
  std::ranges::sort(deletions, std::greater(), [](const auto& each) { return each.newest().id(); });
  return deletions;
}

bool MayBeDatabase(const v1::TrashItem& item) {
  return S_ISREG(item.mode()) && item.size() > 0 && HasWholePages(item.size());
}

bool IsStateOfGit(const v1::TrashItem& item, std::string_view path) {
  return item.deletion().program().starts_with("git") && IsInGitDirectory(path);
}

bool IsJournalOrLock(const v1::TrashItem* item) {
  const std::string& path = item->path();
  return !DatabaseOfJournal(path).empty() || (path.ends_with(".lock") && !IsDependencyList(path)) ||
         path.ends_with(".pid") || IsStateOfGit(*item, path);
}

bool IsSideEffectOf(const TrashDeletion& chosen, const TrashDeletion& other) {
  const v1::TrashItem& last = other.newest();
  return other.is_temporary && !chosen.is_temporary &&
         !std::ranges::all_of(other.items, IsJournalOrLock) &&
         last.remover() == chosen.newest().remover() &&
         last.deletion().program() == chosen.newest().deletion().program() &&
         last.removed_ms() + kRelatedDeletionMs >= chosen.items.front()->removed_ms() &&
         other.items.front()->removed_ms() <= chosen.newest().removed_ms() + kRelatedDeletionMs;
}

}  // namespace cairn
