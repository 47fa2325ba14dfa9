// The sums over the sealed chunks of each group. They change in the batch that seals, unseals or
// removes a chunk, so a start reads them instead of every chunk's row (decision 0042).
//
// A group has several rows, its slots, and only their total means something. A batch takes a slot
// that no other batch under way has, so batches need not wait for each other.
#pragma once

#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/store/chunk_index.h"

namespace cairn {

// Until the index has sum rows, they are kept only in memory. Thread-safe.
class SealedSums {
 public:
  explicit SealedSums(ChunkIndex& index) : index_(index) {}

  // A start has found this.
  void Load(SumSlot slot, const SumRow& sums);
  std::map<PgId, SumRow> Totals() const;

  // Writes `batch`, and with it the change of the group's sums. After a failure the store must end.
  Status Write(IndexBatch& batch, PgId group, const SumRow& change, bool sync);
  // Gives the index its sum rows. It does nothing while a Write() is under way.
  Status TryToStore();

 private:
  struct Slot {
    SumRow sums;
    bool is_taken = false;
  };

  ChunkIndex& index_;
  mutable absl::Mutex mu_;
  std::map<PgId, std::map<uint32_t, Slot>> groups_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
