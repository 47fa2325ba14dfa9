// Ends a session after the first signal, once the kernel has written its dirty pages to the mount.
#pragma once

#include <pthread.h>

#include <functional>

#include "absl/synchronization/notification.h"
#include "client/file_system.h"
#include "common/descriptor.h"
#include "common/thread.h"

struct fuse_session;

namespace cairn::fuse {

// The kernel needs a served mount for that, so a thread of its own waits for it. Confined to the
// thread that serves the session.
class SignalWatch {
 public:
  // `begin_end` returns the deadline of the mount's end.
  SignalWatch(fuse_session* session, MountedFileSystem& files, std::function<Deadline()> begin_end);
  // REQUIRES: the connection has ended, so that the kernel waits for no page.
  ~SignalWatch();
  SignalWatch(const SignalWatch&) = delete;
  SignalWatch& operator=(const SignalWatch&) = delete;

  // The signal handler writes to this eventfd. It is negative if none could be had.
  int descriptor() const { return signalled_.get(); }
  void OnLoopEnded() { loop_ended_.Notify(); }

 private:
  void Run();

  fuse_session* const session_;
  MountedFileSystem& files_;
  const std::function<Deadline()> begin_end_;
  const pthread_t server_ = pthread_self();
  const Descriptor signalled_;
  absl::Notification loop_ended_;
  Thread thread_;
};

}  // namespace cairn::fuse
