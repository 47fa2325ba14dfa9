// Everything that was written to a chunk index, batch by batch, so that what a power cut left can
// be proven to be a prefix of it (rule M2). Each batch carries its number, and now and then
// ballast, so that logs and tables change every few batches.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chunkserver/store/index_database.h"
#include "tests/common/queued_env.h"
#include "tests/common/shortage_episode.h"
#include "tests/crash/crash_disk.h"
#include "tests/support/batch_changes.h"

namespace cairn::crash {

// Confined to one thread.
class IndexHistory {
 public:
  using Rows = std::map<std::string, std::string>;

  // `ballast_bytes` go with each batch.
  IndexHistory(CrashDisk& disk, CrashBug bug, size_t ballast_bytes)
      : disk_(disk), bug_(bug), ballast_bytes_(ballast_bytes) {}

  // The index of a store, its batches recorded. `env` must outlive it. When the index opens and is
  // not a prefix as it must be, that is the error, and violation() says so.
  Result<std::unique_ptr<IndexDatabase>> Open(const std::string& directory,
                                              DurableLevelDbOptions options, QueuedEnv& env);

  // Number of the newest batch that was begun.
  uint64_t written() const { return first_ + batches_.size(); }
  // A batch up to which everything was promised to be on disk.
  void Promise(uint64_t batch) { promised_ = std::max(promised_, batch); }
  // From now on unsynced batches may be missing.
  void PowerWasCut() { power_was_cut_ = true; }

  // From now on the index has no cache, so that each of its reads can fail.
  void MakeShort(shortage::Episode& episode) { episode_ = &episode; }

  const std::optional<std::string>& violation() const { return violation_; }

 private:
  class Recorder;

  Status Check(leveldb::DB& db);
  // `rows` must be what the batches up to `number` make.
  Status Compare(uint64_t number, const Rows& rows);
  Status Broken(std::string what);
  void Begin(leveldb::WriteBatch& batch);

  CrashDisk& disk_;
  const CrashBug bug_;
  const size_t ballast_bytes_;
  Rows base_;           // after batch `first_`
  uint64_t first_ = 0;
  std::vector<BatchChanges> batches_;
  uint64_t promised_ = 0;
  uint64_t succeeded_ = 0;  // the newest batch that was written without an error
  shortage::Episode* episode_ = nullptr;
  bool power_was_cut_ = false;
  std::optional<std::string> violation_;
};

}  // namespace cairn::crash
