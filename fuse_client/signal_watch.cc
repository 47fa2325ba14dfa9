#include "fuse_client/signal_watch.h"

#include <sys/eventfd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <tuple>
#include <utility>

#include "common/await.h"
#include "common/logging.h"
#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

SignalWatch::SignalWatch(fuse_session* session, MountedFileSystem& files,
                         std::function<Deadline()> begin_end)
    : session_(session),
      files_(files),
      begin_end_(std::move(begin_end)),
      signalled_(::eventfd(0, EFD_CLOEXEC)) {
  if (signalled_.is_open()) thread_ = Thread("fuse-signal", [this] { Run(); });
}

SignalWatch::~SignalWatch() {
  if (!loop_ended_.HasBeenNotified()) loop_ended_.Notify();
  if (signalled_.is_open()) ::eventfd_write(signalled_.get(), 1);
  thread_.Join();
}

void SignalWatch::Run() {
  constexpr Duration kWakeInterval = std::chrono::milliseconds(100);
  constexpr int kWakeUps = 10;
  eventfd_t signals = 0;
  while (::eventfd_read(signalled_.get(), &signals) != 0 && errno == EINTR) {
  }
  if (loop_ended_.HasBeenNotified()) return;
  const Deadline deadline = begin_end_();
  const Status written = files_.WriteBackPages(Deadline::After(deadline.Left() / 2));
  if (!written.ok()) LOG_ERROR("changes to memory-mapped pages may be lost cause=\"{}\"", written);
  fuse_session_exit(session_);
  // The loop notices that only when a signal interrupts its wait. SIGHUP never ends the process.
  for (int i = 0; i < kWakeUps && !loop_ended_.HasBeenNotified(); ++i) {
    pthread_kill(server_, SIGHUP);
    AwaitUntil(loop_ended_, Deadline::After(kWakeInterval));
  }
  // The loop waits for calls that wait for servers. The other files must not wait for those.
  if (!loop_ended_.HasBeenNotified()) std::ignore = files_.SyncAll(deadline);
}

}  // namespace cairn::fuse
