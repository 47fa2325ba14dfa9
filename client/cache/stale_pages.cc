#include "client/cache/stale_pages.h"

#include <unistd.h>

#include <algorithm>

#include "common/await.h"

namespace cairn::client {

namespace {

constexpr uint64_t kPagesPerEntry = 64;

uint64_t BitOf(uint64_t page) {
  return uint64_t{1} << (page % kPagesPerEntry);
}

}  // namespace

uint64_t PageBytes() {
  static const auto kPageBytes = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return kPageBytes;
}

void Lapses::OnReply(BootTime sent, uint64_t term) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  if (now - sent >= timing::kMountLease) return;  // The reply is from before the lapse.
  if (now - heard_ >= timing::kMountLease) {
    ++ended_;
    last_counts_ = true;
  }
  if (term != term_) last_counts_ = false;
  term_ = term;
  heard_ = std::max(heard_, sent);
}

Lapses::Renewal Lapses::LastRenewal() const {
  absl::MutexLock lock(&mu_);
  return {heard_, term_};
}

void Lapses::Inherit(Renewal renewal) {
  absl::MutexLock lock(&mu_);
  heard_ = renewal.sent;
  term_ = renewal.term;
}

uint64_t Lapses::Latest() const {
  absl::MutexLock lock(&mu_);
  if (clock_.Now() - heard_ >= timing::kMountLease) return ended_ + 1;
  return last_counts_ ? ended_ : 0;
}

bool Lapses::AwaitEnd(uint64_t lapse, Deadline deadline) const {
  absl::MutexLock lock(&mu_);
  const auto has_ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return ended_ >= lapse; };
  return AwaitUntil(mu_, has_ended, deadline);
}

void StalePages::OnOpenForMapping(uint64_t lapse) {
  absl::MutexLock lock(&mu_);
  if (settled_ == kNotMapped) settled_ = lapse;
}

void StalePages::OnFilled(uint64_t lapse, ByteRange bytes) {
  const uint64_t first = (bytes.begin + PageBytes() - 1) / PageBytes();
  const uint64_t end = bytes.end / PageBytes();
  absl::MutexLock lock(&mu_);
  if (lapse <= settled_ || lapse < filled_since_) return;
  if (lapse > filled_since_) filled_.clear();
  filled_since_ = lapse;
  for (uint64_t page = first; page < end; ++page) filled_[page / kPagesPerEntry] |= BitOf(page);
}

void StalePages::OnForeignWrite(uint64_t lapse) {
  absl::MutexLock lock(&mu_);
  if (lapse > settled_) written_ = std::max(written_, lapse);
}

void StalePages::Settle(uint64_t lapse) {
  absl::MutexLock lock(&mu_);
  if (lapse > written_) settled_ = std::max(settled_, lapse);
}

bool StalePages::IsInDoubt(uint64_t lapse, ByteRange bytes) const {
  absl::MutexLock lock(&mu_);
  return lapse != written_ && HasOldPage(lapse, bytes);
}

bool StalePages::IsStale(uint64_t lapse, ByteRange bytes) const {
  absl::MutexLock lock(&mu_);
  return lapse == written_ && HasOldPage(lapse, bytes);
}

bool StalePages::HasOldPage(uint64_t lapse, ByteRange bytes) const {
  if (lapse <= settled_) return false;
  if (lapse > filled_since_) return true;
  for (uint64_t page = bytes.begin / PageBytes(); page * PageBytes() < bytes.end; ++page) {
    const auto entry = filled_.find(page / kPagesPerEntry);
    if (entry == filled_.end() || (entry->second & BitOf(page)) == 0) return true;
  }
  return false;
}

}  // namespace cairn::client
