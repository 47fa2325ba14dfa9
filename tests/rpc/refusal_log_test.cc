#include "rpc/refusal_log.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

TEST(LogThrottleTest, ALineIsAdmittedOnceAMinute) {
  LogThrottle throttle;
  EXPECT_TRUE(throttle.Admit("a", {}));
  EXPECT_FALSE(throttle.Admit("a", {std::chrono::seconds(59)}));
  EXPECT_TRUE(throttle.Admit("b", {std::chrono::seconds(59)}));
  EXPECT_TRUE(throttle.Admit("a", {std::chrono::seconds(60)}));
}

TEST(LogThrottleTest, DifferentLinesAreBoundedToo) {
  LogThrottle throttle;
  for (size_t i = 0; i <= LogThrottle::kMostLines; ++i) {
    EXPECT_EQ(throttle.Admit(std::to_string(i), {}), i < LogThrottle::kMostLines);
  }
}

}  // namespace
}  // namespace cairn
