#include "common/durable_leveldb.h"

#include <leveldb/cache.h>
#include <leveldb/filter_policy.h>
#include <leveldb/write_batch.h>
#include <sys/resource.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/synchronization/mutex.h"
#include "common/file.h"
#include "common/host_memory.h"
#include "common/leveldb_recovery.h"
#include "common/logging.h"

namespace cairn {

namespace {

constexpr uint64_t kUsualOpenTables = 1000;  // LevelDB's default
constexpr uint64_t kMostOpenTables = 50'000;  // LevelDB takes no more.
// An open table keeps its index and its filter in memory, which are up to this part of its bytes.
constexpr uint64_t kTableBytesPerByteOfMemory = 25;
// One compaction can write 25 tables before it removes any, and the logs need room too.
constexpr uint64_t kTablesInReserve = 64;

// Each table in use keeps a descriptor. All databases of a process together must leave most of them
// to others: without one nothing can be read, and that would look like a broken disk.
uint64_t DescriptorsOfDatabase(size_t databases) {
  struct rlimit limit {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return kUsualOpenTables;
  return limit.rlim_cur / std::max<size_t>(16, 4 * databases);
}

Status RemoveAll(FileSystem& files, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  for (const std::string& name : names) RETURN_IF_ERROR(files.Remove(directory + "/" + name));
  return files.Remove(directory);
}

// Leaves a directory in which LevelDB finds a prefix of what was written. Returns whether it
// holds a database.
Result<bool> PrepareDirectory(FileSystem& files, const std::string& directory,
                              const DurableLevelDbOptions& options) {
  ASSIGN_OR_RETURN(const LevelDbRecoveryPlan plan,
                   PlanLevelDbRecovery(files, directory, options.unclean_boot));
  Status damage = plan.damage;
  if (options.must_exist && !plan.exists) {
    damage = Status::Error(ErrorCode::kCorruption, "the database {} is missing", directory);
  }
  if (!damage.ok()) RETURN_IF_ERROR(options.damaged ? options.damaged(damage) : damage);
  RETURN_IF_ERROR(files.MakeDirectory(directory));
  RETURN_IF_ERROR(RecoverLevelDb(files, directory, plan));
  return plan.exists;
}

struct OpenDatabases {
  absl::Mutex mu;
  std::vector<leveldb::DB*> all ABSL_GUARDED_BY(mu);
};

OpenDatabases& GetOpenDatabases() {
  static auto* const databases = new OpenDatabases;
  return *databases;
}

}  // namespace

uint64_t DatabaseMemoryBytes() {
  OpenDatabases& open = GetOpenDatabases();
  const absl::MutexLock lock(&open.mu);
  uint64_t total = 0;
  for (leveldb::DB* db : open.all) {
    std::string text;
    uint64_t bytes = 0;
    if (db->GetProperty("leveldb.approximate-memory-usage", &text) &&
        absl::SimpleAtoi(text, &bytes)) {
      total += bytes;
    }
  }
  return total;
}

LevelDbShare ShareOfHost(size_t databases, uint64_t reserve_bytes) {
  const size_t count = std::max<size_t>(databases, 1);
  return {HostMemoryBytes() / 16 / count, DescriptorsOfDatabase(count), reserve_bytes};
}

void FitToShare(const LevelDbShare& share, DurableLevelDbOptions& options) {
  const uint64_t for_blocks = share.memory_bytes / 4;
  options.block_cache_bytes = std::max<size_t>(options.block_cache_bytes, for_blocks);
  options.table_bytes =
      std::max<size_t>(options.table_bytes, share.reserve_bytes / kTablesInReserve);
  const uint64_t tables = std::clamp<uint64_t>(
      (share.memory_bytes - for_blocks) * kTableBytesPerByteOfMemory / options.table_bytes,
      kUsualOpenTables, kMostOpenTables);
  options.open_tables = static_cast<int>(std::clamp<uint64_t>(share.descriptors, 1, tables));
}

Result<std::unique_ptr<DurableLevelDb>> DurableLevelDb::Open(
    const std::string& directory, const DurableLevelDbOptions& options) {
  std::unique_ptr<DurableLevelDb> result(new DurableLevelDb(directory, options));
  ASSIGN_OR_RETURN(const bool exists, PrepareDirectory(result->files_, directory, options));

  leveldb::Options settings;
  settings.create_if_missing = true;
  settings.paranoid_checks = true;  // after the cut nothing bad is to be expected
  settings.write_buffer_size = options.write_buffer_bytes;
  settings.max_file_size = options.table_bytes;
  settings.max_open_files =
      options.open_tables != 0
          ? options.open_tables
          : static_cast<int>(std::min(kUsualOpenTables, DescriptorsOfDatabase(1)));
  settings.env = result->env_.get();
  settings.block_cache = result->cache_.get();
  settings.filter_policy = result->filter_.get();
  leveldb::DB* db = nullptr;
  const Status opened =
      FromLevelDb(leveldb::DB::Open(settings, directory, &db), "open " + directory);
  // LevelDB has asked whether CURRENT exists, which is answered with yes if memory is short.
  if (!exists && opened.code() == ErrorCode::kNotFound) {
    return Fail(Status(ErrorCode::kUnavailable, opened.message()));
  }
  RETURN_IF_ERROR(opened);
  result->db_.reset(db);
  OpenDatabases& open = GetOpenDatabases();
  const absl::MutexLock lock(&open.mu);
  open.all.push_back(db);
  return result;
}

DurableLevelDb::DurableLevelDb(std::string directory, const DurableLevelDbOptions& options)
    : own_files_(options.env != nullptr ? nullptr : std::make_unique<FileEnv>(PosixFiles())),
      file_env_(options.env != nullptr ? *options.env : *own_files_),
      files_(file_env_.files()),
      directory_(std::move(directory)),
      env_(std::make_unique<DurableEnv>(&file_env_, files_)),
      cache_(leveldb::NewLRUCache(options.block_cache_bytes)),
      filter_(leveldb::NewBloomFilterPolicy(10)) {}

DurableLevelDb::~DurableLevelDb() {
  if (db_ == nullptr) return;  // Open failed
  {
    OpenDatabases& open = GetOpenDatabases();
    const absl::MutexLock lock(&open.mu);
    std::erase(open.all, db_.get());
  }
  if (remove_when_closed_) {
    db_.reset();
    Status status = RemoveAll(files_, directory_);
    if (!status.ok())
      LOG_WARN("could not remove database directory path={} error={}", directory_, status);
    return;
  }
  leveldb::Status synced = env_->SyncLog();
  if (!synced.ok())
    LOG_ERROR("could not sync the write-ahead log on close error={}", synced.ToString());
  const Status marked = StoreSyncedMark();
  if (!marked.ok()) LOG_ERROR("could not store the sync marker on close error={}", marked);
  db_.reset();
}

Status DurableLevelDb::Write(leveldb::WriteBatch* batch, bool sync) {
  // The log shows which of its records were synced: they are empty, or they first delete the empty
  // key. Only the second sign survives when LevelDB appends the batches of other threads.
  leveldb::WriteBatch marked;
  if (!sync && batch->ApproximateSize() == marked.ApproximateSize()) return OkStatus();
  if (sync && env_->synced_mark().is_open()) {
    marked.Delete({});
    marked.Append(*batch);
    batch = &marked;
  }
  leveldb::WriteOptions options;
  options.sync = sync;
  return FromLevelDb(db_->Write(options, batch), "write");
}

Status DurableLevelDb::EnableSyncedMarks() {
  return env_->synced_mark().Open(files_, directory_);
}

Status FromLevelDb(const leveldb::Status& status, std::string_view what) {
  if (status.ok()) return OkStatus();
  std::string text = status.ToString();
  ErrorCode code = ErrorCode::kIoError;
  if (status.IsNotFound()) code = ErrorCode::kNotFound;
  if (status.IsCorruption()) code = ErrorCode::kCorruption;
  if (status.IsInvalidArgument()) code = ErrorCode::kInvalidArgument;
  if (status.IsNotSupportedError()) code = ErrorCode::kNotSupported;
  // LevelDB keeps the text of the errno and forgets its number.
  if (text.find("No space left on device") != std::string::npos) code = ErrorCode::kNoSpace;
  // The process is short of descriptors or memory, which says nothing about the disk.
  for (const char* lack : {"Too many open files", "Cannot allocate memory"}) {
    if (text.find(lack) != std::string::npos) code = ErrorCode::kUnavailable;
  }
  return Status::Error(code, "{}: {}", what, text);
}

}  // namespace cairn
