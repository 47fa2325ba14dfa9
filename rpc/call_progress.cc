#include "rpc/call_progress.h"

#include <algorithm>

namespace cairn {
namespace {

constexpr int kReviewsPerTimeout = 8;
constexpr Duration kMaxNetworkDelay = std::chrono::seconds(5);

}  // namespace

void CallProgress::NoteKeepAlive(BootTime now) {
  if (restarts_) last_progress_ = now;
}

void CallProgress::Review(const ConnectionProgress& connection, BootTime now) {
  reviewed_ = now;
  if (!restarts_) return;
  network_delay_ = std::min(2 * connection.round_trip, kMaxNetworkDelay);
  const bool is_sending = connection.delivered > connection.delivered_before &&
                          connection.delivered_before < request_end_;
  const bool is_receiving =
      connection.received_bulk_data && connection.highest_answered_id < id_ + kMaxOvertakingCalls;
  // The progress is dated to the start of the interval, unless this review is very late. A frozen
  // server, whose host acknowledges the request immediately, therefore gets no extra time.
  if (is_sending || is_receiving || connection.lowest_answered_id < id_) {
    last_progress_ = std::max({last_progress_, connection.since, now + -timeout_ / 2});
  }
}

BootTime CallProgress::NextReview() const {
  return restarts_ ? std::min(Expiry(), reviewed_ + timeout_ / kReviewsPerTimeout) : Expiry();
}

}  // namespace cairn
