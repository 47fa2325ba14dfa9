#include "chunkserver/call_watch.h"

#include <gtest/gtest.h>

#include <memory>

namespace cairn {
namespace {

using namespace std::chrono_literals;

class CallWatchTest : public testing::Test {
 protected:
  std::unique_ptr<CallWatch::Call> Begin() { return std::make_unique<CallWatch::Call>(watch_); }
  Duration LookAfter(Duration time) {
    clock_.Advance(time);
    return watch_.Look();
  }

  ManualClock clock_;
  CallWatch watch_{clock_};
};

TEST_F(CallWatchTest, ACallAgesFromTheFirstLookUntilItReturns) {
  auto call = Begin();
  EXPECT_EQ(LookAfter(1s), 0s);
  EXPECT_EQ(LookAfter(1s), 1s);
  Begin().reset();
  EXPECT_EQ(LookAfter(1s), 2s);
  call.reset();
  EXPECT_EQ(LookAfter(1s), 0s);
}

TEST_F(CallWatchTest, ShortCallsDoNotAgeAlthoughOneIsAlwaysRunning) {
  auto call = Begin();
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(LookAfter(1s), 0s);
    call = Begin();
  }
}

TEST_F(CallWatchTest, ASleepOfTheWholeProcessHardlyCounts) {
  const auto call = Begin();
  LookAfter(1s);
  EXPECT_EQ(LookAfter(1h), CallWatch::kLongestGap);
}

}  // namespace
}  // namespace cairn
