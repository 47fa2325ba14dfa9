// What must be cut from the files of a LevelDB before it opens, so that it holds a prefix of what
// was written, and whether that prefix lacks anything that no crash can have taken (rule M2).
// docs/formats/leveldb.md lists the signs of damage.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/file.h"
#include "common/status.h"

namespace cairn {

struct LevelDbRecoveryPlan {
  struct Cut {
    std::string path;
    uint64_t kept_bytes = 0;
    bool is_padding = false;  // Only zeros go.
  };

  bool exists = false;  // The directory holds a database.
  Status damage;        // kCorruption: the prefix lacks records for another reason than a crash.
  std::vector<Cut> cuts;
  std::vector<std::string> dropped_logs;
};

// Reads the manifest and the logs, and changes nothing. `unclean_boot`: what was not synced may be
// gone. kCorruption: CURRENT or the manifest is damaged, so that no prefix is known.
Result<LevelDbRecoveryPlan> PlanLevelDbRecovery(FileSystem& files, const std::string& directory,
                                                bool unclean_boot);

// All changes are on disk on return. If it is interrupted, the next plan leads to the same prefix.
Status RecoverLevelDb(FileSystem& files, const std::string& directory,
                      const LevelDbRecoveryPlan& plan);

}  // namespace cairn
