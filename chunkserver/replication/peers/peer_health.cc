#include "chunkserver/replication/peers/peer_health.h"

#include <algorithm>

#include "common/logging.h"

namespace cairn {

void PeerHealth::Answered(PlacementGroup& group, ServerId server) {
  group.NoteAnswer(server);
  absl::MutexLock lock(&mu_);
  peers_[server].unreachable = false;
}

void PeerHealth::Failed(PlacementGroup& group, Epoch epoch, ServerId server, const Status& status) {
  const bool unreachable = IsUnreachable(status);
  if (status.code() == ErrorCode::kNoSpace) NoteSpace(server, 0, true);
  {
    absl::MutexLock lock(&mu_);
    peers_[server].unreachable = unreachable;
  }
  if (!group.NoteFailure(server, status, clock_.Now())) return;
  LOG_WARN("member does not finish a write, reporting it group={} server={} reason={}", group.id(),
           server, status);
  const v1::MemberFault fault = unreachable ? v1::FAULT_UNREACHABLE : v1::FAULT_ANSWERED_ERROR;
  workers_.Submit([this, id = group.id(), epoch, server, fault, reason = status.ToString()] {
    reports_.ReportMember(id, epoch, server, fault, reason);
  });
}

bool PeerHealth::WasUnreachable(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto found = peers_.find(server);
  return found != peers_.end() && found->second.unreachable;
}

void PeerHealth::NoteSpace(ServerId server, uint64_t available_bytes, bool near_full) {
  absl::MutexLock lock(&mu_);
  Peer& peer = peers_[server];
  peer.available_bytes = available_bytes;
  peer.near_full = near_full;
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
