#include "common/await.h"

#include <gtest/gtest.h>

#include "absl/time/clock.h"
#include "common/thread.h"
#include "tests/common/shifted_clocks.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

TEST(AwaitTest, EndsWhenTheConditionHolds) {
  absl::Mutex mu;
  bool done = false;
  Thread other("other", [&] {
    absl::MutexLock lock(&mu);
    done = true;
  });
  {
    absl::MutexLock lock(&mu);
    EXPECT_TRUE(AwaitUntil(mu, absl::Condition(&done), Deadline::After(10s)));
  }
  other.Join();
}

TEST(AwaitTest, EndsWithTheDeadlineAndHoldsTheLockAgain) {
  absl::Mutex mu;
  bool never = false;
  const Deadline deadline = Deadline::After(5ms);
  absl::MutexLock lock(&mu);
  EXPECT_FALSE(AwaitUntil(mu, absl::Condition(&never), deadline));
  EXPECT_TRUE(deadline.Passed());
  mu.AssertHeld();
}

TEST(AwaitTest, ANotificationIsAwaitedToo) {
  absl::Notification notification;
  EXPECT_FALSE(AwaitUntil(notification, Deadline::After(5ms)));
  Thread other("other", [&] { notification.Notify(); });
  EXPECT_TRUE(AwaitUntil(notification, Deadline::After(10s)));
  other.Join();
}

TEST(AwaitTest, AWaitLongerThanOneSleepLastsUntilItsDeadline) {
  absl::Notification never;
  absl::Mutex mu;
  const Deadline deadline = Deadline::After(1100ms);
  Thread other("other", [&] {
    EXPECT_FALSE(AwaitUntil(never, deadline));
    EXPECT_TRUE(deadline.Passed());
  });
  absl::MutexLock lock(&mu);
  const auto is_done = [] { return false; };
  EXPECT_FALSE(AwaitUntil(mu, is_done, deadline));
  EXPECT_TRUE(deadline.Passed());
  other.Join();
}

TEST(AwaitTest, TheTimeThatTheMachineSleptCounts) {
  const auto began = std::chrono::steady_clock::now();
  absl::Mutex mu;
  bool is_waiting = false;
  Thread suspender("suspender", [&] {
    // The lock is free only once the wait has begun.
    const absl::MutexLock lock(&mu, absl::Condition(&is_waiting));
    PretendSuspend(30s);
  });
  {
    absl::MutexLock lock(&mu);
    is_waiting = true;
    bool never = false;
    EXPECT_FALSE(AwaitUntil(mu, absl::Condition(&never), Deadline::After(30s)));
  }
  suspender.Join();
  EXPECT_LT(std::chrono::steady_clock::now() - began, 20s);
}

class ClockSetBackTest : public ::testing::Test {
 protected:
  static constexpr int kAhead = 4;  // seconds

  bool IsInTime() const { return SystemClock().Now() - began_ < std::chrono::seconds(kAhead); }

  const WallClockAhead ahead_{std::chrono::seconds(kAhead)};
  const BootTime began_ = SystemClock().Now();
  absl::Mutex mu_;
  bool never_ = false;
};

TEST_F(ClockSetBackTest, ProlongsNoWaitForACondition) {
  absl::MutexLock lock(&mu_);
  EXPECT_FALSE(AwaitUntil(mu_, absl::Condition(&never_), Deadline::After(5ms)));
  EXPECT_TRUE(IsInTime());
}

TEST_F(ClockSetBackTest, ProlongsNoWaitForASignal) {
  absl::CondVar changed;
  absl::MutexLock lock(&mu_);
  WaitAWhile(changed, mu_, Deadline::After(5ms));
  EXPECT_TRUE(IsInTime());
}

TEST_F(ClockSetBackTest, ProlongsNoWaitForANotification) {
  absl::Notification notification;
  EXPECT_FALSE(AwaitUntil(notification, Deadline::After(5ms)));
  EXPECT_TRUE(IsInTime());
}

// This is how gRPC's event engine waits. tests/rpc/grpc_deadline_test.cc covers its other timers.
TEST_F(ClockSetBackTest, ProlongsNoTimeoutOfALibrary) {
  absl::CondVar changed;
  absl::MutexLock lock(&mu_);
  EXPECT_TRUE(changed.WaitWithTimeout(&mu_, absl::Milliseconds(5)));
  EXPECT_TRUE(IsInTime());
}

#ifdef CAIRN_ABSEIL_WAITS_BY_WALL_CLOCK
TEST_F(ClockSetBackTest, ProlongsNoWaitOfALibrary) {
  absl::CondVar changed;
  absl::MutexLock lock(&mu_);
  EXPECT_TRUE(changed.WaitWithDeadline(&mu_, absl::Now() + absl::Milliseconds(5)));
  EXPECT_TRUE(IsInTime());
}
#endif

}  // namespace
}  // namespace cairn
