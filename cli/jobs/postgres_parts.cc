#include "cli/jobs/postgres_parts.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <vector>

#include "common/printable.h"
#include "common/proc_file.h"

namespace cairn {
namespace {

using FilePath = std::filesystem::path;

std::vector<FilePath> ListFirstEntries(const FilePath& directory, size_t most = SIZE_MAX) {
  std::vector<FilePath> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end;
       !error && entry != end && entries.size() < most; entry.increment(error)) {
    entries.push_back(entry->path());
  }
  return entries;
}

// A server works in its data directory.
std::set<FilePath> FindPartsOfRunningServers() {
  std::set<FilePath> directories;
  std::error_code error;
  for (const FilePath& process : ListFirstEntries("/proc")) {
    if (ReadProcFile((process / "comm").string()) != "postgres\n") continue;
    FilePath data = std::filesystem::read_symlink(process / "cwd", error);
    if (!error) directories.insert(std::move(data));
  }
  std::set<FilePath> parts;
  for (const FilePath& data : directories) {
    std::vector<FilePath> links = ListFirstEntries(data / "pg_tblspc");
    links.push_back(data / "pg_wal");
    for (const FilePath& link : links) {
      const FilePath part = std::filesystem::read_symlink(link, error);
      if (!error) parts.insert(std::filesystem::weakly_canonical(link.parent_path() / part, error));
    }
  }
  return parts;
}

bool LooksLikePostgresPart(const FilePath& directory) {
  constexpr size_t kEntriesOfTablespace = 8;
  std::error_code error;
  return std::filesystem::exists(directory / "archive_status", error) ||
         std::ranges::any_of(ListFirstEntries(directory, kEntriesOfTablespace),
                             [](const FilePath& entry) {
                               const std::string name = entry.filename().string();
                               return name.starts_with("PG_") && std::ranges::count(name, '_') == 2;
                             });
}

}  // namespace

Status CheckNoPostgresUses(const std::string& source, const std::string& target,
                           const Console& console) {
  const std::string restored = (FilePath(target) / "").string();
  for (const FilePath& part : FindPartsOfRunningServers()) {
    const std::string used = (part / "").string();
    if (part.empty() || (!used.starts_with(restored) && !restored.starts_with(used))) continue;
    return Status::Error(ErrorCode::kTextBusy,
                         "a running PostgreSQL server uses {}, and would corrupt the restored "
                         "files: stop it, or use --to PATH",
                         Printable(part.string()));
  }
  if (LooksLikePostgresPart(source)) {
    console.err << "cairn: warning: this is a part of a PostgreSQL database. Its server must be "
                   "stopped, and its other directories restored from the same snapshot\n";
  }
  return OkStatus();
}

}  // namespace cairn
