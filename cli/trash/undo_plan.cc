#include "cli/trash/undo_plan.h"

#include <unistd.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "cli/jobs/directory_copy.h"
#include "cli/output/output.h"
#include "cli/trash/journal_pairs.h"
#include "common/printable.h"
#include "permissions/wider_access.h"

namespace cairn {
namespace {

constexpr size_t kMaxDeletionsInFilter = 1024;
constexpr char kNameIsTaken[] = "the path already exists: restore elsewhere with --to PATH";
constexpr char kTargetIsTaken[] = "the target already exists: specify a new path with --to";
constexpr char kDirectoryDiffers[] =
    "a directory exists there with another owner or a more permissive mode, group or ACL: change "
    "its permissions, or use --to PATH";
constexpr char kMeetsForeignJournal[] =
    "a database could be paired with the wrong journal: use --to with an unrelated name, and "
    "combine them only if you know that they match";
constexpr char kDatabaseIsWritten[] =
    "a program is still writing this database: stop it, and repeat the command";
constexpr char kIsOfEarlierDirectory[] =
    "it was in an earlier directory at this path: repeat the command to restore it";

// A directory that was created again must not expose the files of the removed one.
bool MayMergeInto(const struct stat& existing, const v1::TrashItem& item, const TrashTree& tree) {
  // A user cannot give a new directory to its former owner.
  const bool owner_fits =
      existing.st_uid == item.uid() || (existing.st_uid != 0 && existing.st_uid == ::geteuid());
  if (!S_ISDIR(existing.st_mode) || !S_ISDIR(item.mode()) || !owner_fits) return false;
  v1::Attributes before;
  before.set_mode(item.mode());
  before.set_uid(item.uid());
  before.set_gid(item.gid());
  before.set_access_acl(item.access_acl());
  return !AdmitsMoreUsers(PermissionsOf(existing, tree.acl_of_target(item.path())), before,
                          ::geteuid());
}

// The entry of a file that was open, or has other names, outlasts its restore.
bool IsRestoredAlready(const struct stat& existing, const v1::TrashItem& item) {
  if (item.inode() != 0 && existing.st_ino == item.inode()) return true;
  // Package managers give different files one time, in whole seconds.
  return item.modify_time().nanoseconds() != 0 &&
         existing.st_mtim.tv_sec == item.modify_time().seconds() &&
         existing.st_mtim.tv_nsec == item.modify_time().nanoseconds() &&
         static_cast<uint64_t>(existing.st_size) == item.size();
}

bool MayBeEarlierVersion(const v1::TrashItem& item) {
  if (item.deletion().id() != 0) return item.deletion().kind() != v1::Deletion::REMOVED;
  return !item.is_in_removed_directory() && !S_ISDIR(item.mode());
}

std::string DescribeGap(const v1::TrashGap& gap) {
  const std::string names =
      CountText(gap.names(), "entry", "entries") +
      (gap.has_path() ? " below it" : " of this deletion, here or elsewhere,");
  switch (gap.cause()) {
    case v1::TrashGap::TRASH_OFF:
      return names + " could not be kept, because the trash was off";
    case v1::TrashGap::RESTORED_ELSEWHERE:
      return names + " went to another path in an earlier restore with --to";
    case v1::TrashGap::UNLISTED:
      return names + " cannot be restored until you can list it";
    default:
      return names + " left the trash earlier (expired, emptied or displaced by newer versions)";
  }
}

using ItemsByPath = std::map<std::string_view, const v1::TrashItem*>;

// Takes the newest entry of each path, but a deleted file before any that was only saved over.
ItemsByPath FindWanted(const std::vector<TrashDeletion>& chosen) {
  ItemsByPath deleted;
  ItemsByPath temporary;
  for (const TrashDeletion& deletion : chosen) {
    for (const v1::TrashItem* item : deletion.items) {
      const v1::TrashItem*& newest = (deletion.is_temporary ? temporary : deleted)[item->path()];
      if (newest == nullptr || item->id() > newest->id()) newest = item;
    }
  }
  deleted.merge(temporary);
  return deleted;
}

class UndoPlanner {
 public:
  UndoPlanner(const TrashTree& tree, const UndoCriteria& criteria)
      : tree_(tree), criteria_(criteria) {
    for (const v1::TrashItem& item : tree.items) {
      children_[item.directory()].push_back(&item);
      if (item.is_restored()) restored_.insert(item.inode());
    }
  }

