#include "client/delegation/delegation_policy.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

class DelegationPolicyTest : public ::testing::Test {
 protected:
  // Returns how many changes go the ordinary way before the mount asks.
  int ChangesUntilItAsks(InodeId directory) {
    int changes = 0;
    for (; policy_.NamesToAskFor(directory, clock_.Now()) == 0; ++changes) {
      policy_.OnChange(clock_.Now());
    }
    return changes;
  }

  const InodeId directory_{7};
  ManualClock clock_;
  DelegationPolicy policy_;
};

TEST_F(DelegationPolicyTest, ASingleChangeAsksForNothing) {
  EXPECT_EQ(ChangesUntilItAsks(directory_), 1);
  EXPECT_EQ(ChangesUntilItAsks(InodeId(8)), 0);
  clock_.Advance(std::chrono::seconds(1));
  EXPECT_EQ(ChangesUntilItAsks(directory_), 1);
}

TEST_F(DelegationPolicyTest, EachRefusalDoublesThePauseAndTheScanThatIsWorthIt) {
  policy_.OnChange(clock_.Now());
  uint32_t names = policy_.NamesToAskFor(directory_, clock_.Now());
  for (const int pause : {1, 2, 4, 8, 16}) {
    policy_.OnRefused(directory_, clock_.Now());
    EXPECT_EQ(ChangesUntilItAsks(InodeId(8)), 0);
    EXPECT_EQ(ChangesUntilItAsks(directory_), pause);
    names *= 2;
    EXPECT_EQ(policy_.NamesToAskFor(directory_, clock_.Now()), names);
  }
  EXPECT_EQ(names, DelegationPolicy::kMaxNames);
}

TEST_F(DelegationPolicyTest, EarlyRecallsPauseAllDirectoriesUntilTheyAreForgotten) {
  policy_.OnChange(clock_.Now());
  for (int i = 0; i < 20; ++i) policy_.OnRecalled(directory_, /*changes=*/1, clock_.Now());
  EXPECT_EQ(ChangesUntilItAsks(InodeId(8)), 256);
  clock_.Advance(std::chrono::seconds(5));
  EXPECT_EQ(ChangesUntilItAsks(directory_), 1);
}

TEST_F(DelegationPolicyTest, ADelegationThatPaidEndsThePause) {
  policy_.OnChange(clock_.Now());
  policy_.OnRecalled(directory_, /*changes=*/1, clock_.Now());
  policy_.OnRecalled(directory_, /*changes=*/100, clock_.Now());
  EXPECT_EQ(ChangesUntilItAsks(directory_), 0);
}

}  // namespace
}  // namespace cairn::client
