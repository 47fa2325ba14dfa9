// The files that programs have written and closed, until their writes are on disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/metadata/session.h"
#include "client/write/file_writer.h"

namespace cairn::client {

using FileWriterPtr = std::shared_ptr<FileWriter>;
using FileFilter = std::function<bool(InodeId)>;

inline bool EveryFile(InodeId /*inode*/) {
  return true;
}

// It forgets no file to save memory: WriteBack syncs the oldest instead. Thread-safe. Its lock
// comes after that of FileTable, and before that of a FileWriter.
class UnsyncedFiles {
 public:
  struct File {
    FileWriterPtr writer;
    BootTime closed;        // The first close after its last write was at this time.
    uint64_t writes = 0;    // The writer had counted so many by then.
    v1::Caller written_by;  // The file is opened as this caller to sync it.

    bool IsOf(uint32_t user) const {
      return written_by.uid() == user || writer->CommittedAttributes().uid() == user;
    }
    static File Now(FileWriter& writer) {
      return {writer.Shared(), SystemClock().Now(), writer.WriteCount(), writer.tokens().Writer()};
    }
  };

  // `on_added` gets the number of files, and must not block.
  UnsyncedFiles(Session* session, std::function<void(size_t)> on_added)
      : session_(session), on_added_(std::move(on_added)) {}

  // The file was closed or has become idle. This lists it if it needs a sync, and else removes it.
  void Track(FileWriter& writer);
  // The file was opened again. Returns whether `writer` has taken the place and the unsynced chunks
  // of an earlier one.
  bool HandOver(FileWriter& writer);
  // Removes the file, unless it was written and closed again since it was listed as `file`.
  void OnSynced(const File& file);
  void Forget(InodeId inode);
  // A removed file needs no sync, but a power loss can damage its copy in the trash. So the newest
  // ones are kept apart. `active` is null unless FileTable has the file.
  void OnUnlinked(InodeId inode, FileWriter* active);
  std::vector<FileWriterPtr> ListRemoved(Duration min_age = {}) const;
  void ForgetRemoved(std::vector<FileWriterPtr> files);

  std::vector<File> All(const FileFilter& filter = EveryFile) const;
  std::vector<File> Below(InodeId directory) const;
  FileWriterPtr Find(InodeId inode) const;  // It may be null.
  bool Contains(InodeId inode) const;
  bool HasBeenClosedFor(InodeId inode, Duration time) const;
  size_t size() const;

 private:
  using Files = absl::flat_hash_map<InodeId, File>;
  void Erase(Files::iterator file) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  Session* const session_;
  const std::function<void(size_t)> on_added_;
  mutable absl::Mutex mu_;
  Files files_ ABSL_GUARDED_BY(mu_);  // KnownNames has marked exactly these.
  std::deque<std::pair<BootTime, FileWriterPtr>> removed_ ABSL_GUARDED_BY(mu_);  // Oldest first.
};

}  // namespace cairn::client
