#include "metaserver/leader/group/space_handover.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn {
namespace {

// Their ids count from 2, and their reserve is 256 MiB.
std::vector<v1::ListMetaserversResponse> FollowersWithMiB(const std::vector<uint64_t>& writable) {
  std::vector<v1::ListMetaserversResponse> followers(writable.size());
  for (uint32_t i = 0; i < writable.size(); ++i) {
    followers[i].set_server(i + 2);
    followers[i].set_role("follower");
    followers[i].set_disk_total_bytes(uint64_t{100} << 30);
    followers[i].set_disk_available_bytes(writable[i] << 20);
  }
  return followers;
}

TEST(SpaceHandoverTest, TheHealthyFollowerWithTheMostSpaceLeads) {
  auto followers = FollowersWithMiB({600, 900});
  EXPECT_EQ(ChooseLeaderWithSpace(followers, 3), ServerId(3));
  followers[1].add_findings();
  EXPECT_EQ(ChooseLeaderWithSpace(followers, 3), ServerId(2));
}

TEST(SpaceHandoverTest, ALaggingFollowerDoesNotLead) {
  auto followers = FollowersWithMiB({600, 900});
  EXPECT_FALSE(ChooseLeaderWithSpace(followers, 3, LogIndex(5000)));
  followers[0].set_last_index(4990);
  EXPECT_EQ(ChooseLeaderWithSpace(followers, 3, LogIndex(5000)), ServerId(2));
}

TEST(SpaceHandoverTest, AQuorumMustHaveSpace) {
  EXPECT_FALSE(ChooseLeaderWithSpace({}, 1));
  EXPECT_FALSE(ChooseLeaderWithSpace(FollowersWithMiB({900}), 3));
  EXPECT_FALSE(ChooseLeaderWithSpace(FollowersWithMiB({900, 500}), 3));
  EXPECT_TRUE(ChooseLeaderWithSpace(FollowersWithMiB({900, 900, 900, 0}), 5));
}

}  // namespace
}  // namespace cairn
