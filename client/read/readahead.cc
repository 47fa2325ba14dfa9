#include "client/read/readahead.h"

#include <algorithm>
#include <utility>

#include "client/window.h"
#include "common/await.h"
#include "common/block_range.h"
#include "common/call_trace.h"

namespace cairn::client {

namespace {

// A sequence of reads starts with this much readahead. Each read doubles it, up to the mount's
// limit. A read elsewhere ends the sequence.
constexpr uint64_t kFirstReadaheadBytes = 256u << 10;
// The kernel sends up to this many neighbouring reads side by side, in any order.
constexpr uint64_t kReadsOutOfOrder = 4;
// The kernel has taken what lies this far behind a sequential read.
constexpr uint64_t kKeepBehind = 2 * kWindowBytes;
// The mount asks the kernel to read this far ahead, and it has two such stretches under way.
constexpr uint64_t kKernelReadaheadBytes = 4 * kWindowBytes;
// Once the kernel streams whole windows, any two of its reads may lie this far apart.
constexpr uint64_t kStreamDisorder = 2 * kKernelReadaheadBytes + kWindowBytes;
// A stream ends with so many smaller reads in a row.
constexpr int kSmallerReadsInStream = 8;

}  // namespace

ReadaheadPolicy::Plan ReadaheadPolicy::OnRelease() {
  absl::MutexLock lock(&mu_);
  return {0, kept_begin_, kept_end_};
}

ReadaheadPolicy::Plan ReadaheadPolicy::OnRead(uint64_t offset, uint64_t length,
                                              uint64_t max_bytes) {
  absl::MutexLock lock(&mu_);
  const uint64_t near = stream_reads_ > 0 ? kStreamDisorder : kReadsOutOfOrder * length;
  bool sequential = offset <= next_offset_ + near && offset + near >= next_offset_;
  if (!sequential) {
    Plan plan{0, kept_begin_, kept_end_};
    next_offset_ = offset + length;
    ahead_ = 0;
    stream_reads_ = 0;
    kept_begin_ = kept_end_ = WindowStart(offset);
    return plan;
  }
  next_offset_ = std::max(next_offset_, offset + length);
  ahead_ = std::min(max_bytes, ahead_ == 0 ? kFirstReadaheadBytes : ahead_ * 2);
  kept_end_ = std::max(kept_end_, next_offset_ + ahead_);
  const bool streams = length == kWindowBytes && ahead_ >= 2 * kKernelReadaheadBytes;
  stream_reads_ = streams ? kSmallerReadsInStream : std::max(stream_reads_ - 1, 0);
  const uint64_t behind = stream_reads_ > 0 ? kStreamDisorder : kKeepBehind;
  kept_begin_ = std::min(kept_begin_, WindowStart(offset));
  const uint64_t passed = WindowStart(offset - std::min(offset, behind));
  Plan plan{ahead_, kept_begin_, std::max(passed, kept_begin_)};
  kept_begin_ = plan.drop_end;
  return plan;
}

ReadaheadWindow::ReadaheadWindow(uint64_t offset, size_t length, ByteCounter total)
    : offset_(offset), length_(length), total_(std::move(total)) {
  *total_ += length_;
}

void ReadaheadWindow::SetReads(std::vector<std::weak_ptr<HedgedRead>> reads) {
  absl::MutexLock lock(&mu_);
  reads_ = std::move(reads);
  requested_ = true;
}

void ReadaheadWindow::Complete(std::optional<UnverifiedBlocks> blocks) {
  absl::MutexLock lock(&mu_);
  requested_ = complete_ = true;
  blocks_ = std::move(blocks);
}

Payload ReadaheadWindow::Take(uint64_t begin, uint64_t end, Deadline deadline) {
  if (begin < offset_ || end > offset_ + length_) return {};
  std::vector<std::weak_ptr<HedgedRead>> reads;
  {
    absl::MutexLock lock(&mu_);
    if (AwaitUntil(mu_, absl::Condition(&requested_), deadline) && !complete_) reads = reads_;
  }
  for (const std::weak_ptr<HedgedRead>& pending : reads) {
    const std::shared_ptr<HedgedRead> read = pending.lock();
    if (read == nullptr) continue;
    const ScopedWait waiting(WaitCause::kChunkserver);
    if (!read->Await(deadline).has_value()) return {};
  }
  absl::MutexLock lock(&mu_);
  if (!AwaitUntil(mu_, absl::Condition(&complete_), deadline) || !blocks_) return {};
  const size_t at = BlockStart(begin) - offset_;
  const std::vector<uint32_t> crcs =
      PieceCrcs(blocks_->bytes.bytes().subspan(at, BlockEnd(end) - BlockStart(begin)), 0);
  const size_t first = at / kBlockSize;
  const bool matches = blocks_->crcs.size() >= first + crcs.size() &&
                       std::equal(crcs.begin(), crcs.end(), blocks_->crcs.data() + first);
  return matches ? blocks_->bytes.Slice(begin - offset_, end - begin) : Payload();
}

ReadaheadWindowPtr ReadaheadCache::Find(uint64_t offset) const {
  absl::MutexLock lock(&mu_);
  const auto found = windows_.find(WindowStart(offset));
  return found == windows_.end() ? nullptr : found->second;
}

uint64_t ReadaheadCache::Ticket() const {
  absl::MutexLock lock(&mu_);
  return invalidations_;
}

bool ReadaheadCache::Add(uint64_t ticket, const ReadaheadWindowPtr& window) {
  absl::MutexLock lock(&mu_);
  if (ticket != invalidations_ || bytes_ + window->length() > max_bytes_) return false;
  if (!windows_.try_emplace(WindowStart(window->offset()), window).second) return false;
  bytes_ += window->length();
  return true;
}

void ReadaheadCache::Invalidate(uint64_t begin, uint64_t end) {
  absl::MutexLock lock(&mu_);
  ++invalidations_;
  Erase(begin, end);
}

void ReadaheadCache::Evict(uint64_t begin, uint64_t end) {
  absl::MutexLock lock(&mu_);
  Erase(begin, end);
}

void ReadaheadCache::Erase(uint64_t begin, uint64_t end) {
  if (begin >= end) return;
  auto window = windows_.lower_bound(WindowStart(begin));
  while (window != windows_.end() && window->first < end) {
    bytes_ -= window->second->length();
    window = windows_.erase(window);
  }
}

}  // namespace cairn::client
