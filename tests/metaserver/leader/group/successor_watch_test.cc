#include "metaserver/leader/group/successor_watch.h"

#include <gtest/gtest.h>

#include <map>

namespace cairn {
namespace {

// This is metaserver 1 of cluster "old". It follows 2, and the members listen at "a", "b" and "c".
class SuccessorWatchTest : public ::testing::Test {
 protected:
  SuccessorWatchTest() {
    status_.self = ServerId(1);
    status_.core.leader = ServerId(2);
    status_.core.membership.voters = {{ServerId(1), "a"}, {ServerId(2), "b"}, {ServerId(3), "c"}};
    Listen("b", "old", 2);
  }
  v1::ListMetaserversResponse& Listen(const std::string& address, const std::string& cluster,
                                      uint32_t server) {
    v1::ListMetaserversResponse& answer = answers_[address];
    answer.set_cluster_id(cluster);
    answer.set_server(server);
    return answer;
  }
  std::string Look() {
    asked_.clear();
    return watch_.FindSuccessor("old", status_);
  }

  RaftNodeStatus status_;
  std::map<std::string, v1::ListMetaserversResponse> answers_;
  std::string asked_;
  SuccessorWatch watch_{[this](const std::string& address) -> Result<v1::ListMetaserversResponse> {
    asked_ += address;
    if (!answers_.contains(address)) return Fail(ErrorCode::kUnavailable, "nobody listens");
    return answers_.at(address);
  }};
};

TEST_F(SuccessorWatchTest, AWholeGroupIsAskedOnce) {
  Listen("c", "old", 3);
  EXPECT_EQ(Look(), "");
  EXPECT_TRUE(watch_.has_seen_all());
  Look();
  EXPECT_EQ(asked_, "");
}

TEST_F(SuccessorWatchTest, RuleM10OnlyAClusterThatHasTakenTheDisksIsASuccessor) {
  EXPECT_EQ(Look(), "");
  Listen("c", "new", 3).add_replaced_clusters("other");
  EXPECT_EQ(Look(), "");
  EXPECT_FALSE(watch_.has_seen_all());
  Listen("c", "new", 3).add_replaced_clusters("old");
  EXPECT_EQ(Look(), "new");
}

TEST_F(SuccessorWatchTest, AMemberAtAnothersAddressDoesNotCountForIt) {
  Listen("c", "old", 2);
  Look();
  EXPECT_FALSE(watch_.has_seen_all());
}

TEST_F(SuccessorWatchTest, AMemberThatWasSeenIsAskedAgainWhenItIsMissed) {
  Listen("c", "old", 3);
  Look();
  Listen("c", "new", 1).add_replaced_clusters("old");
  status_.core.leader = ServerId(1);
  status_.core.peers = {{ServerId(2), LogIndex(), true}, {ServerId(3), LogIndex(), false}};
  EXPECT_EQ(Look(), "new");
  EXPECT_EQ(asked_, "c");
  status_.core.peers.clear();
  status_.core.leader = ServerId();
  EXPECT_EQ(Look(), "new");
}

}  // namespace
}  // namespace cairn
