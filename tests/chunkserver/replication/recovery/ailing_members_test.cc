// Whom a primary lets catch up while the leader calls a member ailing.
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class AilingMembersTest : public testing::Test {
 protected:
  bool BecomesActive(ServerId server) {
    return Eventually([&] { return cluster_.IsActive(server); });
  }

  ReplicationCluster cluster_;
};

TEST_F(AilingMembersTest, OneIsPassedByUntilItIsTrustedAgain) {
  cluster_.table(kA).SetAiling({kB});
  cluster_.SetGroup({{kA}, {kB, false}, {kC, false}}, /*min_active=*/1);
  ASSERT_TRUE(BecomesActive(kC));
  EXPECT_FALSE(cluster_.IsActive(kB));
  cluster_.table(kA).SetAiling({});
  EXPECT_TRUE(BecomesActive(kB));
}

TEST_F(AilingMembersTest, OneCatchesUpIfTheGroupCannotWriteWithoutIt) {
  cluster_.table(kA).SetAiling({kB});
  cluster_.SetGroup({{kA}, {kB, false}}, /*min_active=*/2);
  EXPECT_TRUE(BecomesActive(kB));
}

}  // namespace
}  // namespace cairn
