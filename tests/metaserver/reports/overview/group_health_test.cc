#include "metaserver/reports/overview/group_health.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

using ::testing::ElementsAre;

// Three voters, of which the first `answering` do.
v1::Overview GroupOfThree(uint32_t answering, bool led) {
  v1::Overview overview;
  overview.set_led(led);
  overview.mutable_group()->set_cluster_id("cluster");
  overview.mutable_group()->set_server(1);
  for (uint32_t id = 1; id <= 3; ++id) {
    v1::MetaserverInfo& member = *overview.mutable_group()->add_members();
    member.set_server(id);
    member.set_part("voter");
    if (id > answering) continue;
    v1::ListMetaserversResponse& says = *overview.add_members();
    says.set_server(id);
    says.set_role(id == 1 && led ? "leader" : "follower");
    says.mutable_time()->set_seconds(0);
  }
  return overview;
}

std::vector<std::string> GroupCodes(const v1::Overview& overview) {
  std::vector<std::string> codes;
  for (const auto& item : DiagnoseMetaserverGroup(overview)) codes.push_back(item.code());
  return codes;
}

TEST(GroupHealthTest, EachStageOfLosingMetaserversHasItsCode) {
  EXPECT_THAT(GroupCodes(GroupOfThree(3, true)), ElementsAre());
  EXPECT_THAT(GroupCodes(GroupOfThree(2, true)), ElementsAre("META_DOWN"));
  EXPECT_THAT(GroupCodes(GroupOfThree(2, false)), ElementsAre("META_NO_LEADER", "META_DOWN"));
  EXPECT_THAT(GroupCodes(GroupOfThree(1, false)),
              ElementsAre("META_NO_QUORUM", "META_NO_LEADER", "META_DOWN", "META_DOWN"));
  EXPECT_THAT(GroupCodes(v1::Overview()), ElementsAre("META_UNBORN"));
}

TEST(GroupHealthTest, AMemberThatTheLeaderHearsIsNotDown) {
  v1::Overview overview = GroupOfThree(2, true);
  overview.mutable_group()->mutable_members(2)->set_heard(true);
  EXPECT_THAT(GroupCodes(overview), ElementsAre());
}

TEST(GroupHealthTest, EveryMembersDiskAndClockAreJudged) {
  v1::Overview overview = GroupOfThree(3, true);
  overview.mutable_members(1)->set_disk_total_bytes(uint64_t{1} << 40);
  overview.mutable_members(2)->mutable_time()->set_seconds(3600);
  EXPECT_THAT(GroupCodes(overview), ElementsAre("META_FULL", "CLOCK_SKEW"));
}

}  // namespace
}  // namespace cairn
