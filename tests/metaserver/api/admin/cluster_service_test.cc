#include "metaserver/api/admin/cluster_service.h"

#include "tests/metaserver/leader/disks/cluster_fixture.h"
#include "tests/metaserver/leader/disks/fake_call.h"

namespace cairn {
namespace {

class ClusterServiceTest : public ClusterFixture {
 protected:
  void SetUp() override {
    Build(3, 3);
    activations_.emplace(state_, *maps_, *registry_);
    RegisterClusterService(
        dispatcher_, *membership_, *activations_,
        [] { return std::vector<v1::MetaserverMember>(1); }, [] { return ServerId(1); });
  }
  // Each heartbeat asks for the whole map.
  Result<v1::HeartbeatsResponse> BeatTogether(const std::vector<uint32_t>& disks) {
    v1::HeartbeatsRequest request;
    for (const uint32_t disk : disks) {
      v1::HeartbeatRequest& heartbeat = *request.add_heartbeats();
      heartbeat.set_server(disk);
      heartbeat.set_incarnation(1);
      heartbeat.set_max_cluster_version(kMaxClusterVersion);
    }
    return Ask<v1::HeartbeatsResponse>(dispatcher_, v1::CLUSTER_HEARTBEATS, request);
  }

  std::optional<GroupActivation> activations_;
  Dispatcher dispatcher_;
};

TEST_F(ClusterServiceTest, AShunnedDiskGetsNoLeaseInABatchAndTheOthersDo) {
  registry_->Shun(ServerId(1), "for a test");
  const auto reply = BeatTogether({1, 2, 3});
  ASSERT_THAT(reply, IsOk());
  ASSERT_EQ(reply->answers_size(), 3);
  EXPECT_FALSE(reply->answers(0).has_response());
  EXPECT_EQ(reply->answers(1).response().metaservers_size(), 1);
  EXPECT_EQ(reply->answers(2).response().changes().groups_size(), Groups());
}

TEST_F(ClusterServiceTest, TheReplyToALargeBatchStillFitsAFrame) {
  const auto reply = BeatTogether(std::vector<uint32_t>(2000, 2));
  ASSERT_THAT(reply, IsOk());
  EXPECT_LT(reply->answers_size(), 2000);
  EXPECT_LT(reply->ByteSizeLong(), 3u << 20);
}

class UnfinalizedClusterTest : public ClusterFixture {};

TEST_F(UnfinalizedClusterTest, NoDiskOmitsItsUsageBeforeTheUpgradeIsFinalized) {
  Build(3, 3, kLargeMapClusterVersion - 1);
  EXPECT_EQ(Beat(1)->usage_pause_ms(), 0u);
}

}  // namespace
}  // namespace cairn
