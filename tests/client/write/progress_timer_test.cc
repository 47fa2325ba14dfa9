#include "client/write/progress_timer.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

TEST(ProgressTimerTest, ProgressRestartsTheTimeoutOfAnOldWait) {
  ProgressTimer timer(5s);
  const BootTime began = SystemClock().Now() + -6s;
  EXPECT_TRUE(timer.Expiry(began).Passed());
  const BootTime now = SystemClock().Now();
  timer.NoteProgress();
  EXPECT_GE(timer.Expiry(began).at(), now + 5s);
}

TEST(ProgressTimerTest, ANewWaitGetsTheWholeTimeout) {
  const ProgressTimer timer(10ms);
  absl::Mutex mu;
  absl::MutexLock lock(&mu);
  const BootTime began = SystemClock().Now();
  EXPECT_FALSE(timer.Await(mu, [] { return false; }));
  EXPECT_GE(SystemClock().Now(), began + 10ms);
  EXPECT_TRUE(timer.Await(mu, [] { return true; }, began));
}

}  // namespace
}  // namespace cairn::client
