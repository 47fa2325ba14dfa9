// The reply to a MountCall (common/mount_request.h), which its program fetches in parts.
#pragma once

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/mount_request.h"
#include "common/status.h"

namespace cairn::fuse {

// Thread-safe.
class CallReply {
 public:
  ~CallReply() { all_bytes_ -= bytes_.size(); }

  // Drops what is left of the last reply, and returns the number of the new call.
  uint64_t BeginCall() {
    absl::MutexLock lock(&mu_);
    Replace("");
    return ++calls_;
  }

  // Returns the first part, and keeps the rest. Processes may share the descriptor, and an
  // interrupted call ends late, so only the newest call may have a rest.
  MountCall Finish(uint64_t call, Result<std::string> reply) {
    absl::MutexLock lock(&mu_);
    if (reply && reply->size() > sizeof(MountCall::bytes)) {
      if (call == calls_ && all_bytes_ <= kMostBytes) {
        Replace(*std::move(reply));
        return TakePartLocked();
      }
      reply = Fail(Status(ErrorCode::kBusy, call == calls_
                                                ? "the mount has too many unread replies"
                                                : "the descriptor is in use by another call"));
    }
    MountCall part;
    part.code = static_cast<uint32_t>(internal::StatusOf(reply).code());
    const std::string bytes = reply ? *std::move(reply) : reply.error().message();
    part.size = static_cast<uint32_t>(bytes.copy(part.bytes.data(), part.bytes.size()));
    return part;
  }

  MountCall TakePart() {
    absl::MutexLock lock(&mu_);
    return TakePartLocked();
  }

  bool HasUnread() {
    absl::MutexLock lock(&mu_);
    return taken_ < bytes_.size();
  }
  // The parts that have yet to be fetched, for a handover.
  std::string Unread() {
    absl::MutexLock lock(&mu_);
    return bytes_.substr(taken_);
  }
  void SetUnread(std::string bytes) {
    absl::MutexLock lock(&mu_);
    Replace(std::move(bytes));
  }

 private:
  static constexpr size_t kMostBytes = 512u << 20;

  MountCall TakePartLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    MountCall part;
    part.size = static_cast<uint32_t>(bytes_.copy(part.bytes.data(), part.bytes.size(), taken_));
    taken_ += part.size;
    part.left = static_cast<uint32_t>(bytes_.size() - taken_);
    if (part.left == 0) Replace("");
    return part;
  }

  void Replace(std::string bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    all_bytes_ += bytes.size() - bytes_.size();
    bytes_.swap(bytes);
    taken_ = 0;
  }

  static inline std::atomic<size_t> all_bytes_{0};  // All descriptors of the mount keep so many.
  absl::Mutex mu_;
  uint64_t calls_ ABSL_GUARDED_BY(mu_) = 0;
  std::string bytes_ ABSL_GUARDED_BY(mu_);
  size_t taken_ ABSL_GUARDED_BY(mu_) = 0;
};

// A reply may come when the FUSE session is gone, and its request with it. Thread-safe.
class ReplyGate {
 public:
  template <typename Reply>
  void IfOpen(const Reply& reply) {
    absl::ReaderMutexLock lock(&mu_);
    if (is_open_) reply();
  }
  void Close() {
    absl::MutexLock lock(&mu_);
    is_open_ = false;
  }

 private:
  absl::Mutex mu_;
  bool is_open_ ABSL_GUARDED_BY(mu_) = true;
};

}  // namespace cairn::fuse
