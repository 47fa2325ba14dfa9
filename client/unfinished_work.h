// Records the writes and changes that a crash of the mount's process would lose or leave unsynced,
// and the users who may rely on them (decision 0073).
//
// A record is written before its call returns, and erased some time after the work is done.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/crash_state.pb.h"
#include "client/mount_parts.h"
#include "client/unsynced_files.h"
#include "rpc/record_store.h"

namespace cairn::client {

// Thread-safe. Under its lock it takes only those of KnownNames and RecordStore.
class UnfinishedWork {
 public:
  struct Hooks {
    // The files' writes are about to count as done. Any loss among them must be recorded now.
    std::function<void(const std::vector<InodeId>&)> before_done;
    std::function<void()> on_first;  // Sweep() has work again. It must not block.
  };

  // Nothing is recorded if `records` is null.
  UnfinishedWork(const MountParts& mount, const UnsyncedFiles& unsynced, RecordStore* records,
                 Hooks hooks)
      : mount_(mount), unsynced_(unsynced), records_(records), hooks_(std::move(hooks)) {}

  // These follow the call that they describe.

  void OnWritten(InodeId file, uint32_t user, uint64_t generation);
  // The file has been written, or a descriptor that could write it has been closed.
  void OnCommitted(InodeId file);
  // Without a directory, the attributes of the inode have changed.
  void OnNameChanged(uint32_t user, InodeId directory, std::string_view name, InodeId inode);
  void OnRenamed(InodeId inode);
  // The user has looked up the name, or without one has listed or opened `inode`.
  void OnSeen(uint32_t user, InodeId inode, std::string_view name = {});

  // These two enclose a call that has synced the file. The second returns false if the file has
  // been written in between.
  uint64_t BeginSync(InodeId file);
  bool EndSync(InodeId file, uint64_t begun);

  // Updates the records of uncommitted work. Returns whether any is left.
  bool Sweep();
  // Erases those of the files that are on disk.
  void SweepCommitted();

 private:
  using State = v1::RecordedWrites::State;
  struct Writes {
    State state = v1::RecordedWrites::VOLATILE;
    uint64_t last_write = 0;  // Compared with `writes_`.
    uint64_t generation = 0;
    uint64_t change = 0;
    absl::InlinedVector<uint32_t, 2> users;
  };
  struct Queued {
    uint64_t change = 0;
    uint32_t user = 0;
  };

  // Advances the files unless they have been written since their `last_write`.
  void Advance(std::vector<std::pair<InodeId, uint64_t>> files, bool are_synced);
  v1::RecordedWrites Examine(InodeId file, bool is_synced) const;
  bool IsFinished(InodeId file) const;
  void Store(InodeId file, const Writes& writes, v1::RecordedWrites& record)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Observe(uint32_t user, uint64_t key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  const std::string& AncestorsOf(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NoteWork();

  const MountParts& mount_;
  const UnsyncedFiles& unsynced_;
  RecordStore* const records_;
  const Hooks hooks_;
  std::atomic<bool> has_work_{false};  // Changes only under mu_.

  absl::Mutex mu_;
  uint64_t writes_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_map<InodeId, Writes> files_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> uncommitted_ ABSL_GUARDED_BY(mu_);  // Those that Sweep() looks at.
  uint64_t last_change_id_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<std::pair<uint64_t, uint64_t>> changes_ ABSL_GUARDED_BY(mu_);  // Record id, change.
  // The last queued change of each name and inode. The key is a hash.
  absl::flat_hash_map<uint64_t, Queued> visible_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint32_t, uint64_t> observers_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, std::string> ancestors_ ABSL_GUARDED_BY(mu_);  // A cache.
};

}  // namespace cairn::client
