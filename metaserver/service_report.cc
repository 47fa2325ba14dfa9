#include "metaserver/service_report.h"

#include <string>

namespace cairn {
namespace {

std::string PartInGroupText(const RaftNodeStatus& node) {
  if (!node.trouble.empty()) return node.trouble;
  if (node.core.role == raft::RoleKind::kLeader) return "leader";
  if (node.core.role != raft::RoleKind::kFollower || node.core.leader == ServerId()) {
    return "waiting for a leader";
  }
  return fmt::format("following metaserver {}", node.core.leader);
}

}  // namespace

ServiceReport ReportOf(const RaftNodeStatus& node, uint64_t progress) {
  if (!node.in_group) return {"waiting for 'cairn cluster init' or 'cairn meta add'", progress};
  return {fmt::format("metaserver {}: {}", node.self, PartInGroupText(node)), progress};
}

}  // namespace cairn
