#include "fuse_client/isolated_notifier.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <latch>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/synchronization/notification.h"
#include "common/logging.h"
#include "fuse_client/kernel_messages.h"

namespace cairn::fuse {
namespace {

constexpr unsigned kLastDescriptor = ~0U;

}  // namespace

Result<Descriptor> CloneSessionDescriptor(int session_descriptor) {
  Descriptor clone(open("/dev/fuse", O_RDWR | O_CLOEXEC));
  auto original = static_cast<uint32_t>(session_descriptor);
  // A seccomp filter may refuse close_range(2).
  if (!clone.is_open() || ioctl(clone.get(), FUSE_DEV_IOC_CLONE, &original) != 0 ||
      close_range(kLastDescriptor, kLastDescriptor, 0) != 0) {
    return Fail(Status::FromErrno(errno, "cannot set up a second /dev/fuse descriptor"));
  }
  return clone;
}

bool KeepOnlyDescriptor(int descriptor) {
  sigset_t all;  // The signal handlers need other descriptors.
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  const auto kept = static_cast<unsigned>(descriptor);
  return close_range(kept + 1, kLastDescriptor, CLOSE_RANGE_UNSHARE) == 0 &&
         (kept == 0 || close_range(0, kept - 1, 0) == 0);
}

void IsolatedNotifier::Start(int session_descriptor) {
  Result<Descriptor> clone = CloneSessionDescriptor(session_descriptor);
  if (!clone) {
    LOG_INFO("if killed, this mount may need umount -f cause=\"{}\"", clone.error());
    return;
  }
  // Closing a descriptor may block later, when it can refer to a file on this mount.
  const auto isolated = std::make_shared<std::latch>(kThreads);
  for (int i = 0; i < kThreads; ++i) {
    threads_.Submit([isolated, device = clone->get()] {
      std::ignore = KeepOnlyDescriptor(device);
      isolated->arrive_and_wait();
    });
  }
  isolated->wait();
  const absl::MutexLock lock(&mu_);
  device_ = *std::move(clone);
}

void IsolatedNotifier::Stop() {
  absl::ReleasableMutexLock lock(&mu_);
  const Descriptor device = std::exchange(device_, Descriptor());
  const auto is_idle = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return busy_ == 0; };
  mu_.Await(absl::Condition(&is_idle));
  lock.Release();
  threads_.Stop();
}

bool IsolatedNotifier::TrySend(std::span<const iovec> message) {
  absl::ReleasableMutexLock lock(&mu_);
  if (!device_.is_open() || busy_ == kThreads) return false;
  ++busy_;
  const int device = device_.get();
  lock.Release();
  absl::Notification sent;
  threads_.Submit([device, message, &sent] {
    std::ignore = ::writev(device, message.data(), static_cast<int>(message.size()));
    sent.Notify();
  });
  sent.WaitForNotification();
  const absl::MutexLock again(&mu_);
  --busy_;
  return true;
}

}  // namespace cairn::fuse
