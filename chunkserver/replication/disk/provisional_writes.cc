#include "chunkserver/replication/disk/provisional_writes.h"

#include "chunkserver/store/content_mark.h"

namespace cairn {

ChunkWrite ProvisionalWrites::Mark(ChunkWrite write, ServerId self) {
  ChunkInfo row;
  SetContentMark(row, fmt::format("{}.{} on {}", write.version.epoch, write.version.counter, self));
  absl::MutexLock lock(&mu_);
  requests_[write.group][write.id] = {row.last_sequence, write.session, write.sequence};
  write.session = row.last_session;
  write.sequence = row.last_sequence;
  return write;
}

void ProvisionalWrites::Forget(PgId group) {
  absl::MutexLock lock(&mu_);
  requests_.erase(group);
}

Status ProvisionalWrites::Confirm(PgId group) {
  absl::ReleasableMutexLock lock(&mu_);
  const auto requests = requests_.extract(group);
  lock.Release();
  if (requests.empty()) return OkStatus();
  for (const auto& [id, request] : requests.mapped()) {
    const HeldChunk held(gates_.Get(id), Deadline::After(kCompareHoldWait));
    if (!held.ok()) continue;
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> row, store_.Info(id));
    // Unsealing costs an fsync for each chunk, and clients wait meanwhile.
    if (!row || row->sealed || row->last_sequence != request.mark) continue;
    BlockInstall install;
    install.info = *row;
    install.info.last_session = request.session;
    install.info.last_sequence = request.sequence;
    install.group = group;
    install.chunk_size = row->chunk_size;
    install.ordered = true;
    RETURN_IF_ERROR(store_.InstallBlocks(install));
  }
  return OkStatus();
}

}  // namespace cairn
