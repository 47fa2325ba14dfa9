// One open directory: what was fetched of it lately, and where its reader is.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/crash_state.pb.h"
#include "client/file_system.h"
#include "fuse_client/descriptor_calls.h"
#include "fuse_client/directory_places.h"
#include "rpc/record_store.h"

namespace cairn::fuse {

// Thread-safe: the kernel lets the next reader in when it has an answer, and one that was killed is
// answered while its call is still under way.
class DirectoryStream {
 public:
  explicit DirectoryStream(InodeId inode, int open_flags = 0)
      : inode_(inode), open_flags_(open_flags) {}

  // These two are for a handover. The entries are fetched again.
  explicit DirectoryStream(const v1::SavedDirectoryHandle& saved);
  void Save(v1::SavedDirectoryHandle& saved);

  // These are for a crash. Nothing is recorded once the record was erased.
  void Record(v1::RecordedDirectory& record, RecordStore& records);
  void EraseRecord(uint64_t handle, RecordStore& records);
  bool HasUnrecordedPlaces();

  int open_flags() const { return open_flags_; }
  DescriptorCalls& calls() { return calls_; }

  // Gets an entry with its name, inode number and type; `cookie` is the offset to go on behind it.
  // Answers false when it has no room for the entry, which is then offered again next time.
  using Take = std::function<bool(const DirectoryItem&)>;

  // Offers the entries after `offset` (DirectoryPlaces), at least one unless the directory ends
  // there. A reader that goes on gets what was fetched with the entries before; one that begins
  // anew, or jumps, what there is now. `attributes`: they will be asked for next, and the file
  // system is to learn them too.
  Status ReadFrom(MountedFileSystem& files, const Identity& who, uint64_t offset, bool attributes,
                  const Take& take);

 private:
  struct Listed {
    std::string name;
    uint64_t inode = 0;
    uint32_t mode = 0;
    uint64_t behind = 0;  // the offset that follows it
  };
  // One answer of the file system. Not changed any more once others can see it.
  struct Batch {
    std::vector<Listed> entries;
    uint64_t begin = 0;  // the offset that it follows
    bool last = false;   // the directory ends with it
    bool with_attributes = false;
    std::optional<WallTime> changed;  // st_ctime of the directory before it was asked for
  };
  using BatchPtr = std::shared_ptr<const Batch>;
  struct Cursor {
    BatchPtr batch;
    size_t next = 0;  // in its entries

    uint64_t offset() const { return next == 0 ? batch->begin : batch->entries[next - 1].behind; }
    // It is known what follows: entries, with attributes if they are wanted, or the end.
    bool Answers(bool attributes) const {
      if (next == batch->entries.size()) return batch->last;
      return batch->with_attributes || !attributes;
    }
  };

  Result<Cursor> Seek(MountedFileSystem& files, const Identity& who, uint64_t offset,
                      bool attributes);
  std::optional<Cursor> FindHeld(uint64_t offset, bool attributes) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Result<Cursor> Fetch(MountedFileSystem& files, const Identity& who, uint64_t offset,
                       bool attributes);
  // Takes the entries of an answer into `batch`, which others can see from then on.
  Cursor Hold(Batch batch, std::vector<DirectoryItem> items);
  std::optional<WallTime> ChangeTime(MountedFileSystem& files) const;

  void SavePlaces(v1::SavedDirectoryHandle& saved) const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const InodeId inode_;
  const int open_flags_;
  DescriptorCalls calls_;
  absl::Mutex mu_;  // never held during a call
  DirectoryPlaces places_ ABSL_GUARDED_BY(mu_);
  size_t recorded_places_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_erased_ ABSL_GUARDED_BY(mu_) = false;
  std::deque<BatchPtr> held_ ABSL_GUARDED_BY(mu_);  // oldest first
  Cursor reader_ ABSL_GUARDED_BY(mu_);  // behind what was offered last; its batch may be null
};

}  // namespace cairn::fuse
