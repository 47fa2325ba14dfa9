#include "cli/trash/undo_choice.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "cli/trash/journal_pairs.h"
#include "cli/trash/undo_since.h"
#include "common/printable.h"

namespace cairn {
namespace {

bool HasJournalOrLock(const TrashDeletion& deletion) {
  return std::ranges::any_of(deletion.items, IsJournalOrLock);
}

class UndoChooser {
 public:
  UndoChooser(const TrashTree& tree, const UndoCriteria& criteria)
      : tree_(tree),
        criteria_(criteria),
        restored_top_(tree.FindRestoredTop()),
        deletions_(GroupDeletions(tree.items)) {
    for (const v1::TrashItem& item : tree.items) {
      if (item.is_restored()) restored_[item.inode()] = &item;
    }
    if (const std::optional<std::string>& program = criteria.program) {
      KeepItems([&](const v1::TrashItem* item) { return item->deletion().program() == *program; });
    }
  }

  Result<UndoChoice> Choose() {
    if (!criteria_.deletions.empty()) return ChooseNamed();
    if (restored_top_ != nullptr && criteria_.entry == restored_top_->id()) {
      KeepItemsOf(*restored_top_);
      if (const std::optional<uint64_t> since_ms = criteria_.since_ms)
        return ChooseSince(tree_, deletions_, *since_ms, nullptr);
      std::erase_if(deletions_,
                    [&](const auto& each) { return each.is_temporary || PrecedesRestore(each); });
      return UndoChoice{deletions_, {}};
    }
    const v1::TrashItem* top = nullptr;
    const bool is_gone = !tree_.is_live_directory && tree_.named_depth == 0;
    if (criteria_.entry == 0 && is_gone && restored_top_ != nullptr) {
      if (!criteria_.since_ms && !tree_.HasTargetDirectory("")) return UndoChoice{{}, deletions_};
    } else if (criteria_.entry != 0 || is_gone) {
      top = FindTop();
      if (top == nullptr) return UndoChoice();
      if (!top->may_restore()) {
        return Fail(ErrorCode::kPermission,
                    "only root, its owner or the user who removed it may restore it");
      }
      if (criteria_.entry == 0 && (IsPlaceholder(*top) || FollowsPartialRestore(*top)))
        return UndoChoice{{}, deletions_};
      if (criteria_.entry != 0 || !criteria_.since_ms) KeepItemsOf(*top);
    }
    if (const std::optional<uint64_t> since_ms = criteria_.since_ms) {
      return ChooseSince(tree_, deletions_, *since_ms, top);
    }
    NoteNewestEntries();
    UndoChoice choice = top != nullptr ? ChooseDeletionOf(*top) : ChooseOnlyCandidate();
    AddJournalsOfLoop(choice);
    for (const TrashDeletion& other : deletions_) {
      const bool is_side_effect =
          !choice.chosen.empty() && IsSideEffectOf(choice.chosen.front(), other);
      if (is_side_effect || DeservesMention(choice, other)) choice.others.push_back(other);
    }
    return choice;
  }

 private:
  template <typename Predicate>
  void KeepItems(const Predicate& is_kept) {
    for (TrashDeletion& deletion : deletions_) std::erase_if(deletion.items, std::not_fn(is_kept));
    std::erase_if(deletions_, [](const TrashDeletion& each) { return each.items.empty(); });
  }

  // Drops the entries of other directories that have had the same path.
  void KeepItemsOf(const v1::TrashItem& top) {
    std::multimap<uint64_t, const v1::TrashItem*> children;
    for (const v1::TrashItem& item : tree_.items) children.emplace(item.directory(), &item);
    std::set<const v1::TrashItem*> inside;
    for (TrashItems pending{&top}; !pending.empty();) {
      const v1::TrashItem* item = pending.back();
      pending.pop_back();
      if (!inside.insert(item).second) continue;
      for (auto [child, end] = children.equal_range(item->inode()); child != end; ++child) {
        pending.push_back(child->second);
      }
    }
    KeepItems([&](const v1::TrashItem* item) { return inside.contains(item); });
  }

