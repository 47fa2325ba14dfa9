#include "metaserver/service_report.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(MetaserverReportTest, TheStatusFollowsThePartInTheGroup) {
  RaftNodeStatus node;
  EXPECT_EQ(ReportOf(node, 7).status, "waiting for 'cairn cluster init' or 'cairn meta add'");
  EXPECT_EQ(ReportOf(node, 7).progress, 7u);
  node.in_group = true;
  node.self = ServerId(2);
  EXPECT_EQ(ReportOf(node, 0).status, "metaserver 2: waiting for a leader");
  node.core.leader = ServerId(3);
  EXPECT_EQ(ReportOf(node, 0).status, "metaserver 2: following metaserver 3");
  node.core.role = raft::RoleKind::kLeader;
  EXPECT_EQ(ReportOf(node, 0).status, "metaserver 2: leader");
  node.trouble = "it was removed from the group";
  EXPECT_EQ(ReportOf(node, 0).status, "metaserver 2: it was removed from the group");
}

}  // namespace
}  // namespace cairn
