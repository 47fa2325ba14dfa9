#include "metaserver/leader/sessions/lease_waits.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

class LeaseWaitsTest : public ::testing::Test {
 protected:
  std::shared_ptr<void> Wait(uint64_t inode) {
    return waits_.Begin(SessionId(1), SessionId(2), InodeId(inode));
  }
  void Pass(int seconds) { clock_.Advance(std::chrono::seconds(seconds)); }
  std::vector<LeaseWaits::Summary> Last(int seconds) {
    return waits_.Summarize(SessionId(1), std::chrono::seconds(seconds));
  }

  ManualClock clock_;
  LeaseWaits waits_{clock_};
};

TEST_F(LeaseWaitsTest, OverlappingWaitsCountOnceAndOpenOnesUntilNow) {
  const auto open = Wait(8);
  Pass(100);
  auto first = Wait(7);
  Pass(1);
  auto second = Wait(7);
  Pass(1);
  first = second = nullptr;
  Pass(3);
  ASSERT_EQ(Last(10).size(), 2U);
  EXPECT_DOUBLE_EQ(Last(10)[0].time_share, 1);
  EXPECT_DOUBLE_EQ(Last(10)[1].time_share, 0.2);
  EXPECT_EQ(Last(10)[1].waits, 2U);
  EXPECT_EQ(Last(2).size(), 1U);
  EXPECT_TRUE(Last(0).empty());
}

TEST_F(LeaseWaitsTest, TheShareHoldsWhenOldWaitsAreDropped) {
  for (int i = 0; i < 1000; ++i) {
    Pass(1);
    const auto wait = Wait(7);
    Pass(1);
  }
  EXPECT_NEAR(Last(2000).at(0).time_share, 0.5, 0.01);
}

}  // namespace
}  // namespace cairn
