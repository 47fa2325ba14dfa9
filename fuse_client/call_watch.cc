#include "fuse_client/call_watch.h"

#include <linux/fuse.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/await.h"
#include "fuse_client/killed_caller.h"

namespace cairn::fuse {

namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(200);
// One whole interval, so that calls that are answered in time are never looked at.
constexpr uint32_t kPatience = 2;
// Waiting for a lock is given up by asking the metaserver, whose answer counts if there is one.
constexpr uint32_t kLockPatience = 25;
// A thousand watchers may wait in an ioctl(2), so they are looked at only after a signal.
constexpr uint32_t kIoctlPatience = 150;
// Reading /proc is costly, so of the callers without a signal about this many are checked per look.
constexpr size_t kQuietCallersPerLook = 200;

bool IsDisconnected(int descriptor) {
  pollfd connection{.fd = descriptor, .events = 0, .revents = 0};
  return ::poll(&connection, 1, 0) == 1 && (connection.revents & POLLERR) != 0;
}

void AnswerInterrupted(int descriptor, uint64_t call) {
  fuse_out_header header{};
  header.len = sizeof(header);
  header.error = -EINTR;
  header.unique = call;
  // Refused when the true answer came first.
  (void)!::write(descriptor, &header, sizeof(header));
}

}  // namespace

void CallWatch::Start(int descriptor, std::function<void()> on_disconnect) {
  thread_ = std::thread(&CallWatch::Run, this, descriptor, std::move(on_disconnect));
}

void CallWatch::Stop() {
  {
    absl::MutexLock lock(&stop_mu_);
    stopping_ = true;
  }
  if (thread_.joinable()) thread_.join();
}

std::shared_ptr<const Cancellation> CallWatch::Began(uint64_t call, uint32_t caller,
                                                     uint32_t opcode, InodeId inode, uint32_t uid) {
  auto cancellation = std::make_shared<Cancellation>();
  const Request request{opcode, inode, SystemClock().Now(), caller, uid};
  const std::shared_ptr<CallTrace>& trace = CallTrace::OfThread();
  trace->Reset();
  absl::MutexLock lock(&mu_);
  uint32_t patience = opcode == FUSE_SETLKW ? kLockPatience : kPatience;
  if (opcode == FUSE_IOCTL) patience = kIoctlPatience;
  calls_[call] = {patience, false, request, cancellation, trace};
  return cancellation;
}

std::optional<CallWatch::Request> CallWatch::Answered(uint64_t call) {
  absl::ReleasableMutexLock lock(&mu_);
  const auto answered = calls_.extract(call);
  if (!answered.empty()) return answered.mapped().request;
  const auto abandoned = abandoned_.extract(call);
  lock.Release();  // Its handles are destroyed without the lock.
  return std::nullopt;
}

std::vector<CallWatch::Waiting> CallWatch::ListWaiting() {
  std::vector<Waiting> waiting;
  absl::ReleasableMutexLock lock(&mu_);
  for (const auto& [id, call] : calls_) {
    // The thread that has read a lock request goes on to serve others.
    const WaitCause cause =
        call.request.opcode == FUSE_SETLKW ? WaitCause::kNone : call.trace->cause.load();
    if (call.request.opcode != FUSE_IOCTL && cause != WaitCause::kSampling)
      waiting.push_back({call.request, cause});
  }
  lock.Release();
  std::ranges::sort(waiting, {}, [](const Waiting& call) { return call.request.began.since_boot; });
  return waiting;
}

void CallWatch::KeepForAbandoned(InodeId inode, const std::shared_ptr<void>& handle) {
  absl::MutexLock lock(&mu_);
  for (auto& [id, call] : abandoned_) {
    // A copy names only its source.
    if (call.request.inode == inode || call.request.opcode == FUSE_COPY_FILE_RANGE) {
      call.handles.push_back(handle);
    }
  }
}

