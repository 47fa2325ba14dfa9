#include <leveldb/iterator.h>
#include <leveldb/write_batch.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/disk_room.h"
#include "common/durable_leveldb.h"
#include "common/logging.h"
#include "metaserver/store/found_damage.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

namespace {

leveldb::Slice ToSlice(std::string_view bytes) {
  return {bytes.data(), bytes.size()};
}
std::string_view FromSlice(const leveldb::Slice& slice) {
  return {slice.data(), slice.size()};
}

class LevelDbView final : public ReadView {
 public:
  LevelDbView(std::shared_ptr<DurableLevelDb> database, FoundDamage* found)
      : database_(std::move(database)), found_(found), snapshot_(database_->db().GetSnapshot()) {
    options_.snapshot = snapshot_;
    options_.verify_checksums = true;
  }
  ~LevelDbView() override { database_->db().ReleaseSnapshot(snapshot_); }
  LevelDbView(const LevelDbView&) = delete;
  LevelDbView& operator=(const LevelDbView&) = delete;

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    std::string value;
    leveldb::Status status = database_->db().Get(options_, ToSlice(key), &value);
    if (status.IsNotFound()) return std::optional<std::string>();
    RETURN_IF_ERROR(Noted(status, "read a metadata row"));
    return std::optional<std::string>(std::move(value));
  }

  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    std::unique_ptr<leveldb::Iterator> row(database_->db().NewIterator(options_));
    for (row->Seek(ToSlice(std::max(prefix, from))); row->Valid(); row->Next()) {
      if (!row->key().starts_with(ToSlice(prefix))) break;
      if (!visit(FromSlice(row->key()), FromSlice(row->value()))) break;
    }
    return Noted(row->status(), "scan metadata rows");
  }

 private:
  // A lack of descriptors or memory (kUnavailable) says nothing about the disk.
  Status Noted(const leveldb::Status& read, std::string_view what) const {
    Status status = FromLevelDb(read, what);
    if (!status.ok() && status.code() != ErrorCode::kUnavailable && found_ != nullptr) {
      found_->unreadable_rows = true;
    }
    return status;
  }

  std::shared_ptr<DurableLevelDb> database_;
  FoundDamage* found_;
  const leveldb::Snapshot* snapshot_;
  leveldb::ReadOptions options_;
};

class LevelDbStore final : public KvStore {
 public:
  LevelDbStore(std::shared_ptr<DurableLevelDb> database, FoundDamage* found)
      : database_(std::move(database)), found_(found) {}

  std::unique_ptr<ReadView> View() override {
    return std::make_unique<LevelDbView>(database_, found_);
  }

  Status Write(const RowChanges& changes, bool sync) override {
    leveldb::WriteBatch batch;
    for (const auto& [key, value] : changes) {
      value ? batch.Put(ToSlice(key), ToSlice(*value)) : batch.Delete(ToSlice(key));
    }
    return database_->Write(&batch, sync);
  }

  void Discard() override { database_->RemoveWhenClosed(); }

 private:
  std::shared_ptr<DurableLevelDb> database_;  // outlives its views
  FoundDamage* found_;
};

// Returns 0 if the size of the disk cannot be read, which leaves the tables small.
uint64_t ReserveBeside(const std::string& directory) {
  std::error_code error;
  const auto space = std::filesystem::space(std::filesystem::path(directory).parent_path(), error);
  return error ? 0 : MetadataReserveOf(space.capacity);
}

// A full buffer has rows of all kinds, so even a small one makes LevelDB rewrite tables all over a
// large state. Two buffers can exist at once, and LevelDB merges the tables of four, for which the
// reserve and the ballast each have room.
size_t WriteBufferBytes(const LevelDbShare& share) {
  return std::min(share.memory_bytes / 16, share.reserve_bytes / 4);
}

}  // namespace

Result<std::unique_ptr<KvStore>> OpenLevelDbStore(const std::string& directory, bool unclean_boot) {
  return OpenWatchedLevelDbStore(directory, unclean_boot, nullptr);
}

Result<std::unique_ptr<KvStore>> OpenWatchedLevelDbStore(const std::string& directory,
                                                         bool unclean_boot, FoundDamage* found,
                                                         FileEnv* files) {
  DurableLevelDbOptions options;
  const LevelDbShare share = ShareOfHost(1, ReserveBeside(directory));
  FitToShare(share, options);
  options.write_buffer_bytes = std::max(options.write_buffer_bytes, WriteBufferBytes(share));
  options.env = files;
  options.unclean_boot = unclean_boot;
  // Any prefix is a state that this server once had. The Raft log brings the rest back, or notices
  // that it does not reach down to it (raft/storage/log_recovery.h).
  options.damaged = [found](const Status& cause) {
    LOG_ERROR("metadata store is corrupt, rolling back to an earlier log entry cause=\"{}\"",
              cause);
    if (found != nullptr) found->lost_records = true;
    return OkStatus();
  };
  ASSIGN_OR_RETURN(std::unique_ptr<DurableLevelDb> database,
                   DurableLevelDb::Open(directory, options));
  return std::unique_ptr<KvStore>(std::make_unique<LevelDbStore>(std::move(database), found));
}

}  // namespace cairn