  const v1::TrashItem* FindTop() const {
    const v1::TrashItem* top = nullptr;
    for (const TrashDeletion& deletion : deletions_) {
      for (const v1::TrashItem* item : deletion.items) {
        const bool is_meant = criteria_.entry == 0 || criteria_.entry == item->id();
        const bool is_newer = top == nullptr || item->id() > top->id();
        if (tree_.IsNamed(*item) && is_meant && is_newer) top = item;
      }
    }
    return top;
  }

  bool IsEmpty(const v1::TrashItem& item) const {
    return item.size() == 0 && item.names_inside() == 0 &&
           std::ranges::count(tree_.items, item.inode(), &v1::TrashItem::directory) == 0;
  }

  // A program creates a deleted path again, empty, and that is removed too.
  bool IsPlaceholder(const v1::TrashItem& top) const {
    const auto has_data = [&](const v1::TrashItem& item) {
      return item.path() == top.path() && !item.is_restored() && item.deletion().id() != 0 &&
             item.deletion().kind() == v1::Deletion::REMOVED &&
             item.removed_ms() >= criteria_.since_ms.value_or(0) && !IsEmpty(item);
    };
    return IsEmpty(top) && deletions_.size() > 1 && std::ranges::any_of(tree_.items, has_data);
  }

  // The user has restored a few files of a tree, and has removed them to restore all of it.
  bool FollowsPartialRestore(const v1::TrashItem& top) const {
    if (criteria_.since_ms) return false;
    return std::ranges::any_of(tree_.items, [&](const v1::TrashItem& former) {
      if (!former.path().empty() || !former.is_restored()) return false;
      return std::ranges::any_of(deletions_, [&](const TrashDeletion& rest) {
        return !rest.is_guessed() && !rest.is_temporary && !rest.Contains(&top) &&
               rest.newest().deletion().id() == former.deletion().id() &&
               former.names_inside() > top.names_inside();
      });
    });
  }

  void NoteNewestEntries() {
    for (const TrashDeletion& deletion : deletions_) {
      if (deletion.IsRoutine()) continue;
      for (const v1::TrashItem* item : deletion.items) {
        uint64_t& newest = newest_entries_[item->path()];
        newest = std::max(newest, item->id());
      }
    }
  }

  bool IsSuperseded(const v1::TrashItem* item) const {
    const auto newest = newest_entries_.find(item->path());
    return newest != newest_entries_.end() && newest->second > item->id();
  }

  bool WouldAppear(const v1::TrashItem* item) const {
    if (!item->may_restore() || IsSuperseded(item)) return false;
    const bool has_place = !tree_.is_in_place || tree_.IsNamed(*item) ||
                           tree_.HasTargetDirectory(ParentInTrashTree(item->path()));
    return has_place && !tree_.FindAtTarget(*item);
  }

  // Adds the deletions that have removed only journals of the chosen databases.
  void AddJournalsOfLoop(UndoChoice& choice) const {
    TrashItems databases;
    for (const TrashDeletion& each : choice.chosen) {
      std::ranges::copy_if(each.items, std::back_inserter(databases),
                           [](const auto* item) { return MayBeDatabase(*item); });
    }
    const auto belongs = [&](const v1::TrashItem* journal) {
      const std::string_view path = DatabaseOfJournal(journal->path());
      return !path.empty() && std::ranges::any_of(databases, [&](const v1::TrashItem* database) {
        return database->path() == path && WentWithDatabase(*journal, *database);
      });
    };
    for (const TrashDeletion& other : deletions_) {
      if (other.IsByCommand() &&
          std::ranges::count(choice.chosen, other.name, &TrashDeletion::name) == 0 &&
          std::ranges::all_of(other.items, belongs))
        choice.chosen.push_back(other);
    }
  }

