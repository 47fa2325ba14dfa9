#include "client/cache/stale_pages.h"

#include <unistd.h>

#include <utility>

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

void StalePages::OnFilled(ByteRange bytes) {
  const uint64_t first = (bytes.begin + PageBytes() - 1) / PageBytes();
  const uint64_t end = bytes.end / PageBytes();
  absl::MutexLock lock(&mu_);
  for (std::optional<PageSet>* pages : {&since_recall_, &since_handover_, &current_}) {
    if (!pages->has_value()) continue;
    for (uint64_t page = first; page < end; ++page) (**pages)[page / kPagesPerEntry] |= BitOf(page);
  }
}

void StalePages::OnRecall() {
  absl::MutexLock lock(&mu_);
  since_recall_.emplace();
}

void StalePages::OnHandover() {
  absl::MutexLock lock(&mu_);
  if (since_recall_) since_handover_ = std::exchange(since_recall_, std::nullopt);
}

void StalePages::OnBlindHandover() {
  absl::MutexLock lock(&mu_);
  if (since_recall_) since_recall_->clear();
  since_handover_.emplace();
}

void StalePages::OnForeignWrite() {
  absl::MutexLock lock(&mu_);
  if (since_handover_) current_ = std::exchange(since_handover_, std::nullopt);
}

bool StalePages::IsInDoubt(ByteRange bytes) const {
  absl::MutexLock lock(&mu_);
  return Lacks(since_handover_, bytes);
}

bool StalePages::IsStale(ByteRange bytes) const {
  absl::MutexLock lock(&mu_);
  return Lacks(current_, bytes);
}

bool StalePages::Lacks(const std::optional<PageSet>& pages, ByteRange bytes) {
  if (!pages) return false;
  for (uint64_t page = bytes.begin / PageBytes(); page * PageBytes() < bytes.end; ++page) {
    const auto entry = pages->find(page / kPagesPerEntry);
    if (entry == pages->end() || (entry->second & BitOf(page)) == 0) return true;
  }
  return false;
}

}  // namespace cairn::client
