#include "metaserver/api/backup/backup_source.h"

#include <chrono>
#include <vector>

#include "common/logging.h"
#include "common/printable.h"
#include "metaserver/machine/cluster/restore.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr int kEpochsPerCommand = 1000;
// A block becomes one log entry at a restore, and has to leave room for the largest row.
constexpr size_t kBackupBlockBytes = size_t{512} << 10;

}  // namespace

Status BackupSource::Begin() {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  if (map->restoring) return RestoreNotConfirmed();
  if (map->cluster_id.empty())
    return Status(ErrorCode::kNotFound, "nothing to back up: the cluster is not initialized");
  // The disks may have been written in any epoch of outdated rows. Without epochs in the backup,
  // a restore takes no chunk for unchanged.
  if (!map->newer_disk.empty() || !guard_.CheckCurrent().ok()) return OkStatus();
  std::vector<v1::Command> commands(1);
  for (const auto& [id, group] : map->groups) {
    epochs_[id] = group.epoch() + 1;
    // A group without a primary gets a new epoch anyway before it takes another write.
    if (group.lost() || PrimaryOf(group) == nullptr) continue;
    if (commands.back().update_groups().groups_size() == kEpochsPerCommand) commands.emplace_back();
    v1::PlacementGroup& next = *commands.back().mutable_update_groups()->add_groups();
    next = group;
    BeginEpoch(group, next);
  }
  for (v1::Command& command : commands) {
    if (!command.has_update_groups()) continue;
    // A conflict means that the group has left the old epoch by itself, which is as good.
    RETURN_IF_ERROR(StatusOfOutcome(state_.ProposeAndWait(std::move(command))));
  }
  leases_end_ = clock_.Now() + (epochs_.empty() ? Duration(0) : timing::kMemberRemoved);
  return OkStatus();
}

// The rows may be outdated although no newer disk runs now. This is decided after the wait for the
// leases, in which a new leader has heard the disks.
Status BackupSource::DropUnconfirmedEpochs() {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  size_t dropped = 0;
  for (const auto& [id, group] : map->groups) {
    if (!guard_.IsConfirmed(group, *map)) dropped += epochs_.erase(id);
  }
  if (dropped > 0) {
    LOG_WARN(
        "placement groups not confirmed by any disk, a restore will list their files as changed "
        "groups={}",
        dropped);
  }
  return OkStatus();
}

Status BackupSource::ReadHeader(v1::SnapshotHeader& header) {
  const Term term = state_.ServingTerm();
  std::unique_ptr<ReadView> view = state_.View();
  if (term == Term() || !state_.LeaseHolds(term)) {
    return Status(ErrorCode::kNotLeader, "this metaserver cannot confirm its leadership");
  }
  RETURN_IF_ERROR(DropUnconfirmedEpochs());
  ASSIGN_OR_RETURN(*header.mutable_state(), LoadState(*view));
  header.set_id(id_);
  *header.mutable_time() = state_.Now();
  rows_ = std::make_unique<ViewRows>(std::move(view));
  return OkStatus();
}

Result<v1::SnapshotBlock> ReadBackupBlock(RowSource& rows, const std::map<PgId, uint64_t>& epochs) {
  v1::SnapshotBlock block;
  for (size_t size_bytes = 0; size_bytes < kBackupBlockBytes;) {
    v1::SnapshotBlock::Row row;
    ASSIGN_OR_RETURN(const bool found, rows.Next(*row.mutable_key(), *row.mutable_value()));
    if (!found) break;
    const RowKind* kind = FindRowKind(row.key());
    if (kind == nullptr) {
      return Fail(ErrorCode::kCorruption, "the metadata contains a row of unknown type \"{}\"",
                  Printable(row.key().substr(0, 1)));
    }
    if (!kind->is_in_backup) continue;
    if (row.key().starts_with(schema::kGroupPrefix)) {
      v1::PlacementGroup group;
      RETURN_IF_ERROR(ParseRow(row.key(), row.value(), group));
      const auto epoch = epochs.find(PgId(group.id()));
      group.set_epoch(epoch == epochs.end() ? 0 : epoch->second);
      row.set_value(group.SerializeAsString());
    }
    size_bytes += row.ByteSizeLong();
    *block.add_rows() = std::move(row);
  }
  return block;
}

Result<v1::SaveSnapshotResponse> BackupSource::Next() {
  v1::SaveSnapshotResponse response;
  const auto wait = std::chrono::ceil<std::chrono::milliseconds>(leases_end_ - clock_.Now());
  if (wait.count() > 0) {
    response.set_wait_ms(static_cast<uint32_t>(wait.count()));
    return response;
  }
  v1::SnapshotRecord& record = *response.mutable_record();
  if (rows_ == nullptr) {
    RETURN_IF_ERROR(ReadHeader(*record.mutable_header()));
    return response;
  }
  ASSIGN_OR_RETURN(*record.mutable_block(), ReadBackupBlock(*rows_, epochs_));
  row_count_ += static_cast<uint64_t>(record.block().rows_size());
  if (record.block().rows().empty()) record.set_end(row_count_);
  return response;
}

}  // namespace cairn
