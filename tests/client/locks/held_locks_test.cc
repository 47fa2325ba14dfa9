#include "client/locks/held_locks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class HeldLocksTest : public ::testing::Test {
 protected:
  uint64_t Begin(const OpenFile* file) {
    return held_.Begin(owner_, file, Deadline::After(std::chrono::milliseconds(10)));
  }
  void Lock(uint64_t first, uint64_t last) {
    Begin(file_);
    held_.EndGranted(owner_, first, last);
  }
  void Unlock(uint64_t first, uint64_t last) {
    held_.LetGo(owner_, first, last, held_.Mark(owner_));
  }

  const LockOwner owner_{SessionId(1), InodeId(2), 3, false};
  // Only ever compared.
  const OpenFile* const file_ = reinterpret_cast<const OpenFile*>(&owner_);
  const OpenFile* const other_ = reinterpret_cast<const OpenFile*>(&held_);
  HeldLocks held_;
};

TEST_F(HeldLocksTest, HoldsNothingOnceAllRangesAreLetGo) {
  EXPECT_FALSE(held_.MayHold(owner_));
  Lock(10, 19);
  Lock(15, 29);
  Unlock(12, 17);
  EXPECT_TRUE(held_.MayHold(owner_));
  Unlock(0, 11);
  Unlock(18, 28);
  EXPECT_TRUE(held_.MayHold(owner_));
  Unlock(29, 29);
  EXPECT_FALSE(held_.MayHold(owner_));
}

TEST_F(HeldLocksTest, ARefusalLeavesWhatWasThere) {
  Begin(file_);
  EXPECT_TRUE(held_.MayHold(owner_));
  held_.EndRefused(owner_);
  EXPECT_FALSE(held_.MayHold(owner_));
  Lock(0, 9);
  Begin(file_);
  held_.EndRefused(owner_);
  EXPECT_TRUE(held_.MayHold(owner_));
}

TEST_F(HeldLocksTest, WhatIsTakenWhileItIsLetGoCountsAsHeld) {
  Lock(0, 9);
  uint64_t mark = held_.Mark(owner_);
  Lock(0, 9);
  held_.LetGo(owner_, 0, 9, mark);
  EXPECT_TRUE(held_.MayHold(owner_));
  Begin(file_);
  mark = held_.Mark(owner_);
  held_.EndGranted(owner_, 0, 9);
  held_.LetGo(owner_, 0, 9, mark);
  EXPECT_TRUE(held_.MayHold(owner_));
  Unlock(0, 9);
  EXPECT_FALSE(held_.MayHold(owner_));
}

TEST_F(HeldLocksTest, KnowsThroughWhichOpenFileAnOwnerLockedLast) {
  Lock(0, 9);
  EXPECT_THAT(held_.BeginReleases(other_, owner_.session, owner_.inode), IsEmpty());
  EXPECT_THAT(held_.BeginReleases(file_, owner_.session, InodeId(9)), IsEmpty());
  EXPECT_THAT(held_.BeginReleases(file_, owner_.session, owner_.inode), ElementsAre(owner_));
  held_.EndRelease(owner_);
  Begin(other_);
  held_.EndRefused(owner_);
  EXPECT_THAT(held_.BeginReleases(file_, owner_.session, owner_.inode), IsEmpty());
}

TEST_F(HeldLocksTest, WhatIsGrantedAfterTheCloseIsTakenBack) {
  Lock(0, 9);
  const uint64_t number = Begin(file_);
  held_.EndGranted(owner_, 0, 9);
  EXPECT_FALSE(held_.BeginTakingBack(owner_, number, /*had_some=*/true));
  ASSERT_TRUE(held_.BeginTakingBack(owner_, number, /*had_some=*/false));
  held_.EndRelease(owner_);
  ASSERT_TRUE(held_.BeginRelease(owner_));
  held_.EndRelease(owner_);
  ASSERT_TRUE(held_.BeginTakingBack(owner_, number, /*had_some=*/true));
  held_.EndRelease(owner_);
  Lock(0, 9);  // somebody else under the same name
  EXPECT_FALSE(held_.BeginTakingBack(owner_, number, /*had_some=*/false));
  EXPECT_FALSE(held_.BeginRelease(owner_, number));
}

}  // namespace
}  // namespace cairn::client
