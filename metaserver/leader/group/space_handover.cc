#include "metaserver/leader/group/space_handover.h"

#include <utility>
#include <vector>

#include "common/disk_room.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr uint64_t kMaxLagOfSuccessor = 100;  // In log entries.

}  // namespace

bool IsShortOfSpaceToLead(const DiskSpace& writable) {
  return writable.available_bytes < MetadataReserveOf(writable.total_bytes);
}

std::optional<ServerId> ChooseLeaderWithSpace(std::span<const v1::ListMetaserversResponse> others,
                                              size_t voter_count, LogIndex commit) {
  const v1::ListMetaserversResponse* best = nullptr;
  size_t with_space = 0;
  for (const v1::ListMetaserversResponse& other : others) {
    // The margin keeps similar disks from passing the lead back and forth.
    if (other.disk_available_bytes() <= 2 * MetadataReserveOf(other.disk_total_bytes())) continue;
    if (other.role() != "follower" || !other.trouble().empty()) continue;
    ++with_space;
    // Changes wait until the successor has caught up.
    if (!other.findings().empty() || other.last_index() + kMaxLagOfSuccessor < commit.value)
      continue;
    if (best == nullptr || other.disk_available_bytes() > best->disk_available_bytes())
      best = &other;
  }
  if (best == nullptr || with_space <= voter_count / 2) return std::nullopt;
  return ServerId(best->server());
}

void HandOverForSpace(RaftNode& node, const SuccessorWatch::Ask& ask) {
  const RaftNodeStatus status = node.Describe();
  if (status.core.leader != status.self) return;
  std::vector<v1::ListMetaserversResponse> others;
  for (const auto& [id, address] : status.core.membership.voters) {
    if (id == status.self) continue;
    auto answer = ask(address);
    if (answer && answer->server() == id.value) others.push_back(*std::move(answer));
  }
  const auto next =
      ChooseLeaderWithSpace(others, status.core.membership.voters.size(), status.core.commit);
  if (!next) return;
  const Status begun = node.TransferLeadership(*next);
  LOG_WARN("the disk is nearly full, transferring leadership server={} result={}", *next, begun);
}

}  // namespace cairn