  Result<UndoPlan> Plan(const std::vector<TrashDeletion>& chosen) {
    wanted_ = FindWanted(chosen);
    for (const auto& [path, item] : wanted_) {
      const std::string_view obstacle = FindObstacleOfDatabase(*item);
      RETURN_IF_ERROR(obstacle.empty() ? Place(*item) : LeaveOut(*item, obstacle));
    }
    for (UndoStep& step : plan_.steps) {
      RETURN_IF_ERROR(Select(step));
      step.purged_files = std::erase_if(step.items, std::mem_fn(&v1::TrashItem::is_purged));
    }
    std::erase_if(plan_.steps, [](const UndoStep& step) { return step.items.empty(); });
    ReportGaps(chosen);
    ReportNeededJournals();
    NoteOtherVersions();
    if (!tree_.is_in_place) NoteSplitLinks();
    if (!criteria_.deletions.empty()) ReportSupersededFiles(chosen);
    return std::move(plan_);
  }

 private:
  struct Placed {
    const v1::TrashItem* item = nullptr;
    size_t step = 0;
  };

  const v1::TrashItem* FindWantedDatabase(const v1::TrashItem& journal) const {
    const std::string_view path = DatabaseOfJournal(journal.path());
    const auto found = path.empty() ? wanted_.end() : wanted_.find(path);
    return found == wanted_.end() ? nullptr : found->second;
  }

  // A database and its journals come back together or not at all.
  std::string_view FindObstacleOfDatabase(const v1::TrashItem& item) const {
    const v1::TrashItem* database = FindWantedDatabase(item);
    if (database != nullptr && !MayJoin(tree_.items, item, *database)) return kMeetsForeignJournal;
    if (database == nullptr) database = &item;
    if (tree_.written.empty() || !MayBeDatabase(*database)) return "";
    for (const std::string_view suffix : kJournalSuffixes) {
      const auto journal = wanted_.find(database->path() + std::string(suffix));
      if (journal == wanted_.end()) continue;
      if (tree_.written.contains(journal->second->id()) || tree_.written.contains(database->id()))
        return kDatabaseIsWritten;
    }
    return "";
  }

  // An earlier restore has left the journal behind, and its database is unchanged.
  bool CompletesDatabase(const v1::TrashItem& journal) const {
    const v1::TrashItem* database = FindWantedDatabase(journal);
    if (database == nullptr || !WentWithDatabase(journal, *database)) return false;
    const std::optional<struct stat> existing = tree_.FindAtTarget(*database);
    return existing && existing->st_ino != database->inode() &&
           IsRestoredAlready(*existing, *database);
  }

  // REQUIRES: the item's parent was placed before.
  Status Place(const v1::TrashItem& item) {
    const std::string directory = ParentInTrashTree(item.path());
    if (left_out_.contains(directory)) return LeaveOut(item, "");
    const auto parent = placed_.find(directory);
    if (parent == placed_.end()) return PlaceInExistingDirectory(item);
    const auto [parent_item, step] = parent->second;
    if (parent_item->inode() != item.directory()) {  // Two directories have had this path.
      if (!item.is_in_removed_directory()) return Add(item, StepFor(item));
      return LeaveOut(item, MayBeEarlierVersion(item) ? "" : kIsOfEarlierDirectory);
    }
    if (item.may_restore() || item.remover() == parent_item->remover()) return Add(item, step);
    return LeaveOut(item, "another user has removed it");
  }

  void NoteMerge(const struct stat& existing, const v1::TrashItem& item) {
    if (existing.st_mode != item.mode() || existing.st_uid != item.uid() ||
        existing.st_gid != item.gid() || tree_.acl_of_target(item.path()) != item.access_acl()) {
      plan_.notes[item.path()] = fmt::format(
          "it keeps its current permissions and ACLs; the removed directory had mode {:o} and "
          "owner {}:{}",
          item.mode() & ALLPERMS, item.uid(), item.gid());
    } else if (tree_.is_in_place && !item.is_restored() && !item.is_in_removed_directory()) {
      plan_.notes[item.path()] =
          "it was created again, so the restored files are merged with any new ones";
    }
  }

  Status PlaceAtTakenName(const struct stat& existing, const v1::TrashItem& item) {
    if (MayMergeInto(existing, item, tree_) && tree_.supports_filters) {
      NoteMerge(existing, item);
      return OkStatus();
    }
    const bool differs =
        S_ISDIR(existing.st_mode) && S_ISDIR(item.mode()) && tree_.supports_filters;
    const char* taken = tree_.is_in_place ? kNameIsTaken : kTargetIsTaken;
    const char* cause = differs ? kDirectoryDiffers : taken;
    if (item.path().empty()) return {ErrorCode::kExists, cause};
    if ((criteria_.since_ms && MayBeEarlierVersion(item)) || IsRestoredAlready(existing, item))
      return LeaveOut(item, "");
    if (item.is_in_removed_directory()) plan_.conflicts.push_back(item.path());
    return LeaveOut(item, cause);
  }

