#include "fuse_client/created_inodes.h"

#include <gtest/gtest.h>

namespace cairn::fuse {
namespace {

constexpr InodeId kCreated(7);
constexpr uint32_t kCreator = 100;

class CreatedInodesTest : public ::testing::Test {
 protected:
  void Reply(InodeId inode, uint32_t thread) {
    ASSERT_TRUE(created_.Announce(inode, thread));
    ASSERT_TRUE(created_.Confirm(inode));
    created_.OnReplied(inode, /*is_cached=*/true);
  }

  ManualClock clock_;
  ThreadActivity activity_{.rests = false, .run_time = Duration::zero()};
  CreatedInodes created_{clock_, [this](uint32_t) { return activity_; }};
};

TEST_F(CreatedInodesTest, ARecallBeforeTheConfirmationForbidsCachingAndDoesNotWait) {
  ASSERT_TRUE(created_.Announce(kCreated, kCreator));
  EXPECT_FALSE(created_.CancelOrIsPending(kCreated));
  EXPECT_FALSE(created_.Confirm(kCreated));
}

TEST_F(CreatedInodesTest, ASleepingThreadCountsOnlyOnceItsReplyIsWritten) {
  activity_.rests = true;
  ASSERT_TRUE(created_.Announce(kCreated, kCreator));
  ASSERT_TRUE(created_.Confirm(kCreated));
  EXPECT_TRUE(created_.CancelOrIsPending(kCreated));
  created_.OnReplied(kCreated, /*is_cached=*/true);
  EXPECT_FALSE(created_.CancelOrIsPending(kCreated));
}

TEST_F(CreatedInodesTest, APreemptedThreadIsAwaitedUntilItHasRun) {
  Reply(kCreated, kCreator);
  EXPECT_TRUE(created_.CancelOrIsPending(kCreated));
  EXPECT_TRUE(created_.CancelOrIsPending(InodeId()));
  EXPECT_FALSE(created_.CancelOrIsPending(InodeId(8)));
  activity_.run_time = std::chrono::milliseconds(5);
  EXPECT_FALSE(created_.CancelOrIsPending(kCreated));
}

TEST_F(CreatedInodesTest, ARequestForTheInodeOrTheNextCreateEndsTheWait) {
  Reply(kCreated, kCreator);
  Reply(InodeId(8), kCreator);
  EXPECT_FALSE(created_.CancelOrIsPending(kCreated));
  EXPECT_TRUE(created_.CancelOrIsPending(InodeId(8)));
  created_.OnRequest(InodeId(8));
  EXPECT_FALSE(created_.CancelOrIsPending(InodeId()));
}

TEST_F(CreatedInodesTest, ARefusedReplyIsNotAwaited) {
  ASSERT_TRUE(created_.Announce(kCreated, kCreator));
  ASSERT_TRUE(created_.Confirm(kCreated));
  created_.OnReplied(kCreated, /*is_cached=*/false);
  EXPECT_FALSE(created_.CancelOrIsPending(kCreated));
}

TEST_F(CreatedInodesTest, NothingIsCachedForAHiddenThreadOrWhileTheTableIsFull) {
  EXPECT_FALSE(created_.Announce(kCreated, 0));
  for (uint32_t i = 0; i < CreatedInodes::kMaxReplies; ++i) Reply(InodeId(1000 + i), 1000 + i);
  EXPECT_FALSE(created_.Announce(kCreated, kCreator));
  clock_.Advance(KernelNames::kMaxTakeTime);
  EXPECT_TRUE(created_.Announce(kCreated, kCreator));
}

}  // namespace
}  // namespace cairn::fuse
