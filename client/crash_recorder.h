// Keeps the records of a mount's session and open files up to date, for the process that follows it
// after a crash (decision 0073). Locks and the delegation write their own records.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/file_reopener.h"
#include "client/unfinished_work.h"
#include "common/thread_pool.h"
#include "rpc/record_store.h"

namespace cairn::client {

// Thread-safe. Its lock comes before all others.
class CrashRecorder {
 public:
  // Nothing is recorded if `records` is null.
  CrashRecorder(const MountParts& mount, const UnsyncedFiles& unsynced,
                const FileReopener& reopener, RecordStore* records);
  void Start();
  void Stop() { pool_.Stop(); }

  UnfinishedWork& work() { return work_; }

  // As in MountedFileSystem.
  void AddDescriptor(uint64_t handle, const OpenFilePtr& file, uint64_t request);
  void RemoveDescriptor(const OpenFilePtr& file);
  // Another handle may now stand for the file, or an error may have been reported through it.
  void UpdateDescriptor(const OpenFilePtr& file);
  void UpdateSession();
  // Does so after a short delay, in which the caller replies. A call that a crash interrupts is
  // repeated, and must then report the same losses.
  void UpdateSessionAfterReply();
  // The next process must not take this change for another mount's.
  void OnAttributesChanged(uint32_t user, InodeId inode);

 private:
  struct Descriptor {
    OpenFilePtr file;
    uint64_t request = 0;
  };
  using Key = std::pair<InodeId, uint64_t>;  // With the handle.

  // Most files that are only read are closed soon, so their names follow later.
  void Store(const Descriptor& descriptor, bool is_new = false) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StoreDescriptorsOf(InodeId file) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StoreSession() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StoreSessionIfChanged() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StoreCredentialsIfChanged() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void BeforeDone(const std::vector<InodeId>& files);
  // These two schedule their own next run.
  void Sweep();
  void UpdateAll();

  const MountParts& mount_;
  const FileReopener& reopener_;
  RecordStore* const records_;
  UnfinishedWork work_;

  absl::Mutex mu_;
  std::map<Key, Descriptor> descriptors_ ABSL_GUARDED_BY(mu_);
  SessionId stored_session_ ABSL_GUARDED_BY(mu_);
  uint32_t stored_version_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t stored_loss_ ABSL_GUARDED_BY(mu_) = 0;
  bool stored_halt_ ABSL_GUARDED_BY(mu_) = false;
  std::shared_ptr<const TlsCredentials> stored_credentials_ ABSL_GUARDED_BY(mu_);
  ThreadPool pool_{"client-records"};
};

}  // namespace cairn::client
