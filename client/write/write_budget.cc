#include "client/write/write_budget.h"

#include <algorithm>

#include "client/window.h"
#include "common/await.h"

namespace cairn::client {

WriteBudget::Request::Request(WriteBudget& budget, uint64_t bytes)
    : budget_(budget), bytes_(bytes) {
  absl::MutexLock lock(&budget_.mu_);
  budget_.waiting_.push_back(this);
}

WriteBudget::Request::~Request() {
  absl::MutexLock lock(&budget_.mu_);
  budget_.waiting_.remove(this);
}

bool WriteBudget::Request::Await(Deadline deadline) {
  const uint64_t target = budget_.drain_limit_();
  absl::MutexLock lock(&budget_.mu_);
  budget_.FollowTarget(target, 0);
  const auto may_take = [this]() ABSL_SHARED_LOCKS_REQUIRED(budget_.mu_) {
    return budget_.MayTake(bytes_, this);
  };
  if (!AwaitUntil(budget_.mu_, may_take, deadline)) return false;
  budget_.Take(bytes_);
  budget_.waiting_.remove(this);
  return true;
}

// After a link has slowed down, the limit falls a little slower than the buffer drains. Writers
// then go on at a quarter of the new rate, instead of stopping until the backlog is gone.
void WriteBudget::FollowTarget(uint64_t target, uint64_t released_bytes) {
  const uint64_t kept = std::min(limit_, used_ + 2 * kWindowBytes);
  const uint64_t lowered = kept - std::min(kept, released_bytes * 3 / 4);
  limit_ = std::min(std::max(target, lowered), memory_bytes_);
}

bool WriteBudget::MayTake(uint64_t bytes, const Request* request) const {
  if (used_ != 0 && used_ + bytes > limit_) return false;
  if (waiting_.empty() || waiting_.front() == request) return true;
  return waiting_.front()->overtaken_bytes_ + bytes < waiting_.front()->bytes_;
}

void WriteBudget::Take(uint64_t bytes) {
  used_ += bytes;
  if (!waiting_.empty()) waiting_.front()->overtaken_bytes_ += bytes;
}

bool WriteBudget::TryAcquire(uint64_t bytes) {
  const uint64_t target = drain_limit_();
  absl::MutexLock lock(&mu_);
  FollowTarget(target, 0);
  if (!MayTake(bytes, nullptr)) return false;
  Take(bytes);
  return true;
}

bool WriteBudget::TryAcquireUpTo(uint64_t bytes, uint64_t limit) {
  absl::MutexLock lock(&mu_);
  if (used_ + bytes > limit) return false;
  used_ += bytes;
  return true;
}

void WriteBudget::Release(uint64_t bytes) {
  const uint64_t target = drain_limit_();
  absl::MutexLock lock(&mu_);
  FollowTarget(target, bytes);
  used_ -= bytes;
}

uint64_t WriteBudget::used() const {
  absl::MutexLock lock(&mu_);
  return used_;
}

}  // namespace cairn::client
