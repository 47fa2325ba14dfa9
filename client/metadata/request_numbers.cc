#include "client/metadata/request_numbers.h"

#include <algorithm>

#include "common/backoff.h"

namespace cairn::client {

namespace {
constexpr uint64_t kMostSince = 1u << 15;  // This is half of the metaserver's limit.
}

RequestNumbers::RequestNumbers() {
  WallTime now = SystemClock().WallNow();
  next_ = static_cast<uint64_t>(now.seconds) * 1'000'000'000 + now.nanoseconds;
}

RequestNumbers::Number RequestNumbers::Begin() {
  absl::MutexLock lock(&mu_);
  uint64_t sequence = next_++;
  unanswered_.insert(sequence);
  return {sequence, *unanswered_.begin()};
}

void RequestNumbers::End(uint64_t sequence) {
  absl::MutexLock lock(&mu_);
  unanswered_.erase(sequence);
}

bool RequestNumbers::AwaitRoom(const Deadline& deadline) {
  absl::MutexLock lock(&mu_);
  const auto has_room = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return unanswered_.empty() || next_ - *unanswered_.begin() < kMostSince;
  };
  return AwaitUntil(mu_, has_room, deadline);
}

uint64_t RequestNumbers::SkipTo(uint64_t least) {
  absl::MutexLock lock(&mu_);
  return next_ = std::max(next_, least);
}

void HeldNumber::Renew() {
  numbers_.End(id_.sequence());
  Begin();
}

void HeldNumber::Begin() {
  const RequestNumbers::Number number = numbers_.Begin();
  id_.set_sequence(number.sequence);
  id_.set_lowest_unanswered(number.lowest_unanswered);
}

}  // namespace cairn::client
