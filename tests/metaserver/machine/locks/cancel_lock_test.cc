#include "tests/metaserver/machine/apply/locking.h"

namespace cairn::testing {

namespace {

class RuleL8 : public LockingTest {
 protected:
  v1::Command CancelOf(const Process& who, uint64_t waiting) {
    v1::Command command;
    command.mutable_cancel_lock()->mutable_id()->set_session(who.session);
    command.mutable_cancel_lock()->mutable_id()->set_sequence(++sequence_);
    command.mutable_cancel_lock()->set_waiting(waiting);
    return command;
  }
};
CAIRN_OVER_BOTH_STORES(RuleL8);

TEST_P(RuleL8, ACancelSaysThatItNeverGotTheLock) {
  Write(a_, "/f");
  const v1::Command wanted = LockOf(c_, "/f", v1::LOCK_EXCLUSIVE, 0, 9, true);
  EXPECT_EQ(Ask(wanted), "waits");
  const v1::Command cancel = CancelOf(c_, sequence_);
  EXPECT_EQ(Ask(cancel), "waits");  // it did, until now
  EXPECT_EQ(Unlock(a_, "/f"), "");
  EXPECT_EQ(LockRows(), 0u);
  EXPECT_EQ(Ask(cancel), "waits");  // a retry
  EXPECT_EQ(Ask(wanted), "cancelled");
  EXPECT_EQ(LockRows(), 0u);
}

TEST_P(RuleL8, ACancelThatComesTooLateSaysThatTheLockIsThere) {
  Write(a_, "/f");
  Write(c_, "/f");
  const v1::Command cancel = CancelOf(c_, sequence_);
  Unlock(a_, "/f");
  EXPECT_EQ(Ask(cancel), "granted");
  EXPECT_EQ(Locks("/f").held_size(), 1);
  EXPECT_EQ(Ask(cancel), "granted");
}

TEST_P(RuleL8, ACancelMakesWayForThoseBehind) {
  Read(a_, "/f");
  Write(c_, "/f");
  const uint64_t writer = sequence_;
  EXPECT_EQ(Read(d_, "/f"), "waits");
  const uint64_t reader = sequence_;
  EXPECT_EQ(Ask(CancelOf(c_, writer)), "waits");
  EXPECT_EQ(Woken(), std::to_string(reader));
}

TEST_P(RuleL8, ACancelReachesTheOwnSessionOnly) {
  Write(a_, "/f");
  Write(c_, "/f");
  EXPECT_EQ(Ask(CancelOf(a_, sequence_)), "granted");
  EXPECT_EQ(Locks("/f").waiting_size(), 1);
}

}  // namespace

}  // namespace cairn::testing
