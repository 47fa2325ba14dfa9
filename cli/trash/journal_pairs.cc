#include "cli/trash/journal_pairs.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "cli/trash/deletions.h"

namespace cairn {
namespace {

constexpr uint64_t kMaxPauseOfLoopMs = 2000;

// Returns whether another entry of the same path is the more likely owner of the journal.
bool HasRivalDatabase(const std::vector<v1::TrashItem>& items, const v1::TrashItem& journal,
                      const v1::TrashItem& database) {
  return std::ranges::any_of(items, [&](const v1::TrashItem& other) {
    if (other.path() != database.path() || other.id() == database.id()) return false;
    const bool is_between = (other.id() < journal.id()) != (other.id() < database.id());
    return is_between || other.deletion().id() == journal.deletion().id() ||
           (WentWithDatabase(journal, other) && !WentWithDatabase(journal, database));
  });
}

bool IsOlderThanRemoval(const struct stat& file, const v1::TrashItem& item) {
  // An entry has the time of its commit, which follows a queued removal.
  constexpr int64_t kMarginMs = 2000;
  const int64_t changed_ms = file.st_ctim.tv_sec * 1000 + file.st_ctim.tv_nsec / 1'000'000;
  return changed_ms + kMarginMs < static_cast<int64_t>(item.removed_ms());
}

uint64_t ModifiedMs(const v1::TrashItem& item) {
  const v1::Time& time = item.modify_time();
  return static_cast<uint64_t>(time.seconds()) * 1000 + time.nanoseconds() / 1'000'000;
}

// A database that outlived its journal may have been changed since.
bool MayBelongTogether(const std::vector<v1::TrashItem>& items, const v1::TrashItem& journal,
                       const v1::TrashItem& database) {
  return journal.deletion().id() == database.deletion().id() ||
         (ModifiedMs(database) <= journal.removed_ms() &&
          !HasRivalDatabase(items, journal, database));
}

}  // namespace

bool WentWithDatabase(const v1::TrashItem& journal, const v1::TrashItem& database) {
  if (journal.deletion().id() == 0 || journal.deletion().kind() != v1::Deletion::REMOVED)
    return false;
  if (journal.deletion().id() == database.deletion().id()) return true;
  if (journal.remover() != database.remover() || journal.directory() != database.directory())
    return false;
  // One process of rsync deletes, and another replaces.
  if (journal.deletion().program() == "rsync" && database.deletion().program() == "rsync") {
    return std::max(journal.removed_ms(), database.removed_ms()) <=
           std::min(journal.removed_ms(), database.removed_ms()) + kRelatedDeletionMs;
  }
  // A shell loop removes the journal right after the database.
  return IsRemovedByCommand(journal) && IsRemovedByCommand(database) &&
         journal.id() > database.id() &&
         journal.removed_ms() <= database.removed_ms() + kMaxPauseOfLoopMs;
}

// Between two separate removals, a backup with its old modification time may have replaced the
// database, or a new database may have written the journal.
bool MayJoin(const std::vector<v1::TrashItem>& items, const v1::TrashItem& journal,
             const v1::TrashItem& database) {
  if (!S_ISREG(database.mode()) || journal.deletion().id() == database.deletion().id()) return true;
  const bool has_no_gap = database.removed_ms() <= journal.removed_ms() + kMaxPauseOfLoopMs &&
                          ModifiedMs(journal) <= database.removed_ms();
  return (has_no_gap || WentWithDatabase(journal, database)) &&
         MayBelongTogether(items, journal, database);
}

bool MayNeedJournal(const std::vector<v1::TrashItem>& items, std::string_view journal_path,
                    const v1::TrashItem& journal, const v1::TrashItem& database) {
  if (!MayBeDatabase(database) || !S_ISREG(journal.mode()) || journal.size() == 0 ||
      journal_path.ends_with("-shm") || journal.directory() != database.directory())
    return false;
  // A database has applied the journals that it removes, but it may be a successor of this one.
  const bool was_applied = journal.deletion().kind() == v1::Deletion::TEMPORARY;
  const bool was_left_behind =
      journal.id() > database.id() && journal.has_modify_time() &&
      journal.deletion().id() != database.deletion().id() &&
      std::max(ModifiedMs(journal), ModifiedMs(database)) < database.removed_ms();
  if (was_applied && !was_left_behind) return false;
  const auto modified = [](const v1::TrashItem& item) {
    return std::pair(item.modify_time().seconds(), item.modify_time().nanoseconds());
  };
  // A database copies its write-ahead log into the main file before it removes the log.
  const bool is_unapplied = journal_path.ends_with("wal") && database.has_modify_time() &&
                            modified(journal) > modified(database);
  const bool was_hot = was_left_behind && !journal_path.ends_with("wal");
  return (is_unapplied || was_hot || IsRemovedByCommand(journal)) &&
         MayBelongTogether(items, journal, database);
}

std::string NeededJournalText(const v1::TrashItem& journal) {
  if (journal.is_purged())
    return "this journal, which may have held the last transactions, was purged early because "
           "space was low";
  return fmt::format(
      "this journal was removed separately, and may hold the last transactions. A journal from "
      "another version would corrupt the database, so copy the database before you open it, "
      "restore the journal with --id {} --to PATH, and test it with the copy",
      journal.id());
}

// A partner fits only in the original place, and if it has not changed since the removal.
bool HasForeignPartner(const std::string& target, const v1::TrashItem& item, bool is_in_place) {
  const auto is_foreign = [&](const std::string& path, bool may_fit) {
    struct stat file{};
    if (::stat(path.c_str(), &file) != 0)
      return errno != ENOENT && errno != ENOTDIR && errno != ENAMETOOLONG;
    return !S_ISDIR(file.st_mode) && !(is_in_place && may_fit && IsOlderThanRemoval(file, item));
  };
  const std::string database(DatabaseOfJournal(target));
  if (!database.empty()) {
    struct stat file{};
    if (::stat(database.c_str(), &file) == 0 && !HasWholePages(file.st_size)) return false;
    // A database that removes its own journal commits by that.
    return is_foreign(database, IsRemovedByCommand(item));
  }
  return MayBeDatabase(item) && std::ranges::any_of(kJournalSuffixes, [&](std::string_view suffix) {
           return is_foreign(target + std::string(suffix), /*may_fit=*/true);
         });
}

}  // namespace cairn
