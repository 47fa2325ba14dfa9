#include "fuse_client/directory_nodes.h"

#include <gtest/gtest.h>

namespace cairn::fuse {
namespace {

class DirectoryNodesTest : public ::testing::Test {
 protected:
  using Step = DirectoryNodes::Step;
  static constexpr uint32_t kThread = 7;
  static constexpr NodeId kOld = 2, kNew = 3, kJob = 10;

  void SetUp() override { ASSERT_EQ(LookUp(kOld), kJob); }
  DirectoryNodes::Lookup Begin(NodeId parent, uint32_t thread = kThread) {
    nodes_.OnRequest(thread, parent, Step::kLookup);
    return nodes_.BeginLookup(thread, {parent, "job"});
  }
  NodeId LookUp(NodeId parent, uint32_t thread = kThread) {
    return nodes_.Choose(Begin(parent, thread), InodeId(kJob)).node;
  }
  bool IsCertainlyIn(NodeId parent) {
    return LookUp(parent, 99) == kJob && LookUp(parent, 99) == kJob;
  }

  ManualClock clock_;
  DirectoryNodes nodes_{clock_};
};

TEST_F(DirectoryNodesTest, ARetryGetsAnAliasThatLastsUntilItIsForgotten) {
  EXPECT_EQ(LookUp(kNew), kJob);
  const NodeId alias = LookUp(kNew);
  EXPECT_NE(alias, kJob);
  EXPECT_EQ(LookUp(kNew, 8), alias);
  EXPECT_EQ(nodes_.InodeOf(alias), InodeId(kJob));
  nodes_.Forget(alias, 1);
  EXPECT_EQ(nodes_.AliasesOf(InodeId(kJob)), DirectoryNodes::Nodes{alias});
  nodes_.Forget(alias, 1);
  EXPECT_FALSE(nodes_.HasSeveralNodes(InodeId(kJob)));
}

TEST_F(DirectoryNodesTest, AForgottenDirectoryHasNoPlace) {
  nodes_.Forget(kJob, 1);
  EXPECT_EQ(nodes_.Find({kOld, "job"}), 0U);
  EXPECT_TRUE(IsCertainlyIn(kNew));
}

TEST_F(DirectoryNodesTest, AnOfferThatIsUsedHasSucceeded) {
  LookUp(kNew);
  EXPECT_TRUE(nodes_.IsWatched(kOld));
  nodes_.OnRequest(kThread, kJob, Step::kCheck);
  clock_.Advance(std::chrono::seconds(1));
  EXPECT_TRUE(IsCertainlyIn(kNew));
  EXPECT_FALSE(nodes_.IsWatched(kOld));
}

TEST_F(DirectoryNodesTest, AWalkFromTheNodeThroughItsOldParentMayBeARetry) {
  LookUp(kNew);
  nodes_.OnRequest(kThread, kJob, Step::kCheck);
  nodes_.OnRequest(kThread, kOld, Step::kCheck);
  EXPECT_NE(LookUp(kNew), kJob);
}

TEST_F(DirectoryNodesTest, ARequestOfAnUnknownThreadProvesNothing) {
  LookUp(kNew, 0);
  nodes_.OnRequest(0, kJob, Step::kResolved);
  EXPECT_NE(LookUp(kNew, 0), kJob);
}

TEST_F(DirectoryNodesTest, NoOfferFollowsOneThatMayHaveFailed) {
  LookUp(kNew);
  EXPECT_NE(LookUp(kNew + 1), kJob);
}

TEST_F(DirectoryNodesTest, AnAliasThatIsForgottenAtOnceWasNotNeeded) {
  LookUp(kNew);
  nodes_.Forget(LookUp(kNew), 1);
  EXPECT_EQ(LookUp(kNew), kJob);
  EXPECT_TRUE(IsCertainlyIn(kNew));
}

TEST_F(DirectoryNodesTest, ALookupThatARenameOvertakesDoesNotMoveTheNodeBack) {
  const DirectoryNodes::Lookup late = Begin(kOld);
  nodes_.OnRename(nodes_.Find({kOld, "job"}), {kNew, "job"});
  EXPECT_EQ(nodes_.Choose(late, InodeId(kJob)).node, kJob);
  EXPECT_TRUE(IsCertainlyIn(kNew));
}

TEST_F(DirectoryNodesTest, ARefusedRenameLeavesTheNodeInPlace) {
  nodes_.OnRename(kJob, {kNew, "job"});
  nodes_.OnRenameRefused(kJob, {kOld, "job"});
  EXPECT_FALSE(IsCertainlyIn(kNew));
}

}  // namespace
}  // namespace cairn::fuse
