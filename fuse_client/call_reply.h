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

  // Replaces what is left of the last reply.
  void Keep(Result<std::string> reply) {
    if (reply && reply->size() > sizeof(MountCall::bytes) && all_bytes_ > kMostBytes) {
      reply = Fail(ErrorCode::kBusy, "the mount holds too many replies that nobody has fetched");
    }
    absl::MutexLock lock(&mu_);
    code_ = reply ? ErrorCode::kOk : reply.error().code();
    reply ? Replace(*std::move(reply)) : Replace(reply.error().message());
  }

  void TakePart(MountCall& part) {
    absl::MutexLock lock(&mu_);
    part.code = static_cast<uint32_t>(code_);
    part.size = static_cast<uint32_t>(bytes_.copy(part.bytes.data(), part.bytes.size(), taken_));
    taken_ += part.size;
    part.left = static_cast<uint32_t>(bytes_.size() - taken_);
    if (part.left == 0) Replace("");
  }

 private:
  static constexpr size_t kMostBytes = 512u << 20;

  void Replace(std::string bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    all_bytes_ += bytes.size() - bytes_.size();
    bytes_.swap(bytes);
    taken_ = 0;
  }

  static inline std::atomic<size_t> all_bytes_{0};  // All descriptors of the mount keep so many.
  absl::Mutex mu_;
  ErrorCode code_ ABSL_GUARDED_BY(mu_) = ErrorCode::kOk;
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
