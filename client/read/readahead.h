// How far to read ahead of one handle, and the windows of one file that were read ahead.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "client/chunks/chunk_client.h"

namespace cairn::client {

// One file and one mount hold at most this much, or more if the mount is told to read further
// ahead.
inline constexpr uint64_t kFileReadaheadBytes = 64u << 20;
inline constexpr uint64_t kMountReadaheadBytes = 256u << 20;

// Follows the reads of one handle. Thread-safe.
class ReadaheadPolicy {
 public:
  struct Plan {
    uint64_t bytes = 0;  // So much is to be read ahead of this read.
    // The handle no longer needs bytes [drop_begin, drop_end).
    uint64_t drop_begin = 0;
    uint64_t drop_end = 0;
  };

  Plan OnRead(uint64_t offset, uint64_t length, uint64_t max_bytes);
  Plan OnRelease();

 private:
  absl::Mutex mu_;
  uint64_t next_offset_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t ahead_ ABSL_GUARDED_BY(mu_) = 0;
  int stream_reads_ ABSL_GUARDED_BY(mu_) = 0;  // So many more reads count as part of a stream.
  // The cache may hold this range for the handle.
  uint64_t kept_begin_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t kept_end_ ABSL_GUARDED_BY(mu_) = 0;
};

using ByteCounter = std::shared_ptr<std::atomic<uint64_t>>;

// One request for whole blocks of one window. A read that has found it may go on using it after the
// cache has dropped it. Thread-safe.
class ReadaheadWindow {
 public:
  // `total` includes the length as long as the window exists.
  ReadaheadWindow(uint64_t offset, size_t length, ByteCounter total);
  ~ReadaheadWindow() { *total_ -= length_; }

  uint64_t offset() const { return offset_; }
  size_t length() const { return length_; }
  // Take hedges these reads while the window is not complete.
  void SetReads(std::vector<std::weak_ptr<HedgedRead>> reads);
  void Complete(std::optional<UnverifiedBlocks> blocks);
  // Waits for the reply and verifies bytes [begin, end). Returns an empty payload if they lie
  // outside the window, the request failed, or a checksum differs.
  Payload Take(uint64_t begin, uint64_t end, Deadline deadline);

 private:
  const uint64_t offset_;
  const size_t length_;
  const ByteCounter total_;
  absl::Mutex mu_;
  std::vector<std::weak_ptr<HedgedRead>> reads_ ABSL_GUARDED_BY(mu_);
  bool requested_ ABSL_GUARDED_BY(mu_) = false;
  bool complete_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<UnverifiedBlocks> blocks_ ABSL_GUARDED_BY(mu_);
};
using ReadaheadWindowPtr = std::shared_ptr<ReadaheadWindow>;

// Thread-safe. Its lock is a leaf.
class ReadaheadCache {
 public:
  explicit ReadaheadCache(uint64_t max_bytes = kFileReadaheadBytes) : max_bytes_(max_bytes) {}

  // Returns what was read ahead in the window of `offset`, or null.
  ReadaheadWindowPtr Find(uint64_t offset) const;
  // Take a ticket before checking that no buffered write touches a window, and pass it to Add. A
  // write after the check then either makes Add fail or drops the window.
  uint64_t Ticket() const;
  // Also fails if the window is there already or the file holds too much.
  bool Add(uint64_t ticket, const ReadaheadWindowPtr& window);
  // Drops the windows that touch [begin, end), because those bytes have changed.
  void Invalidate(uint64_t begin, uint64_t end);
  // Drops them because nobody needs them.
  void Evict(uint64_t begin, uint64_t end);

 private:
  void Erase(uint64_t begin, uint64_t end) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const uint64_t max_bytes_;
  mutable absl::Mutex mu_;
  std::map<uint64_t, ReadaheadWindowPtr> windows_ ABSL_GUARDED_BY(mu_);  // The key is WindowStart.
  uint64_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t invalidations_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::client
