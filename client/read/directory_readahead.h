// Reads ahead across the small files of a directory (decision 0066).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "client/read/file_reader.h"
#include "client/read/read_order.h"
#include "common/thread_pool.h"

namespace cairn::client {

// A file that may be read without opening it.
struct PrefetchTarget {
  v1::EntryResponse entry;  // With the file's map and a read token.
  SessionId session;
  std::optional<BootTime> quiet_since;  // See ChunkFile::QuietSince.
  // Returns whether the lease or stamp that covered `entry` has held without interruption.
  std::function<bool()> is_current;
};

// It opens no file and changes no access time. After any failure the program reads the file
// itself. Thread-safe. Its lock is a leaf.
class DirectoryReadahead {
 public:
  // Caches the file's metadata and inline data. Returns nullopt if the user may not read the file,
  // or if it is being changed. It blocks until the deadline at most.
  using FindTarget =
      std::function<std::optional<PrefetchTarget>(const Identity&, const ListedFile&, Deadline)>;

  DirectoryReadahead(const ReadContext& context, size_t listing_bytes, FindTarget find_target);

  void OnListed(InodeId directory, uint64_t cookie, std::span<const DirectoryItem> items);
  // Waits until a prefetch of the file has its metadata, so that an open does not fetch it again.
  void AwaitMetadata(InodeId inode);
  // Called before the first read of a handle. It prefetches the files that are likely to follow,
  // and passes this file's prefetched bytes to `reader` if `has_version` accepts their version.
  void OnFirstRead(const Identity& who, const OpenFile& file, FileReader& reader,
                   const std::function<bool(uint64_t)>& has_version);
  // Frees the bytes that no program has come to read.
  void DropUnused();
  void Stop() { pool_.Stop(); }

 private:
  struct Prefetch {
    BootTime planned;
    absl::Notification requested;  // The fields below are constant once this is notified.
    ReadaheadWindowPtr window;     // Null if no chunk is being read.
    uint64_t version = 0;
    std::function<bool()> is_current;
  };
  using PrefetchPtr = std::shared_ptr<Prefetch>;

  // Returns null if the file is prefetched already.
  PrefetchPtr Add(InodeId inode);
  void Request(const Identity& who, const ListedFile& listed, Prefetch& prefetch) const;

  const ReadContext& context_;
  const FindTarget find_target_;
  absl::Mutex mu_;
  ReadOrder order_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, PrefetchPtr> prefetches_ ABSL_GUARDED_BY(mu_);
  ThreadPool pool_;
};

}  // namespace cairn::client
