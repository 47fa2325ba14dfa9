// Assigns each removal to a deletion, which is what a trash restore undoes (decision 0057).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "cairn/v1/handover.pb.h"
#include "common/clock.h"
#include "common/hash.h"
#include "common/ids.h"
#include "fuse_client/process_table.h"
#include "rpc/record_store.h"

namespace cairn::fuse {

// Thread-safe. It reads /proc only for removals, and a few times a second for a busy thread.
class DeletionTracker {
 public:
  using ProcessReader = std::function<std::optional<ProcessInfo>(uint32_t thread)>;

  DeletionTracker(const Clock& clock, ProcessReader read_process, RecordStore* records = nullptr);

  void OnCreated(uint32_t thread, InodeId directory, std::string_view name);
  void OnListed(uint32_t thread, InodeId directory);
  void OnClosed(uint32_t thread, InodeId file, bool was_writable);

  // The id of the result is 0 if the mount cannot see the thread's process.
  v1::Deletion DeletionOf(uint32_t thread);
  // Also finds out whether the file is a temporary one of that process. `look_up` returns its
  // inode, and is called only for the name of a journal.
  v1::Deletion OnUnlink(uint32_t thread, InodeId directory, std::string_view name,
                        absl::FunctionRef<InodeId()> look_up);
  // Also finds out whether the process moves a file, or saves one. It takes the rename's source.
  v1::Deletion OnRename(uint32_t thread, InodeId directory, std::string_view name);

  // A deletion goes on across an upgrade, and through the records across a crash.
  // REQUIRES: no other call has come before Restore().
  void Save(v1::SavedDeletions& saved);
  void Restore(const v1::SavedDeletions& saved);

 private:
  static constexpr size_t kSlots = 4096;

  struct Actor {
    uint32_t process = 0;  // Of the calling thread. The key may be that of an ancestor.
    uint64_t key = 0;
    std::string program;
    bool is_command = false;  // All its removals are one deletion, whatever its pauses.
    BootTime seen{};
  };
  struct Run {
    uint64_t id = 0;
    BootTime seen{};
  };
  struct Creation {
    uint64_t place = 0;  // Hash of the directory and the name.
    uint64_t listings = 0;
    uint32_t thread = 0;
  };
  struct Closing {
    InodeId file;
    BootTime seen{};
  };

  bool IsOwnUnlistedFile(uint32_t thread, InodeId directory, std::string_view name);
  // Without a thread, any will do.
  bool HasJustClosed(std::optional<uint32_t> thread, InodeId file);
  Actor FindActor(uint32_t thread) ABSL_LOCKS_EXCLUDED(mu_);
  Actor ReadActor(uint32_t thread) const;
  void RecordSalt();
  void RecordRun(uint64_t actor, const Run& run);

  const Clock& clock_;
  const ProcessReader read_process_;
  RecordStore* const records_;    // It may be null.
  uint64_t salt_ = RandomBits();  // Other hosts have the same process ids.

  absl::Mutex mu_;
  absl::flat_hash_map<uint32_t, Actor> actors_ ABSL_GUARDED_BY(mu_);  // By thread.
  absl::flat_hash_map<uint64_t, Run> runs_ ABSL_GUARDED_BY(mu_);      // By the actor's key.
  // A collision in these only makes a temporary file count as an ordinary one.
  std::array<Creation, kSlots> creations_ ABSL_GUARDED_BY(mu_){};
  std::array<uint64_t, kSlots> listings_ ABSL_GUARDED_BY(mu_){};
  // The file that each thread has closed last, if it was writable and the thread has listed nothing
  // since.
  absl::flat_hash_map<uint32_t, Closing> closings_ ABSL_GUARDED_BY(mu_);
  uint64_t closes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::fuse