  // `rm notes.lock` looks like a script that releases its lock, and a later deletion is no
  // candidate if its names are taken again. The user should hear of both.
  bool DeservesMention(const UndoChoice& choice, const TrashDeletion& deletion) const {
    if (std::ranges::count(choice.chosen, deletion.name, &TrashDeletion::name) > 0 ||
        std::ranges::count(choice.others, deletion.name, &TrashDeletion::name) > 0)
      return false;
    if (deletion.IsRoutine()) {
      return deletion.IsByCommand() &&
             std::ranges::any_of(deletion.items, [&](const v1::TrashItem* item) {
               return !IsSuperseded(item) && !tree_.IsNamed(*item) && !tree_.FindAtTarget(*item);
             });
    }
    const auto& listed = choice.chosen.empty() ? choice.others : choice.chosen;
    return !listed.empty() && deletion.newest().may_restore() &&
           deletion.newest().id() > listed.front().newest().id();
  }

  Result<UndoChoice> ChooseNamed() const {
    UndoChoice choice;
    for (const std::string& name : criteria_.deletions) {
      const auto has_name = [&](const TrashDeletion& each) { return each.HasName(name); };
      const auto found = std::ranges::find_if(deletions_, has_name);
      if (found != deletions_.end()) choice.chosen.push_back(*found);
    }
    if (choice.chosen.empty())
      return Fail(ErrorCode::kNotFound, "the trash has no deletion {} for this path",
                  Printable(criteria_.deletions.front()));
    AddJournalsOfLoop(choice);
    return choice;
  }

  UndoChoice ChooseDeletionOf(const v1::TrashItem& top) const {
    const TrashDeletion& own =
        *std::ranges::find_if(deletions_, [&](const auto& each) { return each.Contains(&top); });
    return ChooseUnlessUnclear(own, FindDeletionsInside({own}));
  }

  // Returns the other deletions that have removed entries from the directories of these.
  std::vector<TrashDeletion> FindDeletionsInside(const std::vector<TrashDeletion>& outer) const {
    std::set<uint64_t> directories;
    std::set<std::string_view> names;
    for (const TrashDeletion& deletion : outer) {
      names.insert(deletion.name);
      for (const v1::TrashItem* item : deletion.items) directories.insert(item->inode());
    }
    std::vector<TrashDeletion> inside;
    for (const TrashDeletion& other : deletions_) {  // A directory goes after its entries.
      if (names.contains(other.name)) continue;
      bool is_inside = false;
      for (auto item = other.items.rbegin(); item != other.items.rend(); ++item) {
        if (!directories.contains((*item)->directory())) continue;
        directories.insert((*item)->inode());
        is_inside = is_inside || !IsSuperseded(*item);
      }
      if (is_inside && !other.IsRoutine()) inside.push_back(other);
    }
    return inside;
  }

  // After `rm -r d/*; rmdir d`, the deletion of the directory itself is hardly what is meant.
  UndoChoice ChooseUnlessUnclear(const TrashDeletion& own,
                                 std::vector<TrashDeletion> inside) const {
    const auto has_files = [](const v1::TrashItem* item) { return !S_ISDIR(item->mode()); };
    const bool is_weak = own.is_guessed() || std::ranges::none_of(own.items, has_files);
    bool is_unclear = own.is_guessed() && HasJournalOrLock(own);
    for (const TrashDeletion& other : inside) {
      const auto entries = static_cast<size_t>(std::ranges::count_if(
          other.items, [&](const v1::TrashItem* item) { return !IsSuperseded(item); }));
      const bool is_related =
          other.newest().remover() == own.newest().remover() &&
          other.newest().removed_ms() + kRelatedDeletionMs >= own.items.front()->removed_ms();
      if (is_related && (is_weak || entries >= own.items.size())) is_unclear = true;
    }
    UndoChoice choice{{}, std::move(inside)};
    auto& list = is_unclear && criteria_.entry == 0 ? choice.others : choice.chosen;
    list.insert(list.begin(), own);
    return choice;
  }

