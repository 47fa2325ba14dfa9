// Recognizes the files of common databases by their names and sizes. A database
// applies whatever journal it finds, so a restore must keep the two together.
#pragma once

#include <cstdint>
#include <string_view>

namespace cairn {

inline constexpr std::string_view kJournalSuffixes[] = {"-journal", "-wal", "-shm", ".wal"};
// A program that has the database open applies these if they appear beside it.
inline constexpr std::string_view kHotJournalSuffixes[] = {"-journal", ".wal"};

// Returns the path of the database if `path` is named like its journal, and otherwise "".
constexpr std::string_view DatabaseOfJournal(std::string_view path) {
  for (const std::string_view suffix : kJournalSuffixes) {
    if (path.ends_with(suffix)) return path.substr(0, path.size() - suffix.size());
  }
  return "";
}

constexpr bool HasWholePages(auto size_bytes) {
  constexpr int kMinPageBytes = 512;
  return size_bytes % kMinPageBytes == 0;
}

// SQLite locks these bytes, whatever the file's name and size.
constexpr bool IsSqliteLock(uint64_t first, uint64_t last) {
  constexpr uint64_t kPendingByte = 0x40000000;
  constexpr uint64_t kLockBytes = 512;
  return first >= kPendingByte && last < kPendingByte + kLockBytes;
}

constexpr bool IsNamedLikeSqlite(std::string_view name) {
  return name.ends_with(".db") || name.ends_with(".sqlite") || name.ends_with(".sqlite3");
}

// DuckDB locks its whole file while it runs, and LevelDB and RocksDB their file LOCK. MySQL and
// MariaDB lock one of the other two.
constexpr bool IsLockedByRunningDatabase(std::string_view name, uint64_t size_bytes) {
  constexpr uint64_t kDuckHeaderBytes = 12288;
  constexpr uint64_t kMinDuckBlockBytes = 16384;
  return name == "LOCK" || name == "ibdata1" || name == "aria_log_control" ||
         size_bytes % kMinDuckBlockBytes == kDuckHeaderBytes;
}

// Recognizes the tables and logs of PostgreSQL and InnoDB, also outside their data directories.
constexpr bool IsServerFile(std::string_view grandparent, std::string_view parent,
                            std::string_view name) {
  constexpr size_t kWalNameBytes = 24;
  const auto consists_of = [](std::string_view text, std::string_view characters) {
    return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
  };
  if (name.ends_with(".ibd") || name == "ibdata1" || name == "ib_logfile0") return true;
  if (name.size() == kWalNameBytes && name.starts_with("0000"))
    return consists_of(name, "0123456789ABCDEF");
  const std::string_view relation = name.substr(0, name.find_first_of("._"));
  if (relation.size() < 3 || !consists_of(relation, "0123456789")) return false;
  return parent == "global" || (consists_of(parent, "0123456789") &&
                                (grandparent == "base" || grandparent.starts_with("PG_")));
}

// PostgreSQL takes no locks. Its data directory has the second file while a server runs.
inline constexpr std::string_view kPostgresVersionFile = "PG_VERSION";
inline constexpr std::string_view kPostgresPidFile = "postmaster.pid";

}  // namespace cairn
