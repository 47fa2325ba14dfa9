// Tells a disk that is short of something from one that is broken (decision 0031). The stores above
// it end at errors after which they do not know their files, and cannot say which kind that was:
// LevelDB forgets the error's number. So the file layer remembers what it has seen.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/file.h"

namespace cairn {

// Whether a call of the file layer lacked room, inodes, a quota, descriptors or memory.
bool IsShortage(ErrorCode code);

// Serves one opening of a disk's stores. Thread-safe.
class ShortageWatch final : public FileSystem {
 public:
  // `flush_failed` hears of the first flush that fails, before its caller does. Every later flush
  // fails too, because the kernel may have dropped pages and would not say so again. `below` must
  // outlive the object, and the object the files that it opens.
  ShortageWatch(FileSystem& below, std::function<void(const Status&)> flush_failed);

  // Pages that the kernel could not write stay in its cache and look as if they were on disk. While
  // this is set, a file that is opened leaves the cache first, so that recovery sees the disk.
  void SetDropCache(bool drop) { drop_cache_ = drop; }

  bool has_seen_shortage() const { return has_seen_shortage_; }
  bool has_failed_flush() const { return has_failed_flush_; }
  // Returns `failure` with the code kShortage if a shortage can explain it and the disk has shown
  // no fault. A wrong guess costs one more opening, which meets the real cause with a new watch.
  Status Judge(const Status& failure) const;

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  Result<Descriptor> OpenToShare(const std::string& path) override;
  Status MakeDirectory(const std::string& path) override;
  Status Remove(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Link(const std::string& from, const std::string& to) override;
  Result<bool> HasOtherLinks(const std::string& path) override;
  std::optional<uint64_t> AllocatedBytes(const std::string& path) override {
    return below_.AllocatedBytes(path);
  }
  Result<std::vector<std::string>> List(const std::string& directory) override;
  bool Exists(const std::string& path) override;
  Status SyncDirectory(const std::string& directory) override;
  Status SyncAll(const std::string& path) override;
  Result<std::unique_ptr<WholeDisk>> OpenWholeDisk(const std::string& path) override;
  Result<DiskSpace> Space(const std::string& path) override;

 private:
  class WatchedFile;
  class WatchedDisk;

  Status Note(Status status);
  template <typename T>
  Result<T> Note(Result<T> result);
  Status CheckFlushes() const;
  Status NoteFlush(Status status);

  FileSystem& below_;
  const std::function<void(const Status&)> flush_failed_;
  std::atomic<bool> drop_cache_{false};
  std::atomic<bool> has_seen_shortage_{false};
  std::atomic<bool> has_seen_fault_{false};
  std::atomic<bool> has_failed_flush_{false};
  // It is held while `flush_failed_` runs, so that no other thread gets ahead of that.
  mutable absl::Mutex mu_;
  Status failed_flush_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