  Status PlaceInExistingDirectory(const v1::TrashItem& item) {
    if (const std::optional<struct stat> existing = tree_.FindAtTarget(item))
      return PlaceAtTakenName(*existing, item);
    if (!item.may_restore()) {
      return LeaveOut(item, "only root, its owner or the user who removed it may restore it");
    }
    if (tree_.is_in_place && !tree_.IsNamed(item) && !restored_.contains(item.directory()) &&
        !tree_.HasTargetDirectory(ParentInTrashTree(item.path()))) {
      return LeaveOut(item, "another deletion has removed its directory");
    }
    if (item.is_outdated() && criteria_.entry == 0 && criteria_.deletions.empty()) {
      return LeaveOut(
          item, fmt::format("its last version is not in the trash: --id {} restores an older one",
                            item.id()));
    }
    if (S_ISREG(item.mode()) && tree_.has_foreign_partner(item) && !CompletesDatabase(item)) {
      return LeaveOut(item, kMeetsForeignJournal);
    }
    return Add(item, StepFor(item));
  }

  // What lies below the item is left out with it. An empty cause is not reported.
  Status LeaveOut(const v1::TrashItem& item, std::string_view cause) {
    if (S_ISDIR(item.mode())) left_out_.insert(item.path());
    if (!cause.empty()) plan_.missing[item.path()] = cause;
    return OkStatus();
  }

  size_t StepFor(const v1::TrashItem& item) {
    if (tree_.IsNamed(item)) {
      plan_.steps.push_back({item.path(), {}, {}});
      plan_.steps.back().request.set_id(item.id());
      return plan_.steps.size() - 1;
    }
    const auto [merge, is_new] = merges_.try_emplace(item.directory(), plan_.steps.size());
    if (is_new) {
      plan_.steps.push_back({ParentInTrashTree(item.path()), {}, {}});
      plan_.steps.back().request.set_is_merge(true);
    }
    return merge->second;
  }

  Status Add(const v1::TrashItem& item, size_t step) {
    plan_.steps[step].items.push_back(&item);
    placed_[item.path()] = {&item, step};
    if (item.is_purged()) plan_.missing[item.path()] = "it was purged early because space was low";
    if (tree_.is_in_place && tree_.IsNamed(item) && criteria_.entry == 0 &&
        item.deletion().kind() == v1::Deletion::REPLACED) {
      plan_.notes[item.path()] =
          "another file replaced this version, and has since been renamed or removed";
    }
    if (item.is_open() && !tree_.written.contains(item.id())) {
      plan_.notes[item.path()] =
          "a mount still has the removed file open: any program that uses it must reopen it";
    }
    if (item.is_incomplete() && !item.has_lost_writes()) {
      plan_.notes[item.path()] =
          "it was already incomplete when it was removed: it had lost writes";
    }
    if (item.had_trash_off()) {
      plan_.missing[item.path()] =
          "the trash was off for this directory, so its files were not kept";
    }
    if (item.has_lost_writes()) {
      plan_.missing[item.path()] =
          "the restored file is incomplete: it was removed before its last writes could be stored";
      if (MayBeDatabase(item)) plan_.missing[item.path()] += ", or its journal has left the trash";
    }
    if (const uint64_t gone = CountVanished(item); gone > 0) {
      plan_.missing[item.path()] =
          fmt::format("{} below it left the trash earlier (expired, purged or restored)",
                      CountText(gone, "entry", "entries"));
    }
    return OkStatus();
  }

  // The journals of a named database lie outside the tree, so the caller looks for those.
  void ReportNeededJournals() {
    for (const v1::TrashItem& journal : tree_.items) {
      const v1::TrashItem* database = FindWantedDatabase(journal);
      if (database == nullptr || tree_.IsNamed(*database) || !placed_.contains(database->path()) ||
          placed_.contains(journal.path()))
        continue;
      if (MayNeedJournal(tree_.items, journal.path(), journal, *database) &&
          !tree_.FindAtTarget(journal)) {
        plan_.missing.try_emplace(journal.path(), NeededJournalText(journal));
      }
    }
  }

