// Commits closed small files in batches where no delegation does (decision 0068).
#pragma once

#include <memory>
#include <set>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/write/file_writer.h"

namespace cairn::client {

// A waiting file is just dirty under its write lease, so a recall or an fsync commits it alone and
// at once. Thread-safe. Its lock is a leaf.
class CommitBatcher {
 public:
  // A file waits at most `delay`.
  CommitBatcher(MetadataClient& metadata, ThreadPool& pool, Duration delay)
      : metadata_(metadata), pool_(pool), delay_(delay) {}

  // A handle of the file was released. Flushes it now or with the next batch.
  void Flush(FileWriter& file);
  // Starts the waiting commits, because a removal or a rename may depend on them.
  void SendNow();
  // Also waits briefly for them. A synced file, such as a marker, should not survive a crash
  // without the files that were closed before it.
  void SendAndAwait();

 private:
  using Files = std::vector<std::shared_ptr<FileWriter>>;

  bool TryAdd(FileWriter& file);
  void SubmitWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Send(const Files& files);

  MetadataClient& metadata_;
  ThreadPool& pool_;
  const Duration delay_;
  absl::Mutex mu_;
  Files waiting_ ABSL_GUARDED_BY(mu_);
  uint64_t batches_ ABSL_GUARDED_BY(mu_) = 0;
  std::set<uint64_t> in_flight_ ABSL_GUARDED_BY(mu_);  // The numbers of unanswered batches.
  uint64_t streak_ ABSL_GUARDED_BY(mu_) = 0;           // Closes that each came within the delay.
  BootTime last_close_ ABSL_GUARDED_BY(mu_){};
};

}  // namespace cairn::client
