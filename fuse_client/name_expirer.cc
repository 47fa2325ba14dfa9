#include "fuse_client/name_expirer.h"

#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "common/logging.h"
#include "fuse_client/isolated_notifier.h"
#include "fuse_client/kernel_messages.h"

namespace cairn::fuse {

namespace {

constexpr Duration kExpiryPollInterval = std::chrono::milliseconds(2);
constexpr Duration kExpiryRestartTime = 3 * NameTimeouts::kShort;
constexpr Duration kExpiryStallTime = std::chrono::milliseconds(250);

bool SendExpiry(int device, KernelNames::Name name) {
  ExpireEntryOut body{.parent = name.node, .name_bytes = static_cast<uint32_t>(name.text.size())};
  fuse_out_header header{};
  header.len = static_cast<uint32_t>(sizeof(header) + sizeof(body) + name.text.size() + 1);
  header.error = FUSE_NOTIFY_INVAL_ENTRY;
  const std::array<iovec, 3> pieces{
      {{&header, sizeof(header)}, {&body, sizeof(body)}, {name.text.data(), name.text.size() + 1}}};
  return ::writev(device, pieces.data(), pieces.size()) >= 0 || errno == ENOENT;
}

}  // namespace

void NameExpirer::Start(int session_descriptor) {
  Result<Descriptor> clone = CloneSessionDescriptor(session_descriptor);
  if (!clone) {
    LOG_WARN("the kernel will not cache file names cause=\"{}\"", clone.error());
    return;
  }
  const absl::MutexLock lock(&mu_);
  device_ = *std::move(clone);
  names_.AllowLongTimeouts();
}

void NameExpirer::Stop() {
  poller_.Stop();
  notifiers_.Stop();
  const absl::MutexLock lock(&mu_);
  device_ = Descriptor();
}

void NameExpirer::Revoke(InodeId inode) {
  for (const InodeId directory : names_.Revoke(inode)) {
    hooks_.forget_attributes(directory);
    // All leases end in an outage, when requests may hold their locks for a long time.
    if (inode != InodeId()) ExpireInBackground(directory);
  }
}

void NameExpirer::RevokeIn(InodeId directory) {
  if (!names_.RevokeIn(directory)) return;
  hooks_.forget_attributes(directory);
  ExpireInBackground(directory);
}

void NameExpirer::RevokeFiles() {
  for (const InodeId directory : names_.RevokeFiles()) {
    hooks_.forget_attributes(directory);
    ExpireInBackground(directory);
  }
}

// Waiting for the next getattr is not enough: that of setxattr(2) comes with the directory locked.
void NameExpirer::ExpireInBackground(InodeId directory) {
  const absl::MutexLock lock(&mu_);
  if (polled_.insert(directory).second) poller_.Submit([this, directory] { Poll(directory); });
}

void NameExpirer::Poll(InodeId directory) {
  BeginExpiry(directory);
  const absl::MutexLock lock(&mu_);
  if (names_.HasRevoked(directory))
    return poller_.RunAfter(kExpiryPollInterval, [this, directory] { Poll(directory); });
  polled_.erase(directory);
}

void NameExpirer::BeginExpiry(InodeId directory) {
  names_.ObserveThreads(directory);
  if (!names_.HasRevoked(directory) || hooks_.is_locked(directory)) return;
  const absl::MutexLock lock(&mu_);
  if (device_.is_open() && notifying_.insert(directory).second)
    notifiers_.Submit([this, directory] { Notify(directory); });
}

void NameExpirer::Notify(InodeId directory) {
  absl::ReleasableMutexLock reading(&mu_);
  const int device = device_.get();
  reading.Release();
  thread_local const bool kIsIsolated = KeepOnlyDescriptor(device);
  for (auto& [number, name] : names_.ListExpirable(directory)) {
    if (kIsIsolated && SendExpiry(device, std::move(name))) names_.Drop({number});
  }
  const absl::MutexLock lock(&mu_);
  notifying_.erase(directory);
}

Result<Duration> NameExpirer::AwaitExpired(InodeId directory,
                                           absl::FunctionRef<bool()> may_restart) {
  if (!names_.HasRevoked(directory)) return Duration::zero();
  const BootTime began = SystemClock().Now();
  const auto waited = [began] { return SystemClock().Now() - began; };
  const Deadline deadline = Deadline::After(timing::kRecall);
  while (names_.HasRevoked(directory)) {
    if (deadline.Passed())
      return Fail(ErrorCode::kDeadlineExceeded, "timed out expiring the kernel's cached names");
    if (waited() >= kExpiryRestartTime && may_restart()) {
      // There is only one retry, so it must find no further name here to be revoked.
      names_.OnChange(directory);
      RevokeIn(directory);
      return Fail(ErrorCode::kStaleHandle, "the directory's cached names are being expired");
    }
    BeginExpiry(directory);
    names_.AwaitDropped(directory, std::max(kExpiryPollInterval, waited() / 16));
  }
  if (waited() >= kExpiryStallTime) {
    names_.OnStall(directory);
    LOG_INFO("a request waited for cached names to time out directory={}", directory);
  }
  return waited();
}

}  // namespace cairn::fuse
