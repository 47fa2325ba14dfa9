// Remembers for which version of each closed file the kernel's pages are valid, so that the next
// open can keep them. This needs neither a lease nor cached attributes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/ids.h"

namespace cairn::client {

// Thread-compatible.
class PageVersions {
 public:
  // There are two tables, whose slots have 17 bytes and may be half empty.
  static constexpr size_t kBytesPerFile = 80;

  // It keeps at least the `capacity` files that were closed last.
  explicit PageVersions(size_t capacity) : capacity_(capacity) {}

  // Versions may go back when a session is lost, so those of another session are dropped.
  // REQUIRES: Take() has run for the inode since its last Put().
  void Put(SessionId session, InodeId inode, uint64_t version) {
    if (std::exchange(session_, session) != session) newer_ = older_ = Table();
    if (newer_.size() >= capacity_) older_ = std::exchange(newer_, Table());
    newer_[inode] = version;
  }

  // Returns the version and forgets it. Returns 0 if it is not known.
  uint64_t Take(SessionId session, InodeId inode) {
    auto known = newer_.extract(inode);
    if (known.empty()) known = older_.extract(inode);
    return known.empty() || session != session_ ? 0 : known.mapped();
  }

 private:
  using Table = absl::flat_hash_map<InodeId, uint64_t>;

  const size_t capacity_;
  SessionId session_;
  Table newer_;
  Table older_;
};

}  // namespace cairn::client
