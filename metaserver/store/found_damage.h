// What a metaserver has found wrong with its own files since its start, for health to report.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "common/status.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

class FileEnv;

// Thread-safe.
struct FoundDamage {
  // The log or the state was opened without some records. The other one or the leader has them.
  std::atomic<bool> lost_records{false};
  // A read of the state has failed. Nothing mends that but another directory.
  std::atomic<bool> unreadable_rows{false};
};

// Like OpenLevelDbStore. `found` may be null, and otherwise must outlive the store and its views.
// So must `files`, where the store lies; null stands for those of the operating system.
Result<std::unique_ptr<KvStore>> OpenWatchedLevelDbStore(const std::string& directory,
                                                         bool unclean_boot, FoundDamage* found,
                                                         FileEnv* files = nullptr);

}  // namespace cairn
