// Gives the modelled index the calls that LevelDB makes on its write-ahead log, so that they can
// fail. The log's bytes mean nothing.
#pragma once

#include <array>
#include <memory>
#include <utility>

#include "chunkserver/store/index_database.h"
#include "common/file.h"

namespace cairn::simulation::chunks {

// As with LevelDB, every write fails once one has. Confined to the run.
class LoggedRows final : public IndexDatabase {
 public:
  LoggedRows(std::unique_ptr<IndexDatabase> rows, std::unique_ptr<File> log)
      : rows_(std::move(rows)), log_(std::move(log)) {}

  leveldb::DB& db() override { return rows_->db(); }
  Status Write(leveldb::WriteBatch* batch, bool sync) override {
    if (failure_.ok()) failure_ = WriteThroughLog(batch, sync);
    return failure_;
  }

 private:
  Status WriteThroughLog(leveldb::WriteBatch* batch, bool sync) {
    RETURN_IF_ERROR(log_->Write(0, std::array<std::byte, 1>{}));
    RETURN_IF_ERROR(rows_->Write(batch, /*sync=*/false));
    if (!sync) return OkStatus();
    RETURN_IF_ERROR(log_->Sync());
    leveldb::WriteBatch nothing;
    return rows_->Write(&nothing, /*sync=*/true);
  }

  const std::unique_ptr<IndexDatabase> rows_;
  const std::unique_ptr<File> log_;
  Status failure_;
};

}  // namespace cairn::simulation::chunks
