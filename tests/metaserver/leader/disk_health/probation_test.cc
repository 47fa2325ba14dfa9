#include "metaserver/leader/disk_health/probation.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

using namespace std::chrono_literals;

class ProbationTest : public ::testing::Test {
 protected:
  ProbationTest() { probation_.NoteHeard(now_); }

  // Returns the probation with which the disk comes back.
  Duration StayAndLeave(Duration stay, Duration away = 5s, bool own_fault = true) {
    probation_.NoteLeft(now_ + stay, own_fault);
    now_ = now_ + stay + away;
    probation_.NoteHeard(now_);
    return probation_.Remaining(now_);
  }
  void Flap() {
    for (int i = 0; i < Probation::kStrikes; ++i) StayAndLeave(5s);
  }

  BootTime now_{1000s};
  Probation probation_;
};

TEST_F(ProbationTest, ItBeginsWithTheThirdLeavingAndCountsFromTheFirst) {
  const BootTime first = now_ + 5s;
  EXPECT_EQ(StayAndLeave(5s), 0s);
  EXPECT_EQ(StayAndLeave(5s), 0s);
  EXPECT_EQ(StayAndLeave(5s), 15s);
  EXPECT_EQ(probation_.first_left(), first);
  EXPECT_EQ(probation_.Remaining(now_ + 14s), 1s);
  EXPECT_EQ(probation_.Remaining(now_ + 15s), 0s);
}

TEST_F(ProbationTest, ALeavingDuringItBeginsItAgain) {
  Flap();
  for (int i = 0; i < 1000; ++i) ASSERT_EQ(StayAndLeave(14s), 15s);
}

TEST_F(ProbationTest, ItDoublesUpToALimitEachTimeTrustWasMisplaced) {
  Flap();
  EXPECT_EQ(StayAndLeave(20s), 30s);
  EXPECT_EQ(StayAndLeave(40s), 60s);
  for (int i = 0; i < 1000; ++i) ASSERT_EQ(StayAndLeave(70s), 60s);
}

TEST_F(ProbationTest, ALongStayOrALongAbsenceIsANewBeginning) {
  Flap();
  EXPECT_EQ(StayAndLeave(76s), 0s);
  Flap();
  EXPECT_EQ(StayAndLeave(5s, 61s), 0s);
}

TEST_F(ProbationTest, LeavingsThatAreNotItsFaultDoNotCount) {
  Flap();
  EXPECT_EQ(StayAndLeave(20s, 5s, /*own_fault=*/false), 0s);
}

}  // namespace
}  // namespace cairn
