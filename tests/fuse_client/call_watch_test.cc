#include "fuse_client/call_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/fuse.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "fuse_client/killed_caller.h"

namespace cairn::fuse {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr int kLooks = 30;  // more than any call has patience for

// All that are abandoned in some looks.
std::vector<uint64_t> LookAround(CallWatch& watch) {
  std::vector<uint64_t> all;
  for (int i = 0; i < kLooks; ++i) {
    for (const uint64_t call : watch.TakeAbandoned()) all.push_back(call);
  }
  return all;
}

// With a child process as the caller.
class CallWatchTest : public testing::Test {
 protected:
  void SetUp() override {
    child_ = fork();
    ASSERT_GE(child_, 0);
    if (child_ == 0) {
      for (;;) pause();
    }
  }
  void TearDown() override {
    kill(child_, SIGKILL);
    waitpid(child_, nullptr, 0);
  }
  uint32_t child() const { return static_cast<uint32_t>(child_); }

  pid_t child_ = 0;
  CallWatch watch_;
};

TEST_F(CallWatchTest, ACallerThatLivesIsWaitedFor) {
  EXPECT_EQ(WasKilled(child()), false);
  watch_.Began(2, child(), FUSE_GETATTR);
  watch_.Interrupted(2);  // by a signal that it handles
  EXPECT_THAT(LookAround(watch_), IsEmpty());
}

TEST_F(CallWatchTest, AKilledCallersCallIsToldOnce) {
  watch_.Began(2, child(), FUSE_GETATTR);
  watch_.Began(4, child(), FUSE_WRITE);
  watch_.Answered(4);
  kill(child_, SIGKILL);
  siginfo_t ended{};
  ASSERT_EQ(waitid(P_PID, child(), &ended, WEXITED | WNOWAIT), 0);  // dead, and still to be seen
  EXPECT_EQ(WasKilled(child()), true);
  EXPECT_THAT(LookAround(watch_), ElementsAre(2));
}

TEST_F(CallWatchTest, OnlyAnAbandonedCallIsCancelled) {
  const auto awaited = watch_.Began(2, child(), FUSE_GETATTR);
  const auto abandoned = watch_.Began(4, 0, FUSE_GETATTR);
  watch_.Interrupted(4);
  LookAround(watch_);
  EXPECT_FALSE(awaited->cancelled());
  EXPECT_TRUE(abandoned->cancelled());
}

TEST_F(CallWatchTest, AReleasedHandleLivesUntilItsAbandonedCallIsAnswered) {
  watch_.Began(2, 0, FUSE_FLUSH, InodeId(7));
  watch_.Interrupted(2);
  LookAround(watch_);
  const auto handle = std::make_shared<int>();
  watch_.KeepForAbandoned(InodeId(8), handle);
  EXPECT_EQ(handle.use_count(), 1);
  watch_.KeepForAbandoned(InodeId(7), handle);
  EXPECT_EQ(handle.use_count(), 2);
  watch_.Answered(2);
  EXPECT_EQ(handle.use_count(), 1);
}

TEST_F(CallWatchTest, OfCallersThatCannotBeSeenAnySignalCounts) {
  EXPECT_EQ(WasKilled(0), std::nullopt);
  watch_.Began(2, 0, FUSE_GETATTR);
  watch_.Began(4, 0, FUSE_GETATTR);
  watch_.Interrupted(4);
  EXPECT_THAT(LookAround(watch_), ElementsAre(4));
}

TEST_F(CallWatchTest, NoCallIsGivenUpAtTheFirstLookAndALockLater) {
  watch_.Began(2, 0, FUSE_SETLKW);
  watch_.Began(4, 0, FUSE_GETATTR);
  watch_.Interrupted(2);
  watch_.Interrupted(4);
  EXPECT_THAT(watch_.TakeAbandoned(), IsEmpty());
  EXPECT_THAT(watch_.TakeAbandoned(), ElementsAre(4));
  EXPECT_THAT(LookAround(watch_), ElementsAre(2));
}

}  // namespace
}  // namespace cairn::fuse
