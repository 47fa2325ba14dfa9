// Which inodes fsck has yet to check, as ranges whose pages are asked for side by side.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/status.h"

namespace cairn {

struct InodeRange {
  uint64_t after = 0;
  uint64_t last = 0;  // 0 means no bound.
  bool operator==(const InodeRange&) const = default;
};

// It begins with one range, and splits none unless the leader has told how many ids are in use. An
// older leader does not. Thread-compatible.
class FsckRanges {
 public:
  static constexpr size_t kAtOnce = 4;

  // Returns the ranges that are left. If one has ended, the widest is split in its place.
  std::vector<InodeRange> Next();
  // REQUIRES: `range` is one of those that Next() has returned last.
  Status Advance(const InodeRange& range, const v1::CheckChunksResponse& page);

  bool is_done() const { return open_.empty(); }
  // All inodes up to this one are checked.
  uint64_t checked_inode() const { return is_done() ? last_checked_ : open_.front().after; }

 private:
  uint64_t WidthOf(const InodeRange& range) const;

  std::vector<InodeRange> open_ = {InodeRange()};  // in the order of the ids
  uint64_t reserved_inodes_ = 0;
  uint64_t last_checked_ = 0;
};

}  // namespace cairn
