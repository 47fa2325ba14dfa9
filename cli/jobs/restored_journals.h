// Keeps a database file and its journals together in a restore. A database applies whatever journal
// it finds, so one of another time corrupts it, and a missing one loses transactions.
#pragma once

#include <string>
#include <vector>

#include "common/status.h"

namespace cairn {

// Returns the suffixes of the journals that must be restored with the file `source` of a snapshot.
// kExists: a journal lies beside `target`, or `target` is the journal of an existing database.
Result<std::vector<std::string>> FindJournalsToRestore(const std::string& source,
                                                       const std::string& target);

// Returns the suffixes of the journals beside `path` that are not empty, if it may be a database.
std::vector<std::string> FindJournals(const std::string& path);

}  // namespace cairn