  // A second mistake, or an attempt to fix the first, may hide the version that the user wants.
  bool IsOtherVersion(const v1::TrashItem& item, const v1::TrashItem& restored) const {
    if (item.id() == restored.id() || item.inode() == restored.inode() || item.is_purged() ||
        item.is_restored() || item.removed_ms() < criteria_.since_ms.value_or(0))
      return false;
    if (S_ISDIR(item.mode()))
      return children_.contains(item.inode()) && !children_.at(item.inode()).empty();
    if (item.directory() != restored.directory() || IsJournalOrLock(&item)) return false;
    // A deleted file was usually saved many times before.
    return criteria_.since_ms || restored.deletion().kind() == v1::Deletion::REPLACED ||
           item.deletion().kind() == v1::Deletion::REMOVED || item.deletion().program() == "mv" ||
           item.deletion().program() == "ln" || item.deletion().is_move();
  }

  void NoteOtherVersions() {
    if (criteria_.entry != 0) return;
    std::map<std::string, std::set<uint64_t>> versions;
    for (const v1::TrashItem& item : tree_.items) {
      const auto placed = placed_.find(item.path());
      if (placed == placed_.end() || !IsOtherVersion(item, *placed->second.item)) continue;
      const bool is_of_same = item.deletion().id() == placed->second.item->deletion().id();
      if (criteria_.deletions.empty() || is_of_same) versions[item.path()].insert(item.id());
    }
    for (const auto& [path, ids] : versions) {
      const bool is_older = *ids.begin() < placed_.at(path).item->id();
      std::string& note = plan_.versions[path];
      note = fmt::format("{} version stays in the trash: use --id {} --to PATH",
                         is_older ? "an older" : "a newer", *ids.begin());
      if (ids.size() > 1) note += fmt::format(" ('cairn trash ls' lists {} more)", ids.size() - 1);
    }
  }

  // In another place, a job links only to the files that it creates itself.
  void NoteSplitLinks() {
    std::map<uint64_t, Placed> first_names;
    for (const auto& [path, placed] : placed_) {
      const Placed& first = first_names.try_emplace(placed.item->inode(), placed).first->second;
      if (first.step == placed.step) continue;
      plan_.notes[placed.item->path()] =
          fmt::format("it is a clone of {}: only a restore in place keeps this hard link",
                      Printable(first.item->path()));
    }
  }

  void ReportSupersededFiles(const std::vector<TrashDeletion>& chosen) {
    for (const TrashDeletion& deletion : chosen) {
      const std::set<const v1::TrashItem*> own(deletion.items.begin(), deletion.items.end());
      for (const v1::TrashItem* item : deletion.items) {
        const auto placed = placed_.find(item->path());
        if (S_ISDIR(item->mode()) || placed == placed_.end() || own.contains(placed->second.item) ||
            placed->second.item->inode() == item->inode())
          continue;
        plan_.missing.try_emplace(
            item->path(),
            "several of the deletions contain this path, and only one version can be restored "
            "there: restore the others with --id ID --to PATH");
      }
    }
  }

  void ReportGaps(const std::vector<TrashDeletion>& chosen) {
    std::map<uint64_t, uint64_t> deletions;  // Each with the time since which it is wanted.
    for (const TrashDeletion& deletion : chosen) {
      if (deletion.is_temporary) continue;
      deletions[deletion.newest().deletion().id()] =
          deletion.IsByCommand() ? 0 : criteria_.since_ms.value_or(0);
    }
    for (const v1::TrashItem& item : tree_.items) {
      if (item.is_restored() && deletions.contains(item.deletion().id()) && !plan_.steps.empty() &&
          (item.path().empty() || !item.is_in_removed_directory()) &&
          !tree_.HasTargetDirectory(item.path())) {
        plan_.missing[item.path()] =
            "only the entries that an earlier restore left in the trash are restored";
      }
    }
    if (criteria_.since_ms && tree_.is_live_directory) {
      plan_.notes.try_emplace("",
                              "--since cannot detect deletions that have expired, were purged, or "
                              "happened while the trash was off");
    }
    const bool is_whole = tree_.is_in_place && tree_.named_depth == 0;
    for (const v1::TrashGap& gap : tree_.gaps) {
      if (gap.cause() == v1::TrashGap::RESTORED_ELSEWHERE && !is_whole) continue;
      if (deletions.contains(gap.deletion()) &&
          gap.last_removed_ms() >= deletions.at(gap.deletion())) {
        plan_.missing.try_emplace(gap.path(), DescribeGap(gap));
      }
    }
  }

