#include "tests/metaserver/machine/apply/locking.h"

namespace cairn::testing {

namespace {

class BreakLockTest : public LockingTest {
 protected:
  uint32_t Break(uint64_t inode, uint64_t session, uint64_t owner) {
    v1::Command command;
    command.mutable_break_lock()->set_inode(inode);
    command.mutable_break_lock()->set_session(session);
    command.mutable_break_lock()->set_owner(owner);
    EXPECT_EQ(Namespace::CodeOf(Apply(command)), Code::kOk);
    return last_.broken_locks();
  }
};
CAIRN_OVER_BOTH_STORES(BreakLockTest);

TEST_P(BreakLockTest, TakesTheLocksOfOneFileFromWhoeverIsMeant) {
  Read(a_, "/f", 0, 9);
  Read(b_, "/f", 0, 9);
  Read(c_, "/f", 0, 9);
  Read(c_, "/f", 20, 29);
  const uint64_t inode = fs_.Resolve("/f").value;
  EXPECT_EQ(Break(inode, a_.session, a_.owner), 1u);
  EXPECT_EQ(Break(inode, 77, 0), 0u);
  EXPECT_EQ(Break(inode, c_.session, 0), 2u);
  EXPECT_EQ(Break(inode, 0, 0), 1u);
  EXPECT_EQ(LockRows(), 0u);
}

TEST_P(BreakLockTest, WhoeverWaitsGetsIt) {
  Write(a_, "/f");
  Write(c_, "/f");
  EXPECT_EQ(Break(fs_.Resolve("/f").value, 0, 0), 1u);
  EXPECT_EQ(Woken(), std::to_string(sequence_));
  EXPECT_EQ(Locks("/f").held(0).session(), c_.session);
}

TEST_P(BreakLockTest, OfASessionInAllFiles) {
  Write(a_, "/f");
  Write(b_, "/g");
  Write(c_, "/f");
  EXPECT_EQ(Break(0, mount_, 0), 2u);
  EXPECT_EQ(Locks("/f").held_size(), 1);
  EXPECT_EQ(Locks("/g").held_size(), 0);
  v1::Command nothing;
  nothing.mutable_break_lock();
  EXPECT_EQ(Namespace::CodeOf(Apply(nothing)), Code::kInvalidArgument);
}

}  // namespace

}  // namespace cairn::testing
