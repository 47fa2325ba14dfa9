#include "chunkserver/replication/peers/peer_health.h"

#include <algorithm>

#include "cairn/v1/chunk.pb.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn {

void PeerHealth::Answered(PlacementGroup& group, ServerId server) {
  group.NoteAnswer(server);
  absl::MutexLock lock(&mu_);
  peers_[server].unreachable = false;
}

void PeerHealth::Failed(PlacementGroup& group, Epoch epoch, ServerId server, const Status& status) {
  const bool unreachable = IsPeerUnreachable(status.code());
  if (status.code() == ErrorCode::kNoSpace) NoteSpace(server, 0, true);
  {
    absl::MutexLock lock(&mu_);
    Peer& peer = peers_[server];
    peer.unreachable = unreachable && clock_.Now() >= peer.busy_until;
  }
  if (!group.NoteFailure(server, status, clock_.Now())) return;
  // A connection that is full refuses like a broken one, and kBusy says that an earlier write is
  // late. The epoch can also change while a call waits for the disk.
  const bool may_be_busy = (unreachable || (IsPeerLagging(status.code()) && WasBusy(server))) &&
                           !group.IsPastExcuse(server, clock_.Now());
  const v1::MemberFault fault = unreachable ? v1::FAULT_UNREACHABLE : v1::FAULT_ANSWERED_ERROR;
  workers_.Submit(
      [this, id = group.id(), epoch, server, fault, may_be_busy, reason = status.ToString()] {
        if (may_be_busy && IsOnlyBusy(server)) return;
        LOG_WARN("reporting a replica that did not complete a write group={} server={} reason={}",
                 id, server, reason);
        reports_.ReportMember(id, epoch, server, fault, reason);
      });
}

// Many groups may ask about one silent server at once, and each question holds a thread.
bool PeerHealth::IsOnlyBusy(ServerId server) {
  constexpr Duration kAskBusyDeadline = std::chrono::milliseconds(500);
  {
    absl::MutexLock lock(&mu_);
    if (clock_.Now() < peers_[server].not_busy_until) return false;
  }
  const auto answer = network_.Call<v1::SyncChunksResponse>(
      server, v1::CHUNK_SYNC_REPLICA, v1::SyncChunksRequest(), Deadline::After(kAskBusyDeadline));
  const bool is_busy = answer.has_value() && (answer->busy() || own_queue_.IsOverloaded());
  absl::MutexLock lock(&mu_);
  Peer& peer = peers_[server];
  peer.busy_until = is_busy ? clock_.Now() + kRememberedFor : BootTime();
  if (is_busy) peer.unreachable = false;
  if (!is_busy) peer.not_busy_until = clock_.Now() + MemberFailures::kReportAfter;
  return is_busy;
}

bool PeerHealth::WasBusy(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found != peers_.end() && clock_.Now() < found->second.busy_until;
}

void PeerHealth::NoteLatency(Duration latency) {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  if (latency < peak_latency_ && now < peak_until_) return;
  peak_latency_ = latency;
  peak_until_ = now + kRememberedFor;
}

Duration PeerHealth::PatienceWith(ServerId server) const {
  constexpr int kTimesThePeak = 8;
  if (WasBusy(server)) return kMaxPatience;
  absl::MutexLock lock(&mu_);
  if (clock_.Now() >= peak_until_) return kMinPatience;
  return std::clamp(kTimesThePeak * peak_latency_, kMinPatience, kMaxPatience);
}

void PeerHealth::NoteChainBroken(ServerId server) {
  absl::MutexLock lock(&mu_);
  peers_[server].unchained_until = clock_.Now() + kRememberedFor;
}

bool PeerHealth::MayChain(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found == peers_.end() || clock_.Now() >= found->second.unchained_until;
}

bool PeerHealth::WasUnreachable(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found != peers_.end() && found->second.unreachable;
}

void PeerHealth::NoteSpace(ServerId server, uint64_t available_bytes, bool near_full,
                           bool has_mapped_reserve) {
  absl::MutexLock lock(&mu_);
  Peer& peer = peers_[server];
  peer.available_bytes = available_bytes;
  peer.near_full = near_full;
  peer.has_mapped_reserve = has_mapped_reserve;
  peer.space_heard = clock_.Now();
}

bool PeerHealth::IsFull(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found != peers_.end() && found->second.available_bytes == 0;
}

bool PeerHealth::IsNearFull(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found != peers_.end() && found->second.near_full;
}

bool PeerHealth::HasMappedReserve(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found != peers_.end() && found->second.has_mapped_reserve;
}

bool PeerHealth::IsSpaceRecent(ServerId server) const {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found != peers_.end() && now - found->second.space_heard < kAskSpaceEvery;
}

bool PeerHealth::ShouldAskSpace(ServerId server) {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  Peer& peer = peers_[server];
  if (now - std::max(peer.space_heard, peer.space_asked) < kAskSpaceEvery) return false;
  peer.space_asked = now;
  return true;
}

}  // namespace cairn
