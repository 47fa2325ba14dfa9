// LevelDB opened so that what it holds after a power cut is a prefix of what was written (rule M2).
// Plain LevelDB starts a new write-ahead log without syncing the old one and, after a power cut,
// skips bad blocks and goes on: a hole in the middle. Here a log is synced before its successor
// exists, and before LevelDB reads the logs they are cut at the first bad, zero or incomplete
// record. If no crash explains that record, the owner hears of it first (leveldb_recovery.h).
#pragma once

#include <leveldb/db.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "common/durable_env.h"
#include "common/file_env.h"
#include "common/status.h"

namespace cairn {

struct DurableLevelDbOptions {
  size_t write_buffer_bytes = 16u << 20;
  size_t block_cache_bytes = 64u << 20;
  size_t table_bytes = 2u << 20;
  int open_tables = 0;  // 0 means 1,000, or fewer if descriptors are few.
  // True when the machine has booted since the directory was last closed cleanly.
  bool unclean_boot = false;
  bool must_exist = false;  // An absent database is damage, and not a new one.
  // Hears that records are lost for another reason than a crash, before anything is changed. If it
  // returns OK, the database opens with the records before them. Empty: Open fails with the cause.
  std::function<Status(const Status& cause)> damaged = nullptr;
  // Where its files lie, to outlive the database. Null: among those of the operating system.
  FileEnv* env = nullptr;
};

// What one database may take of its host.
struct LevelDbShare {
  uint64_t memory_bytes = 0;
  uint64_t descriptors = 0;
  uint64_t reserve_bytes = 0;  // So much of its disk stays free, so a compaction must fit into it.
};
// Returns the share of one of so many databases of this process.
LevelDbShare ShareOfHost(size_t databases, uint64_t reserve_bytes);
// Raises the sizes of caches and tables to what the share allows. Caches fill as they are used.
void FitToShare(const LevelDbShare& share, DurableLevelDbOptions& options);

// Owns the database together with its environment and caches. Thread-safe as leveldb::DB is.
class DurableLevelDb {
 public:
  static Result<std::unique_ptr<DurableLevelDb>> Open(const std::string& directory,
                                                      const DurableLevelDbOptions& options);
  ~DurableLevelDb();

  leveldb::DB& db() { return *db_; }
  // Applied together. On return in the page cache; durable as well when `sync`, with everything
  // written before. REQUIRES: no key is empty.
  Status Write(leveldb::WriteBatch* batch, bool sync);
  void PadLogs() { file_env_.PadLogs(); }
  // From now on the database records how far its log was synced, so that the next Open recognises
  // more damage. To be called after each Open. It needs kFaultRecordsClusterVersion.
  Status EnableSyncedMarks();
  // Brings that record up to date without a flush. The owner calls it every few seconds.
  Status StoreSyncedMark() { return env_->synced_mark().Store(); }
  // The destructor removes its files.
  void RemoveWhenClosed() { remove_when_closed_ = true; }

 private:
  DurableLevelDb(std::string directory, const DurableLevelDbOptions& options);
  const std::unique_ptr<FileEnv> own_files_;  // null: they are somebody else's
  FileEnv& file_env_;
  FileSystem& files_;
  const std::string directory_;
  std::atomic<bool> remove_when_closed_{false};
  std::unique_ptr<DurableEnv> env_;
  std::unique_ptr<leveldb::Cache> cache_;
  std::unique_ptr<const leveldb::FilterPolicy> filter_;
  std::unique_ptr<leveldb::DB> db_;
};

// Returns what the block caches and write buffers of all databases of this process hold.
uint64_t DatabaseMemoryBytes();

Status FromLevelDb(const leveldb::Status& status, std::string_view what);

}  // namespace cairn
