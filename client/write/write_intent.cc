#include "client/write/write_intent.h"

#include <algorithm>

namespace cairn::client {

IntentState WriteIntent::state() const {
  if (tainted_ || failed_end_) return IntentState::kTainted;
  return active_ ? IntentState::kActive : IntentState::kNone;
}

void WriteIntent::BeginWithNewFile() {
  Begin();
  AddReserved(0, kChunksOfNewFile);
}

std::vector<Segment> WriteIntent::TakeReady(uint32_t chunk_size, uint64_t committed_size) {
  std::vector<Segment> ready;
  for (Segment& frame : std::exchange(waiting_, {})) {
    const bool may_go =
        frame.end() <= committed_size || Covers(static_cast<uint32_t>(frame.offset / chunk_size));
    (may_go ? ready : waiting_).push_back(std::move(frame));
  }
  return ready;
}

std::optional<v1::ChunkRun> WriteIntent::BeginReserve(uint32_t chunk_size) {
  if (waiting_.empty() || requested_ || ending_) return std::nullopt;
  const uint64_t first = waiting_.front().offset / chunk_size;
  const uint64_t count =
      std::clamp<uint64_t>(reserved_.count(), kChunksOfNewFile, kMaxExtendChunks);
  requested_.emplace();
  requested_->set_first(static_cast<uint32_t>(first));
  requested_->set_count(static_cast<uint32_t>(std::min(count, kMaxChunks - first)));
  Begin();  // The request may run even if its reply never comes.
  return requested_;
}

void WriteIntent::Reserved() {
  if (!requested_) return;  // The frames were refused meanwhile.
  AddReserved(requested_->first(), EndOfRun(*requested_));
  requested_.reset();
}

std::vector<Segment> WriteIntent::Refused() {
  requested_.reset();
  return std::exchange(waiting_, {});
}

bool WriteIntent::EndWithCommit() {
  if (!active_ || requested_ || tainted_) return false;
  reserved_.Clear();
  ending_ = true;
  return true;
}

void WriteIntent::CommitAnswered(bool accepted) {
  if (!std::exchange(ending_, false) || !accepted) return;
  active_ = false;
  failed_end_.reset();
}

void WriteIntent::OnWriteFailed(uint64_t end) {
  if (active_) failed_end_ = std::max(failed_end_.value_or(0), end);
}

void WriteIntent::OnTruncated() {
  if (failed_end_) failed_end_ = 0;
}

}  // namespace cairn::client
