#include "chunkserver/replication/group/backfill_handle.h"

#include "common/await.h"

namespace cairn {

void BackfillHandle::SendEnded(bool ok) const {
  absl::MutexLock lock(group_mu_);
  backfill_->SendEnded(ok);
}

void BackfillHandle::MarkCompared(ChunkId id) const {
  absl::MutexLock lock(group_mu_);
  backfill_->MarkCompared(id);
}

void BackfillHandle::MarkOthersCompared(std::span<const ChunkId> except) const {
  absl::MutexLock lock(group_mu_);
  backfill_->MarkOthersCompared(except);
}

Backfill::Step BackfillHandle::Advance() const {
  absl::MutexLock lock(group_mu_);
  return backfill_->Advance();
}

void BackfillHandle::AddProgress(const BackfillProgress& more) const {
  absl::MutexLock lock(group_mu_);
  backfill_->AddProgress(more);
}

bool BackfillHandle::AwaitSends(Deadline deadline) const {
  absl::MutexLock lock(group_mu_);
  const auto ended = [this] { return backfill_->failed() || backfill_->sends_ended(); };
  return AwaitUntil(*group_mu_, absl::Condition(&ended), deadline) && !backfill_->failed();
}

}  // namespace cairn