  // Returns whether the user had left it removed before deleting and restoring its whole directory.
  bool PrecedesRestore(const TrashDeletion& deletion) const {
    return tree_.named_depth == 0 && std::ranges::any_of(deletion.items, [&](const auto* item) {
             const auto directory = restored_.find(item->directory());
             if (directory == restored_.end()) return false;
             return item->deletion().id() != directory->second->deletion().id() ||
                    (deletion.is_guessed() && item->removed_ms() < directory->second->began_ms());
           });
  }

  bool IsLastChangeOfTop(const TrashDeletion& deletion) const {
    const std::optional<struct stat> top = tree_.stat_target("");
    return top && ParentInTrashTree(deletion.newest().path()).empty() &&
           top->st_ctim.tv_sec * 1000 + top->st_ctim.tv_nsec / 1'000'000 <=
               static_cast<int64_t>(deletion.newest().removed_ms());
  }

  // A repeated command must not go on to what nobody has missed.
  bool NeedsConfirmation(const TrashDeletion& only) const {
    if (only.IsRoutine() && HasJournalOrLock(only)) return true;
    if (!tree_.is_in_place || tree_.named_depth > 0) return false;
    return (only.is_temporary && !criteria_.program && !IsLastChangeOfTop(only)) ||
           PrecedesRestore(only) ||
           std::ranges::any_of(only.items, &v1::TrashItem::is_taken_by_restored);
  }

  // The newest deletion may be a running job's, so age decides nothing.
  UndoChoice ChooseOnlyCandidate() const {
    std::vector<TrashDeletion> candidates = deletions_;
    std::erase_if(candidates, [&](const TrashDeletion& each) {
      return std::ranges::none_of(each.items, [&](const auto* item) { return WouldAppear(item); });
    });
    const bool are_routine = std::ranges::all_of(candidates, &TrashDeletion::IsRoutine);
    if (!are_routine) std::erase_if(candidates, std::mem_fn(&TrashDeletion::IsRoutine));
    std::vector<TrashDeletion> inside = FindDeletionsInside(candidates);
    const auto is_older = [&](const TrashDeletion& each) { return PrecedesRestore(each); };
    if (candidates.size() > 1 && restored_.contains(candidates.front().newest().directory()) &&
        !NeedsConfirmation(candidates.front()) && !is_older(candidates.front()) &&
        std::all_of(candidates.begin() + 1, candidates.end(), is_older)) {
      return {{candidates.front()},
              {candidates.begin() + 1, candidates.end()}};  // The rest of a tree.
    }
    if (candidates.size() == 1 && !NeedsConfirmation(candidates.front())) {
      return ChooseUnlessUnclear(candidates.front(), std::move(inside));
    }
    if (are_routine && !candidates.empty()) {  // The user may want files whose names are taken.
      std::ranges::copy_if(deletions_, std::inserter(candidates, candidates.begin()),
                           std::not_fn(&TrashDeletion::IsRoutine));
    } else {
      candidates.insert(candidates.end(), inside.begin(), inside.end());
    }
    return {{}, std::move(candidates)};
  }

  const TrashTree& tree_;
  const UndoCriteria& criteria_;
  const v1::TrashItem* const restored_top_;
  std::map<uint64_t, const v1::TrashItem*> restored_;  // Directories, by inode.
  std::vector<TrashDeletion> deletions_;
  std::map<std::string_view, uint64_t> newest_entries_;  // By path, without routine deletions.
};

}  // namespace

Result<UndoChoice> ChooseUndo(const TrashTree& tree, const UndoCriteria& criteria) {
  return UndoChooser(tree, criteria).Choose();
}

}  // namespace cairn
