// What a mirror's target records about itself in .cairn-mirror/state (docs/formats/copy_state.md).
// Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "common/status.h"

namespace cairn::mirroring {

// Identifies a directory on any mount.
struct DirectoryId {
  std::string cluster;
  uint64_t inode = 0;

  bool operator==(const DirectoryId&) const = default;
};

// Snapshots are known by their ids, and 0 stands for none. Times are seconds since 1970.
struct TargetState {
  DirectoryId source;
  std::string mirror;
  uint64_t marker = 0;            // Inode of an empty file on a Cairn target. A restore changes it.
  std::set<std::string> without;  // What the last pass has given up.
  std::string keep = "24h,7d,4w";  // The last retention that was given.

  // The source's snapshot that the last finished pass has copied, perhaps with problems.
  uint64_t base = 0;
  // Inodes of the source that it could not copy.
  std::set<uint64_t> distrusted;
  bool distrusts_all = false;

  // The source's snapshot that is being copied.
  uint64_t pass = 0;
  int64_t pass_began_nanoseconds = 0;  // By the target's clock.
  bool is_detached = false;            // The old names of the pass are gone.

  // The last snapshot of the source that has arrived whole, and a Cairn target's own one of it.
  uint64_t published = 0;
  uint64_t published_copy = 0;
  int64_t published_time = 0;  // 0 until a pass of this mirror is complete.
  // Somebody else has changed the target during a pass, or has restored it.
  bool was_changed = false;
  bool source_was_empty = false;  // A pass was refused for that, and none has run since.

  int64_t promoted_time = 0;
  int64_t verified_time = 0;
  uint32_t verified_parts = 0;  // Number of daily verifications so far.

  // Returns whether the target's files equal the published snapshot.
  bool is_clean() const { return pass == 0 && published != 0 && base == published && !was_changed; }
};

std::string FormatTargetState(const TargetState& state);
Result<TargetState> ParseTargetState(std::string_view text);

}  // namespace cairn::mirroring
