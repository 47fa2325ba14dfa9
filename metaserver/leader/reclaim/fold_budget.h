// Bounds the space that folds have allocated in lower layers and not yet freed in upper ones
// (decision 0058). It is soft state of the leader.
#pragma once

#include <map>
#include <vector>

#include "cairn/v1/common.pb.h"
#include "common/ids.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Thread-compatible.
class FoldBudget {
 public:
  // Returns false if a member of the group would exceed kMaxFoldBytes. A disk without charges takes
  // any chunk, and a repeated charge counts once.
  bool TryCharge(ChunkId upper, const v1::PlacementGroup& group, uint64_t size_bytes);
  // Drops the charges of the layer's chunks [first, end).
  void Release(InodeId upper, uint64_t first, uint64_t end);
  // Drops the charges of all chunks that the rows show as removed.
  void ReleaseRemoved(const ReadView& view);

 private:
  struct Charge {
    std::vector<ServerId> disks;
    uint64_t size_bytes = 0;
  };

  std::map<ChunkId, Charge> charges_;
  std::map<ServerId, uint64_t> bytes_by_disk_;
};

}  // namespace cairn
