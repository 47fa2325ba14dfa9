#include "chunkserver/replication/disk/own_disk.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "common/await.h"

namespace cairn {

OwnDisk::OwnDisk(ChunkStore& store, GroupTable& table, ChunkChanges& changes, int queue_depth)
    : store_(store),
      table_(table),
      gates_(changes,
             [this](DiskQueue::Task turns) { queue_.Submit(DiskWork::kWrite, std::move(turns)); }),
      space_(store),
      queue_(clock_, queue_depth) {}

void OwnDisk::StopIfFailed(const Status& status) {
  if (status.code() != ErrorCode::kDiskFailed) return;
  // The error may have come from another member. A store that has failed refuses every call.
  if (store_.Space().has_value() || failed_.exchange(true)) return;
  table_.Revoke("its disk is out of service");
}

bool OwnDisk::LacksChunk(ChunkId id) {
  if (store_.PresentBlocks(id).value_or(1) > 0) return false;  // This needs no look at the index.
  const Result<std::optional<ChunkInfo>> info = store_.Info(id);
  return info.has_value() && !info->has_value();
}

bool OwnDisk::AwaitsOtherMember(const GroupRow& row, ChunkId id) {
  return row.active_count() <= 1 && MustHealFirst(row, id);
}

bool OwnDisk::MustHealFirst(const GroupRow& row, ChunkId id) {
  return row.members.size() > 1 && std::ranges::count(store_.Suspects(row.id), id) > 0;
}

Status OwnDisk::SyncAfterWrite(ChunkId id, v1::ReplicateRequest::Sync sync) {
  // A sync of no chunks syncs the index.
  Status status =
      sync == v1::ReplicateRequest::SYNC_CHUNK ? store_.Sync({&id, 1}) : store_.Sync({});
  StopIfFailed(status);
  if (status.ok()) NoteWritten();
  return status;
}

Status OwnDisk::SavePools() {
  std::string pools;
  {
    absl::MutexLock lock(&pools_mu_);
    const auto is_free = [this]()
                             ABSL_SHARED_LOCKS_REQUIRED(pools_mu_) { return !is_saving_pools_; };
    if (!AwaitUntil(pools_mu_, is_free, Deadline::After(kHoldWait))) {
      return {ErrorCode::kBusy, "the pools are being saved"};
    }
    pools = table_.Pools().SerializeAsString();
    if (pools.empty() || pools == saved_pools_) return OkStatus();
    is_saving_pools_ = true;
  }
  Status saved = store_.StorePools(pools);
  absl::MutexLock lock(&pools_mu_);
  is_saving_pools_ = false;
  if (saved.ok()) saved_pools_ = std::move(pools);
  return saved;
}

Status OwnDisk::ForEachChunk(PgId group, ListScope scope,
                             const std::function<Status(const ChunkInfo&)>& visit) {
  constexpr size_t kChunksPerPage = 1000;
  std::optional<ChunkId> after;
  while (true) {
    ASSIGN_OR_RETURN(const std::vector<ChunkInfo> page,
                     scope == ListScope::kAll ? store_.List(group, after, kChunksPerPage)
                                              : store_.ListUnsealed(group, after, kChunksPerPage));
    for (const ChunkInfo& info : page) RETURN_IF_ERROR(visit(info));
    if (page.size() < kChunksPerPage) return OkStatus();
    after = page.back().id;
  }
}

}  // namespace cairn
