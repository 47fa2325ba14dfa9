#include "cli/jobs/restored_journals.h"

#include <sys/stat.h>

#include <optional>

#include "common/printable.h"

namespace cairn {
namespace {

std::optional<struct stat> StatRegularFile(const std::string& path) {
  struct stat found{};
  if (::lstat(path.c_str(), &found) != 0 || !S_ISREG(found.st_mode)) return std::nullopt;
  return found;
}

bool IsSameJournal(const struct stat& a, const struct stat& b) {
  return a.st_size == b.st_size && a.st_mtim.tv_sec == b.st_mtim.tv_sec &&
         a.st_mtim.tv_nsec == b.st_mtim.tv_nsec;
}

}  // namespace

Result<std::vector<std::string>> FindJournalsToRestore(const std::string& source,
                                                       const std::string& target) {
  std::vector<std::string> suffixes;
  if (!StatRegularFile(source)) return suffixes;
  for (const std::string_view suffix : kJournalSuffixes) {
    if (suffix == "-shm") continue;  // SQLite rebuilds this index.
    const std::string path = target + std::string(suffix);
    const auto then = StatRegularFile(source + std::string(suffix));
    const auto now = StatRegularFile(path);
    const bool is_needed = then && then->st_size > 0;
    if (!now) {
      if (is_needed) suffixes.emplace_back(suffix);
      continue;
    }
    // An empty WAL belongs to a running program, but an empty rollback journal may be left over.
    if (then && is_needed ? IsSameJournal(*then, *now) : now->st_size == 0 && suffix == "-journal")
      continue;
    return Fail(
        ErrorCode::kExists,
        "{} is a journal of another time, and would corrupt the restored file: stop the program "
        "and move the database and its journal away, or restore their directory, or use --to PATH",
        Printable(path));
  }
  return suffixes;
}

}  // namespace cairn