bool CallWatch::IsWaiting(uint32_t caller) {
  absl::MutexLock lock(&mu_);
  // These two can wait indefinitely, and follow no path.
  return std::any_of(calls_.begin(), calls_.end(), [&](const auto& call) {
    const uint32_t opcode = call.second.request.opcode;
    return call.second.request.thread == caller && opcode != FUSE_SETLKW && opcode != FUSE_IOCTL;
  });
}

void CallWatch::Interrupted(uint64_t call) {
  absl::MutexLock lock(&mu_);
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  found->second.interrupted = true;
  const uint32_t opcode = found->second.request.opcode;
  uint32_t& patience = found->second.patience;
  if (opcode == FUSE_IOCTL) patience = 0;
  patience = std::min(patience, opcode == FUSE_SETLKW ? kLockPatience : kPatience);
}

void CallWatch::AllowInterrupt(uint32_t caller) {
  absl::MutexLock lock(&mu_);
  for (auto& [id, call] : calls_) {
    if (call.request.thread == caller && call.request.opcode == FUSE_IOCTL)
      call.ends_at_any_signal = true;
  }
}

void CallWatch::Keep(uint64_t call, std::string message) {
  absl::MutexLock lock(&mu_);
  const auto found = calls_.find(call);
  if (found != calls_.end()) found->second.kept = std::move(message);
}

// The kernel sends an interrupt only once, so a call that it ends must end here.
Result<std::vector<std::string>> CallWatch::ListKept(uint64_t except) {
  std::vector<std::string> kept;
  absl::MutexLock lock(&mu_);
  for (const auto& [id, call] : calls_) {
    if (id == except) continue;
    const bool is_ending =
        call.interrupted && (call.ends_at_any_signal || call.request.opcode == FUSE_SETLKW);
    if (call.kept.empty() || is_ending) {
      return Fail(ErrorCode::kBusy, "a call of process {} has not finished", call.request.thread);
    }
    kept.push_back(call.kept);
  }
  return kept;
}

std::vector<uint64_t> CallWatch::TakeAbandoned() {
  std::vector<std::pair<uint64_t, Call>> waiting;
  {
    absl::MutexLock lock(&mu_);
    for (auto& [id, call] : calls_) {
      if (call.patience > 0) --call.patience;
      if (call.patience > 0) continue;
      waiting.emplace_back(id, call);
      if (call.interrupted) continue;
      call.patience = static_cast<uint32_t>(calls_.size() / kQuietCallersPerLook);
    }
  }
  std::vector<uint64_t> abandoned;
  for (const auto& [id, call] : waiting) {
    if ((call.interrupted && call.ends_at_any_signal) ||
        WasKilled(call.request.thread).value_or(call.interrupted))
      abandoned.push_back(id);
    // Any signal ends the wait for a lock, even if a hard mount cannot reach a metaserver.
    if (call.interrupted && call.request.opcode == FUSE_SETLKW) call.cancellation->Cancel();
  }
  absl::MutexLock lock(&mu_);
  // Those that were answered meanwhile are gone from the table.
  std::erase_if(abandoned, [this](uint64_t id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const auto call = calls_.extract(id);
    if (call.empty()) return true;
    call.mapped().cancellation->Cancel();
    abandoned_[id].request = call.mapped().request;
    return false;
  });
  return abandoned;
}

void CallWatch::CancelAll() {
  absl::MutexLock lock(&mu_);
  for (const auto& [id, call] : calls_) call.cancellation->Cancel();
}

void CallWatch::Run(int descriptor, std::function<void()> on_disconnect) {
  pthread_setname_np(pthread_self(), "fuse-watch");
  for (;;) {
    {
      absl::MutexLock lock(&stop_mu_);
      if (AwaitUntil(stop_mu_, absl::Condition(&stopping_), Deadline::After(kLookEvery))) return;
    }
    for (const uint64_t call : TakeAbandoned()) AnswerInterrupted(descriptor, call);
    if (!IsDisconnected(descriptor)) continue;
    CancelAll();
    if (on_disconnect) std::exchange(on_disconnect, nullptr)();
  }
}

}  // namespace cairn::fuse
