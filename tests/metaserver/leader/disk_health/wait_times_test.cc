#include "metaserver/leader/disk_health/wait_times.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

namespace cairn {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class WaitTimesTest : public ::testing::Test {
 protected:
  using Caller = WaitTimes::Caller;

  static v1::DiskTimes Small(uint32_t disk, uint32_t calls, Duration each) {
    v1::DiskTimes times;
    times.set_server(disk);
    times.mutable_small()->set_calls(calls);
    times.mutable_small()->set_wait_us(calls * static_cast<uint64_t>(each / 1us));
    return times;
  }
  void Read(uint32_t disk, uint32_t calls, Duration each) {
    waits_.Note(Caller::kMount, Small(disk, calls, each), now_);
  }
  void ReadOthers(Duration each) {
    for (uint32_t disk = 2; disk <= 5; ++disk) Read(disk, 100, each);
  }
  std::vector<uint32_t> Suspects() const {
    std::vector<uint32_t> disks;
    for (const auto& [disk, excess] : waits_.Suspects(now_)) disks.push_back(disk.value);
    return disks;
  }

  WaitTimes waits_;
  BootTime now_{1000s};
};

TEST_F(WaitTimesTest, ADiskIsSuspectAtFourTimesTheMedianOfTheOthers) {
  ReadOthers(20ms);
  Read(1, 100, 79ms);
  EXPECT_THAT(Suspects(), IsEmpty());
  Read(1, 100, 90ms);
  EXPECT_THAT(Suspects(), ElementsAre(1));
}

TEST_F(WaitTimesTest, NobodyIsSuspectWhenAllAreSlow) {
  ReadOthers(2s);
  Read(1, 100, 3s);
  EXPECT_THAT(Suspects(), IsEmpty());
}

TEST_F(WaitTimesTest, NeitherShortWaitsNorOneLateCallAreSuspicious) {
  ReadOthers(100us);
  Read(1, 1000, 9ms);
  Read(6, 1, 200ms);
  EXPECT_THAT(Suspects(), IsEmpty());
}

TEST_F(WaitTimesTest, ACallThatIsStillUnansweredCounts) {
  v1::DiskTimes times;
  times.set_server(1);
  times.mutable_large()->set_busy_us(900'000);
  waits_.Note(Caller::kMount, times, now_);
  EXPECT_THAT(Suspects(), ElementsAre(1));
}

TEST_F(WaitTimesTest, OvertakenReadsCountHoweverSoonTheyWereGivenUp) {
  ReadOthers(1ms);
  v1::DiskTimes times = Small(1, 5, 2ms);
  times.set_overtaken(4);
  waits_.Note(Caller::kMount, times, now_);
  EXPECT_THAT(Suspects(), ElementsAre(1));
}

TEST_F(WaitTimesTest, WritesAreNotComparedWithReads) {
  ReadOthers(1ms);
  for (uint32_t disk = 1; disk <= 3; ++disk) waits_.Note(Caller::kDisk, Small(disk, 9, 1s), now_);
  EXPECT_THAT(Suspects(), IsEmpty());
}

TEST_F(WaitTimesTest, WithoutOthersToCompareWithTheWaitMustBeLonger) {
  Read(1, 100, 40ms);
  EXPECT_THAT(Suspects(), IsEmpty());
  ReadOthers(1ms);
  EXPECT_THAT(Suspects(), ElementsAre(1));
}

TEST_F(WaitTimesTest, EvidenceFades) {
  Read(1, 10, 100ms);
  EXPECT_THAT(Suspects(), ElementsAre(1));
  now_ = now_ + 5s;
  EXPECT_THAT(Suspects(), IsEmpty());
}

TEST_F(WaitTimesTest, OldWaitsOfTheOthersHideNobody) {
  ReadOthers(2s);
  now_ = now_ + 61s;
  Read(1, 10, 100ms);
  EXPECT_THAT(Suspects(), ElementsAre(1));
}

TEST_F(WaitTimesTest, AnAbsurdReportIsSoonForgotten) {
  v1::DiskTimes times = Small(1, 1, 0s);
  times.mutable_small()->set_wait_us(std::numeric_limits<uint64_t>::max());
  waits_.Note(Caller::kMount, times, now_);
  now_ = now_ + 30s;
  EXPECT_THAT(Suspects(), IsEmpty());
}

}  // namespace
}  // namespace cairn
