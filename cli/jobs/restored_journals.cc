#include "cli/jobs/restored_journals.h"

#include <sys/stat.h>

#include <optional>

#include "cli/files/resolved_path.h"
#include "common/database_files.h"
#include "common/printable.h"

namespace cairn {
namespace {

std::optional<struct stat> StatRegularFile(const std::string& path) {
  struct stat found{};
  if (LstatReachable(path, &found) != 0 || !S_ISREG(found.st_mode)) return std::nullopt;
  return found;
}

bool HasSizeOfDatabase(const std::string& path) {
  const std::optional<struct stat> file = StatRegularFile(path);
  return file && HasWholePages(file->st_size);
}

}  // namespace

Result<std::vector<std::string>> FindJournalsToRestore(const std::string& source,
                                                       const std::string& target) {
  if (!StatRegularFile(source)) return std::vector<std::string>();
  for (const std::string_view suffix : kJournalSuffixes) {
    if (suffix == "-shm") continue;  // SQLite rebuilds this index.
    if (target.ends_with(suffix) &&
        HasSizeOfDatabase(target.substr(0, target.size() - suffix.size()))) {
      return Fail(ErrorCode::kExists,
                  "{} is a journal, and would corrupt the current database: restore the database "
                  "instead, which also restores its journal",
                  Printable(target));
    }
    if (!HasSizeOfDatabase(source)) continue;
    const std::string path = target + std::string(suffix);
    const auto now = StatRegularFile(path);
    // An empty WAL belongs to a running program, but an empty rollback journal may be left over.
    if (now && (now->st_size > 0 || suffix != "-journal")) {
      return Fail(ErrorCode::kExists,
                  "{} is a journal of the current database, and would corrupt the restored one: "
                  "stop the application and move both files elsewhere, or use --to PATH",
                  Printable(path));
    }
  }
  return FindJournals(source);
}

std::vector<std::string> FindJournals(const std::string& path) {
  std::vector<std::string> suffixes;
  if (!HasSizeOfDatabase(path)) return suffixes;
  for (const std::string_view suffix : kJournalSuffixes) {
    const auto journal = StatRegularFile(path + std::string(suffix));
    if (suffix != "-shm" && journal && journal->st_size > 0) suffixes.emplace_back(suffix);
  }
  return suffixes;
}

}  // namespace cairn