  // A directory's entry has the number of names that were removed with it.
  uint64_t CountVanished(const v1::TrashItem& directory) {
    if (directory.names_inside() == 0 || directory.is_unlisted()) return 0;
    std::map<std::string_view, uint64_t> found;
    for (const v1::TrashItem* item : children_[directory.inode()]) {
      if (item->remover() != directory.remover() || item->removed_ms() < directory.began_ms() ||
          item->deletion().id() != directory.deletion().id() || item->is_restored()) {
        continue;
      }
      found[item->path()] = std::max(found[item->path()], 1 + item->names_inside());
    }
    uint64_t left = directory.names_inside();
    for (const auto& [path, names] : found) left -= std::min(left, names);
    return left;
  }

  // Sets the bounds that all items of the step are within. Returns their deletions.
  std::set<uint64_t> SetBounds(UndoStep& step) const {
    v1::RestoreTrashRequest& request = step.request;
    request.set_since_ms(UINT64_MAX);
    std::set<uint32_t> removers;
    std::set<uint64_t> deletions;
    for (const v1::TrashItem* item : step.items) {
      const uint64_t first_ms = item->is_unlisted() ? item->began_ms() : item->removed_ms();
      request.set_since_ms(std::min(request.since_ms(), first_ms));
      request.set_last_entry(std::max(request.last_entry(), item->id()));
      removers.insert(item->remover());
      deletions.insert(item->deletion().id());
    }
    if (removers.size() == 1 && (tree_.supports_filters || request.is_merge())) {
      request.set_remover(*removers.begin());
    }
    if (!tree_.supports_filters) request.clear_last_entry();
    if (!tree_.supports_filters || deletions.size() > kMaxDeletionsInFilter) deletions.clear();
    return deletions;
  }

  // The job takes the newest entry of each free name. A journal's name may be free at any moment.
  bool IsUnwantedChoice(const v1::TrashItem& item) const {
    if (tree_.is_in_place && item.is_taken() && !IsJournalOrLock(&item)) return false;
    const auto placed = placed_.find(item.path());
    return placed == placed_.end() || placed->second.item->id() < item.id() ||
           placed->second.item->directory() != item.directory();
  }

  TrashItems FindUnwanted(const UndoStep& step, const std::set<uint64_t>& deletions) {
    const v1::RestoreTrashRequest& request = step.request;
    std::vector<uint64_t> directories;
    if (request.is_merge()) directories.push_back(step.items.front()->directory());
    for (const v1::TrashItem* item : step.items) {
      if (S_ISDIR(item->mode())) directories.push_back(item->inode());
    }
    TrashItems unwanted;
    for (const uint64_t directory : directories) {
      for (const v1::TrashItem* item : children_[directory]) {
        const bool is_within = item->removed_ms() >= request.since_ms() &&
                               (request.last_entry() == 0 || item->id() <= request.last_entry()) &&
                               (!request.has_remover() || item->remover() == request.remover()) &&
                               (deletions.empty() || deletions.contains(item->deletion().id()));
        if (is_within && IsUnwantedChoice(*item)) unwanted.push_back(item);
      }
    }
    return unwanted;
  }

  Status Select(UndoStep& step) {
    const std::set<uint64_t> deletions = SetBounds(step);
    const TrashItems unwanted = FindUnwanted(step, deletions);
    const v1::TrashItem& first = *step.items.front();
    if (tree_.supports_filters) {
      v1::TrashFilter& filter = *step.request.mutable_filter();
      filter.mutable_deletions()->Assign(deletions.begin(), deletions.end());
      for (const v1::TrashItem* item : unwanted) filter.add_skipped_entries(item->id());
      step.request.set_directory(first.directory());
      return OkStatus();
    }
    const bool merges_removed = step.request.is_merge() && first.is_in_removed_directory();
    if (unwanted.empty() && !merges_removed) return OkStatus();
    return Status::Error(ErrorCode::kNotSupported,
                         "{} {} needs cluster version 4 and a mount of release 0.4: specify the "
                         "files to restore, or finish the upgrade",
                         merges_removed ? "restoring" : "excluding",
                         Printable(merges_removed ? first.path() : unwanted.front()->path()));
  }

  const TrashTree& tree_;
  const UndoCriteria& criteria_;
  std::map<uint64_t, TrashItems> children_;  // By directory.
  std::set<uint64_t> restored_;              // Directories.
  ItemsByPath wanted_;
  std::map<std::string_view, Placed> placed_;
  std::set<std::string_view> left_out_;  // Directories.
  std::map<uint64_t, size_t> merges_;    // The step of each directory.
  UndoPlan plan_;
};

}  // namespace

Result<UndoPlan> PlanUndo(const TrashTree& tree, const UndoCriteria& criteria,
                          const std::vector<TrashDeletion>& chosen) {
  return UndoPlanner(tree, criteria).Plan(chosen);
}

}  // namespace cairn
