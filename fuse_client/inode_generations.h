// Separates the mappings of dead descriptors from later users of their files (decision 0029).
//
// All mappings of one kernel inode share its pages, and the kernel writes those back through any of
// their descriptors. A lookup that returns another generation makes it fail all use of that inode
// and create a new one.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "common/ids.h"
#include "rpc/record_store.h"

namespace cairn::fuse {

// Thread-safe. Under its lock it takes only that of RecordStore.
class InodeGenerations {
 public:
  using Saved = google::protobuf::RepeatedPtrField<v1::SavedGeneration>;

  // `records` may be null.
  explicit InodeGenerations(RecordStore* records) : records_(records) {}

  // Returns what each reply with the inode must say.
  uint64_t Of(InodeId inode) const;
  // Returns whether any of these dead handles of the file has not been checked yet.
  bool NeedsCheck(InodeId inode, const std::vector<uint64_t>& handles) const;
  // Notes whether the file was mapped, unless another thread has checked those handles meanwhile.
  // Returns true if it has begun a new generation.
  bool OnChecked(InodeId inode, const std::vector<uint64_t>& handles, bool is_mapped);

  void Save(Saved& saved) const;
  // The numbers of closed handles may be given out again, so those are forgotten.
  void Restore(const Saved& saved, absl::FunctionRef<bool(uint64_t handle)> is_open);

 private:
  bool HasUnchecked(InodeId inode, const std::vector<uint64_t>& handles) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void Put(const v1::SavedGeneration& file) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  RecordStore* const records_;
  std::atomic<bool> has_files_{false};
  mutable absl::Mutex mu_;
  std::map<InodeId, v1::SavedGeneration> files_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
