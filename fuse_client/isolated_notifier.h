// Sends notifications that may block in the kernel, without keeping a killed mount alive.
//
// A notification waits uninterruptibly for the lock of a page or a directory, whose holder may be
// waiting for a reply. If the mount is killed, the kernel fails that request when the session's
// descriptor is closed, so the notifying thread must not keep it open.
#pragma once

#include <sys/uio.h>

#include <span>

#include "absl/synchronization/mutex.h"
#include "common/descriptor.h"
#include "common/status.h"
#include "common/thread_pool.h"

namespace cairn::fuse {

// Returns another descriptor of the session's connection. Fails if threads cannot be isolated.
Result<Descriptor> CloneSessionDescriptor(int session_descriptor);
// Closes all other descriptors for the calling thread, which must not log afterwards.
bool KeepOnlyDescriptor(int descriptor);

// Thread-safe. Its lock is a leaf.
class IsolatedNotifier {
 public:
  void Start(int session_descriptor);
  // Waits for notifications under way, so the connection must be served or have ended.
  void Stop();
  // Waits until the kernel has processed the message. Returns false if no isolated thread is free.
  // The caller must then send it, because the busy threads may be waiting for the caller.
  bool TrySend(std::span<const iovec> message);

 private:
  static constexpr int kThreads = 8;

  absl::Mutex mu_;
  Descriptor device_ ABSL_GUARDED_BY(mu_);
  int busy_ ABSL_GUARDED_BY(mu_) = 0;
  ThreadPool threads_{"fuse-notify", kThreads};
};

}  // namespace cairn::fuse
