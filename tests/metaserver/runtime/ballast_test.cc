#include "metaserver/runtime/ballast.h"

#include <gtest/gtest.h>

#include "tests/common/temporary_directory.h"
#include "tests/support/small_disk.h"

namespace cairn::testing {

namespace {

class BallastTest : public ::testing::Test {
 protected:
  void TendWith(uint64_t left_mib) {
    disk_.LeaveBytes(left_mib << 20);
    ballast_.Tend();
  }
  uint64_t SizeMib() {
    const auto file = PosixFiles().Open(place_ / "ballast", OpenMode::kRead);
    return file ? (*file)->Size().value_or(0) >> 20 : 0;
  }

  cairn::TemporaryDirectory place_;
  SmallDisk disk_{uint64_t{100} << 30};
  Ballast ballast_{disk_, place_.path()};
};

TEST_F(BallastTest, IsGivenUpWhenTheDiskIsFullAndComesBackWhenThereIsRoom) {
  TendWith(1000);
  EXPECT_EQ(SizeMib(), 256u);
  TendWith(32);
  EXPECT_FALSE(ballast_.is_given_up());
  TendWith(31);
  EXPECT_TRUE(ballast_.is_given_up());
  EXPECT_EQ(SizeMib(), 0u);
  TendWith(767);  // The file takes twice its size for a moment, and the reserve must stay.
  EXPECT_TRUE(ballast_.is_given_up());
  TendWith(768);
  EXPECT_FALSE(ballast_.is_given_up());
  EXPECT_EQ(SizeMib(), 256u);
}

TEST_F(BallastTest, WithoutItADiskThatIsNotFullTakesWhatItTookBefore) {
  TendWith(300);  // the first start of this version on a disk that has been filled so far
  EXPECT_EQ(SizeMib(), 0u);
  EXPECT_FALSE(ballast_.is_given_up());
}

TEST_F(BallastTest, IsKeptOverARestartOnADiskThatIsNearlyFull) {
  TendWith(1000);
  Ballast next(disk_, place_.path());
  disk_.LeaveBytes(100u << 20);
  next.GiveWay();
  next.Tend();
  EXPECT_FALSE(next.is_given_up());
  EXPECT_EQ(SizeMib(), 256u);
  disk_.LeaveBytes(0);
  next.GiveWay();
  EXPECT_EQ(SizeMib(), 0u);
}

TEST_F(BallastTest, IsAsLargeAsSuitsTheDiskThatItWasCopiedTo) {
  TendWith(1000);
  SmallDisk small(uint64_t{400} << 20);
  Ballast(small, place_.path()).Tend();
  EXPECT_EQ(SizeMib(), 20u);
}

}  // namespace

}  // namespace cairn::testing
