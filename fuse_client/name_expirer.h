// Keeps the kernel from using revoked names, and expires them (decision 0020).
#pragma once

#include <functional>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "common/descriptor.h"
#include "common/status.h"
#include "common/thread_pool.h"
#include "fuse_client/kernel_names.h"

namespace cairn::fuse {

// The kernel checks a directory's search permission before it uses a name there. Revoking therefore
// only invalidates the directory's attributes, which never blocks. No lookup or getattr may return
// new ones before AwaitExpired() has succeeded. Thread-safe.
class NameExpirer {
 public:
  struct Hooks {
    std::function<void(InodeId)> forget_attributes;
    // Returns whether a request is known to hold the kernel's lock of the directory.
    std::function<bool(InodeId)> is_locked;
  };

  NameExpirer(KernelNames& names, Hooks hooks) : names_(names), hooks_(std::move(hooks)) {}

  // Enables long timeouts, unless the session's descriptor cannot be cloned. Without this call,
  // names only time out. REQUIRES: the kernel has FUSE_EXPIRE_ONLY, and no name is granted yet.
  void Start(int session_descriptor);
  // Waits for notifications under way, so the connection must be served or have ended.
  void Stop();

  // These do not block. KernelNames says which names each covers.
  void Revoke(InodeId inode);
  void RevokeIn(InodeId directory);
  void RevokeFiles();
  // Returns whether a notification is under way, which may be waiting for a directory's lock.
  bool IsNotifying() {
    const absl::MutexLock lock(&mu_);
    return !notifying_.empty();
  }

  // Waits until the directory has no revoked name, and returns how long that took. The caller
  // may hold the lock that the expiry needs. If `may_restart` allows, a long wait therefore ends
  // with kStaleHandle, which makes the kernel unlock the directory and repeat the system call.
  Result<Duration> AwaitExpired(InodeId directory, absl::FunctionRef<bool()> may_restart);

 private:
  static constexpr int kNotifierThreads = 4;

  void ExpireInBackground(InodeId directory);
  void Poll(InodeId directory);
  void BeginExpiry(InodeId directory);
  void Notify(InodeId directory);

  KernelNames& names_;
  const Hooks hooks_;
  absl::Mutex mu_;  // Acquired before the lock of `names_`.
  Descriptor device_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> polled_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> notifying_ ABSL_GUARDED_BY(mu_);
  // These threads have no descriptor but `device_`, so they must not log.
  ThreadPool notifiers_{"fuse-expire", kNotifierThreads};
  ThreadPool poller_{"fuse-names"};
};

}  // namespace cairn::fuse
