// Decides whether a write to one file may be buffered now, and on which authority.
#pragma once

#include <cstdint>
#include <optional>

#include "client/cache/metadata_cache.h"
#include "client/write/range_lease.h"

namespace cairn::client {

struct WriteKind {
  bool append = false;        // The bytes go to the end of the file, whatever the offset is.
  bool clear_set_id = false;  // The commit clears the set-id bits.
  bool writeback = false;     // The kernel writes back a page that was changed through mmap(2).
  bool may_continue = false;  // The kernel may have split an append here, and sends the rest next.
  bool overwrites = false;    // All its blocks are known to exist, so no quota counts it.
  bool is_awaited = false;    // The call returns only when the bytes are stored or refused.
};

// A write needs the write lease or a range of a shared file (rule L15). While the lease is being
// recalled, only dirty pages and the rest of a split append are exempt (rule L4). The owner buffers
// a write under the lock that admitted it, so a recall sees every admitted one. Thread-compatible.
class BufferAdmission {
 public:
  BufferAdmission(const MetadataCache& leases, InodeId inode) : leases_(leases), inode_(inode) {}

  enum class Authority { kNeedsLease, kRange, kExempt };
  Authority AuthorityFor(WriteKind kind, ByteRange bytes) const;
  bool MustWait(ByteRange bytes, bool commits_paused) const;
  // If the write may be the first part of an append, the rest is expected within `patience`.
  void OnBuffered(WriteKind kind, Duration patience);

  // Returns false if a recall has overtaken the request that was sent with `ticket`.
  bool OnRangeGranted(uint64_t ticket, ByteRange range);
  void OnLeaseGranted();
  bool HasRanges() const;
  // Returns whether the latest grant was a range, even if it has been recalled since.
  bool is_shared() const { return is_shared_; }

  void AcceptWriteback(bool accept);
  bool accepts_writeback() const { return accepts_writeback_; }

  // The time until which the rest of a split append is expected, if it is.
  const std::optional<Deadline>& rest_of_append() const { return rest_of_append_; }
  // These enclose each append, and give an expected rest the new `patience`.
  void BeginAppend(Duration patience);
  void EndAppend(Duration patience);
  void ForgetRestOfAppend() { rest_of_append_.reset(); }

  // REQUIRES: not paused.
  void Pause();
  void Resume() { paused_ = false; }
  bool paused() const { return paused_; }

 private:
  const MetadataCache& leases_;
  const InodeId inode_;
  RangeLease ranges_;
  std::optional<Deadline> rest_of_append_;
  bool is_shared_ = false;
  bool accepts_writeback_ = false;
  bool paused_ = false;
};

}  // namespace cairn::client
