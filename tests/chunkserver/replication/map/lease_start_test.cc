// From when on a lease counts.
#include <gtest/gtest.h>

#include "chunkserver/replication/map/cluster_link.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

constexpr Duration kOnItsWay = std::chrono::seconds(1);

// Its answers to heartbeats are late.
class SlowMetaserver final : public MetaserverCaller {
 public:
  explicit SlowMetaserver(ManualClock& clock) : clock_(clock) {}
  Status Call(const std::string& method, const google::protobuf::MessageLite&,
              google::protobuf::MessageLite& response, Deadline) override {
    if (method == "/cairn.v1.Cluster/Join") {
      dynamic_cast<v1::JoinResponse&>(response).set_server(4);
    } else {
      clock_.Advance(kOnItsWay);
    }
    return OkStatus();
  }
  void Learn(const MetaserverList&) override {}

 private:
  ManualClock& clock_;
};

TEST(RuleC1, ALeaseCountsFromWhenItWasAskedFor) {
  ManualClock clock;
  GroupTable table(clock);
  SlowMetaserver metaserver(clock);
  ClusterLink link(table, clock, metaserver);
  ClusterLinkOptions options;
  options.joined = [](const std::string&, ServerId) { return OkStatus(); };
  options.vitals = [] { return v1::HeartbeatRequest(); };
  options.refused = [](const Status&) {};
  link.SetOptions(std::move(options));
  link.Start();
  ASSERT_TRUE(Eventually([&] { return table.CheckLease().ok(); }));
  link.Stop();
  EXPECT_TRUE(table.CheckLease().ok());
  clock.Advance(timing::kChunkLease - kOnItsWay);
  EXPECT_EQ(table.CheckLease().code(), ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace cairn
