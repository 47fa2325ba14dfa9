// Gives a lease back when another mount needs the inode: it stops using the lease, commits the
// buffered writes, drops the cached contents, and answers. README.md draws the steps.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/cache/metadata_cache.h"
#include "common/thread_pool.h"

namespace cairn::client {

// What a recall needs from an open file.
class RecallableFile {
 public:
  virtual ~RecallableFile() = default;

  // Returns the attributes as this mount shows them, or nullopt if all writes are committed.
  virtual std::optional<v1::Attributes> DirtyAttributes() const = 0;
  // Waits a short time for the rest of an append that has begun. It needs no lease until then.
  virtual void AwaitRestOfAppend() = 0;
  // Commits all writes so far.
  virtual Status Flush() = 0;
  // Returns whether writes wait for servers that are away, so that a flush would take long.
  virtual bool HasKeptWrites() const { return false; }
  // Drops the readahead and the kernel's pages. Dirty pages become buffered writes. Returns false
  // if some may still arrive.
  virtual bool DropContents() = 0;
};

// Thread-safe.
class RecallHandler {
 public:
  using FilePtr = std::shared_ptr<RecallableFile>;
  // None of these may block, except the last.
  struct Hooks {
    std::function<FilePtr(InodeId)> find_file;   // Returns null if the inode is not open.
    std::function<bool(InodeId)> close_if_idle;  // Returns whether it closed the file.
    std::function<void(v1::RecallAnswer)> send_answer;
    // Returns whether the file is open and the leader does not know that yet. It may be null.
    std::function<bool(InodeId)> is_unreported = nullptr;
    std::function<bool(InodeId)> report_open = nullptr;  // Returns whether the leader knows now.
  };

  RecallHandler(MetadataCache* cache, Hooks hooks);
  ~RecallHandler() { Stop(); }

  // Does not block. If the writes cannot be committed, no answer is sent. The leader then repeats
  // the recall, and in the end it fences this mount.
  void Handle(const v1::Recall& recall);
  void Stop();

 private:
  // Returns whether this is the inode's only pending recall.
  bool Enqueue(const v1::Recall& recall);
  void GiveBack(InodeId inode, const FilePtr& file, Duration drop_time);
  v1::LeaseMode LowestRequested(InodeId inode);
  void AnswerPending(InodeId inode, RecallableFile& file, v1::LeaseMode kept);
  void Answer(const v1::Recall& recall,
              const std::optional<v1::Attributes>& dirty = std::nullopt) const;

  MetadataCache* const cache_;
  const Hooks hooks_;
  // Clean files have their own threads, so that a stuck chunkserver does not delay their answers.
  ThreadPool dirty_pool_;
  ThreadPool clean_pool_;
  absl::Mutex mu_;
  // One task per inode answers all recalls that arrive while it runs.
  absl::flat_hash_map<InodeId, std::vector<v1::Recall>> pending_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
