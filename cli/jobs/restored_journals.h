// Keeps a database file and its journals together in a restore. A database applies whatever journal
// it finds, so one of another time corrupts it, and a missing one loses transactions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace cairn {

inline constexpr int kMinPageBytes = 512;  // The size of a database is a multiple of this.
inline constexpr std::string_view kJournalSuffixes[] = {"-journal", "-wal", "-shm", ".wal"};

// Returns the suffixes of the journals that must be restored with the file `source` of a snapshot.
// kExists: a journal lies beside `target`, or `target` is the journal of an existing database.
Result<std::vector<std::string>> FindJournalsToRestore(const std::string& source,
                                                       const std::string& target);

}  // namespace cairn
