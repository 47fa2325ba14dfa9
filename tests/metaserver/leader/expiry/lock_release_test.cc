#include "metaserver/leader/expiry/lock_release.h"

#include "metaserver/leader/disks/fence_watch.h"
#include "tests/metaserver/leader/disks/locked_cluster.h"

namespace cairn {
namespace {

class RuleL1LockRelease : public LockedCluster {
 protected:
  void Look() { ASSERT_THAT(release_.RunOnce(), IsOk()); }
  void PassFence(uint64_t fence) {
    servers_[1].fences_finished = fence;
    ASSERT_THAT(internal::StatusOf(Beat(1)), IsOk());
  }

  std::vector<uint64_t> woken_;
  LockRelease release_{state_, [this] { return PassedFences(*Map(), *registry_); },
                       [this](const v1::Outcome& outcome) {
                         woken_.assign(outcome.woken().begin(), outcome.woken().end());
                       }};
};

TEST_F(RuleL1LockRelease, ALockOfADeadMountPassesOnOnceItsFenceHas) {
  const uint64_t dead = OpenSession("dead");
  const uint64_t next = OpenSession("next");
  Lock(dead, 7);
  Lock(next, 7);
  ShutOut(dead);
  Look();
  EXPECT_EQ(Locks(7).held(0).session(), dead);
  EXPECT_TRUE(release_.IsWaiting());
  PassFence(1);
  Look();
  EXPECT_FALSE(release_.IsWaiting());
  EXPECT_EQ(Locks(7).held(0).session(), next);
  EXPECT_THAT(woken_, ::testing::ElementsAre(next, sequence_));
}

TEST_F(RuleL1LockRelease, AProposalThatFailsIsMadeAgain) {
  const uint64_t dead = OpenSession("dead");
  Lock(dead, 7);
  ShutOut(dead);
  PassFence(1);
  state_.FailWith(Status(ErrorCode::kUnavailable, "no majority"));
  Look();
  state_.FailWith(OkStatus());
  EXPECT_EQ(Locks(7).held_size(), 1);
  Look();
  EXPECT_EQ(Locks(7).held_size(), 0);
}

TEST_F(RuleL1LockRelease, NothingIsProposedWithoutNeedNorByAFollower) {
  const uint64_t dead = OpenSession("dead");
  Lock(OpenSession("alive"), 7);
  ShutOut(dead);
  PassFence(1);
  const int before = state_.proposals();
  Look();
  EXPECT_EQ(state_.proposals(), before);
  const uint64_t locking = OpenSession("locking");
  Lock(locking, 8);
  ShutOut(locking);
  PassFence(2);
  state_.serving_term = Term(0);
  Look();
  EXPECT_EQ(Locks(8).held_size(), 1);
}

}  // namespace
}  // namespace cairn
