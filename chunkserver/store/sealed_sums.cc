#include "chunkserver/store/sealed_sums.h"

namespace cairn {

void SealedSums::Load(SumSlot slot, const SumRow& sums) {
  absl::MutexLock lock(&mu_);
  groups_[slot.group][slot.number].sums += sums;
}

std::map<PgId, SumRow> SealedSums::Totals() const {
  absl::MutexLock lock(&mu_);
  std::map<PgId, SumRow> totals;
  for (const auto& [group, slots] : groups_) {
    for (const auto& [number, slot] : slots) totals[group] += slot.sums;
  }
  return totals;
}

Status SealedSums::Write(IndexBatch& batch, PgId group, const SumRow& change, bool sync) {
  uint32_t number = 0;
  {
    absl::MutexLock lock(&mu_);
    std::map<uint32_t, Slot>& slots = groups_[group];
    while (slots[number].is_taken) ++number;
    Slot& slot = slots[number];
    slot.is_taken = true;
    slot.sums += change;
    if (index_.has_sums()) batch.PutSums({group, number}, slot.sums);
  }
  Status written = index_.Write(batch, sync);
  absl::MutexLock lock(&mu_);
  groups_[group][number].is_taken = false;
  return written;
}

// The lock keeps other batches out, so the rows are the sums of exactly the batches before them.
Status SealedSums::TryToStore() {
  absl::MutexLock lock(&mu_);
  IndexBatch batch;
  for (const auto& [group, slots] : groups_) {
    for (const auto& [number, slot] : slots) {
      if (slot.is_taken) return OkStatus();
      batch.PutSums({group, number}, slot.sums);
    }
  }
  return index_.EnableSums(batch);
}

}  // namespace cairn
