#include "chunkserver/replication/recovery/piece_pacer.h"

#include <algorithm>

#include "common/await.h"

namespace cairn {
namespace {

// A lane that waits looks so often whether its backfill is still wanted.
constexpr Duration kLaneCheckPeriod = std::chrono::milliseconds(500);

}  // namespace

Status PiecePacer::Send(const std::function<Result<SentPiece>()>& send) {
  parts_.disk.queue().YieldToClients();
  RETURN_IF_ERROR(BeginPiece());
  const BootTime began = clock_.Now();
  const Result<SentPiece> sent = send();
  const Duration took = clock_.Now() - began;
  if (!sent.has_value()) Abort(sent.error());
  {
    absl::MutexLock lock(&mu_);
    --in_flight_;
    was_quick_ = took < kQuickPiece;
  }
  RETURN_IF_ERROR(sent);
  if (sent->tells_delay) parts_.disk.throttle().NotePiece(sent->bytes, took);
  return RestAfter(*sent, began);
}

Status PiecePacer::Charge(uint64_t bytes) {
  return RestAfter({.bytes = bytes}, clock_.Now());
}

void PiecePacer::Abort(const Status& status) {
  absl::MutexLock lock(&mu_);
  if (failure_.ok()) failure_ = status;
}

Status PiecePacer::failure() const {
  absl::MutexLock lock(&mu_);
  return failure_;
}

Status PiecePacer::BeginPiece() {
  const auto has_room = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return in_flight_ == 0 || was_quick_;
  };
  while (true) {
    RETURN_IF_ERROR(CheckGoesOn());
    absl::MutexLock lock(&mu_);
    if (!AwaitUntil(mu_, has_room, Deadline::After(kLaneCheckPeriod))) continue;
    if (failure_.ok()) ++in_flight_;
    return failure_;
  }
}

Status PiecePacer::RestAfter(const SentPiece& piece, BootTime began) {
  Duration rest = piece.rest;
  if (piece.is_from_here && piece.bytes > 0) {
    CopyThrottle& throttle = parts_.disk.throttle();
    const uint64_t rate = parts_.table.settings().copy_bytes_per_second();
    rest = std::max(rest, throttle.ChargeSending(piece.bytes, throttle.CostOf(piece.bytes), rate));
  }
  while (true) {
    const Duration left = began + rest - clock_.Now();
    if (left <= Duration::zero()) return OkStatus();
    RETURN_IF_ERROR(CheckGoesOn());
    if (!parts_.workers.background.Pause(std::min(left, kLaneCheckPeriod))) {
      return Status::Error(ErrorCode::kCancelled, "this server is shutting down");
    }
  }
}

Status PiecePacer::CheckGoesOn() const {
  RETURN_IF_ERROR(failure());
  return internal::StatusOf(parts_.table.CheckLeaseAndEpoch(row_->id, row_->epoch));
}

}  // namespace cairn
