// The reply to a MountCall (common/mount_request.h), which its program fetches in parts.
#pragma once

#include <algorithm>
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
  // Replaces what is left of the last reply.
  void Keep(Result<std::string> reply) {
    absl::MutexLock lock(&mu_);
    code_ = reply ? ErrorCode::kOk : reply.error().code();
    bytes_ = reply ? *std::move(reply) : reply.error().message();
    taken_ = 0;
  }

  void TakePart(MountCall& part) {
    absl::MutexLock lock(&mu_);
    part.code = static_cast<uint32_t>(code_);
    part.size = static_cast<uint32_t>(bytes_.copy(part.bytes.data(), part.bytes.size(), taken_));
    taken_ += part.size;
    part.left = static_cast<uint32_t>(bytes_.size() - taken_);
    if (part.left > 0) return;
    std::string().swap(bytes_);
    taken_ = 0;
  }

 private:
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
