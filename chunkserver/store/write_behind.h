// Sends large writes to the disk while more of them arrive, so that their fsync finds little left.
// Reads ask the primary first, so the other members then give the pages back to the kernel.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/file.h"

namespace cairn {

// It only gives hints, on which no promise depends. Thread-safe.
class WriteBehind {
 public:
  static constexpr uint64_t kMinBytes = 128u << 10;
  // Mounts with small windows stream in frames from this size on.
  static constexpr uint64_t kMinStreamedBytes = 32u << 10;
  static constexpr uint64_t kStreamStepBytes = 256u << 10;
  // Pages are dropped when so much was written after them. The kernel keeps those that are dirty.
  static constexpr uint64_t kLagBytes = 32u << 20;

  void NoteWritten(const std::shared_ptr<File>& file, uint64_t offset, uint64_t length,
                   bool keep_cached);

 private:
  struct Range {
    std::weak_ptr<File> file;
    uint64_t offset = 0;
    uint64_t length = 0;
  };

  absl::Mutex mu_;
  std::deque<Range> to_drop_ ABSL_GUARDED_BY(mu_);
  uint64_t bytes_to_drop_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn
