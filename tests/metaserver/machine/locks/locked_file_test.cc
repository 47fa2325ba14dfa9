// What becomes of locks when a session ends, and the rows by which they are found.
#include "metaserver/machine/locks/locked_file.h"

#include "tests/metaserver/machine/apply/locking.h"

namespace cairn::testing {

namespace {

class LockedFileTest : public LockingTest {
 protected:
  std::string Close(uint64_t session, bool fence) {
    v1::Command command;
    command.mutable_close_session()->set_session(session);
    command.mutable_close_session()->set_fence(fence);
    EXPECT_EQ(Namespace::CodeOf(Apply(command)), Code::kOk);
    return Woken();
  }
  // The files of /f and /g in which an owner of the mount waits.
  size_t Awaited(std::optional<uint64_t> owner) {
    const std::unique_ptr<ReadView> view = fs_.store().View();
    return AwaitedFiles(SessionId(other_mount_), owner, *MetadataTransaction::Begin(*view))->size();
  }
};
CAIRN_OVER_BOTH_STORES(LockedFileTest);

TEST_P(LockedFileTest, AMountThatEndsItsSessionLetsGoOfAllAtOnce) {
  Write(a_, "/f");
  Write(b_, "/g");
  Write(c_, "/f");
  const uint64_t first = sequence_;
  EXPECT_EQ(Write(a_, "/f", 5, 5), "granted");
  Write(d_, "/g");
  EXPECT_EQ(Close(mount_, false), fmt::format("{} {}", first, sequence_));
}

TEST_P(LockedFileTest, RuleL1WhatOneThatIsShutOutHeldWaitsForItsFence) {
  Write(a_, "/f");
  Write(c_, "/f");
  EXPECT_EQ(Close(mount_, true), "");
  EXPECT_EQ(Ask(LockOf(d_, "/f", v1::LOCK_SHARED, 0, 9, false)), "would block");
  v1::Command passed;
  passed.mutable_break_lock()->set_session(mount_);
  Apply(passed);
  EXPECT_EQ(last_.woken(0), other_mount_);
  EXPECT_EQ(Locks("/f").held(0).session(), other_mount_);
}

TEST_P(LockedFileTest, WhatOneThatIsShutOutWaitedForIsForgottenAtOnce) {
  Read(a_, "/f");
  Write(c_, "/f");
  Read(b_, "/f");
  const uint64_t reader = sequence_;
  EXPECT_EQ(Close(other_mount_, true), std::to_string(reader));
  EXPECT_EQ(Locks("/f").waiting_size(), 0);
}

TEST_P(LockedFileTest, TheRowsOfAnOwnerSayWhereItWaits) {
  Write(a_, "/f", 0, 9);
  Write(c_, "/f", 10, 19);
  EXPECT_EQ(Awaited(std::nullopt), 0u);
  Write(c_, "/f", 0, 9);
  Write(d_, "/f", 0, 9);
  EXPECT_EQ(Awaited(std::nullopt), 1u);
  EXPECT_EQ(Awaited(c_.owner), 1u);
  EXPECT_EQ(Awaited(77), 0u);
  Unlock(a_, "/f");
  EXPECT_EQ(Awaited(c_.owner), 0u);
  EXPECT_EQ(Awaited(d_.owner), 1u);
}

}  // namespace

}  // namespace cairn::testing
