#include "metaserver/leader/disk_health/slow_disks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Disks that send heartbeats and do as they are told. A test's result comes with the next one.
class SlowDisksTest : public ::testing::Test {
 protected:
  struct Disk {
    DiskSite site;
    uint64_t link_mib = 24;
    uint64_t reads = 5000;
    uint64_t served_mib = 0;  // in a second
    bool runs = true;
    bool takes_tests = true;
    bool lies = false;  // It says that every link is slow but those of its last peer.
    bool hangs = false;
    v1::HeartbeatResponse told;
  };

  void Build(uint32_t disks, uint32_t per_host = 1) {
    for (uint32_t id = 1; id <= disks; ++id) {
      const uint32_t first = id - (id - 1) % per_host;
      disks_[id].site = {ServerId(first), "host" + std::to_string(first), ""};
    }
    Pass(1s);
  }
  static void Set(v1::Speed& speed, uint64_t rate) {
    speed.set_test(rate);
    speed.set_total(rate);
  }
  v1::SpeedTestResult ResultOf(uint32_t id, const Disk& disk) {
    const v1::SpeedTestOrder& order = disk.told.speed_test();
    v1::SpeedTestResult result;
    result.set_number(order.number());
    Set(*result.mutable_reads(), disk.reads);
    for (const uint32_t peer : order.peers()) {
      if (!disks_[peer].runs) continue;
      uint64_t mib = std::min(disk.link_mib, disks_[peer].link_mib);
      if (disk.lies) mib = peer == *order.peers().rbegin() ? 10'000 : 0;
      Set((*result.mutable_links())[peer], mib << 20);
    }
    if (order.peers().empty()) Set((*result.mutable_links())[id], 0);
    tests_.insert(order.number());
    return result;
  }
  void Beat(uint32_t id, Disk& disk) {
    v1::HeartbeatRequest request;
    request.set_server(id);
    request.mutable_activity()->set_interval_ms(1000);
    request.mutable_activity()->mutable_recent()->set_read_bytes(disk.served_mib << 20);
    request.set_takes_speed_tests(disk.takes_tests);
    if (disk.told.has_slow()) *request.mutable_slow() = disk.told.slow();
    if (disk.told.has_speed_test() && !disk.hangs)
      *request.mutable_speed_test() = ResultOf(id, disk);
    judge_.NoteHeartbeat(request, disk.site, now_);
    disk.told.Clear();
    judge_.Tell(ServerId(id), now_, disk.told);
  }
  // A mount says that it waits long for these disks, and not for the others.
  void Complain(const std::set<uint32_t>& late) {
    v1::ActivityReport report;
    for (const auto& [id, disk] : disks_) {
      v1::DiskTimes& times = *report.add_disks();
      times.set_server(id);
      times.mutable_small()->set_calls(10);
      times.mutable_small()->set_wait_us(late.contains(id) ? 1'000'000 : 10'000);
    }
    judge_.NoteWaits(WaitTimes::Caller::kMount, report, now_);
  }
  void Pass(Duration time, const std::set<uint32_t>& late = {}) {
    for (const BootTime end = now_ + time; now_ < end;) {
      now_ = now_ + 500ms;
      if (!late.empty()) Complain(late);
      for (auto& [id, disk] : disks_) {
        if (disk.runs) Beat(id, disk);
      }
      judge_.Tick(now_);
    }
  }
  std::vector<uint32_t> Slow() const {
    std::vector<uint32_t> slow;
    for (const ServerId id : judge_.List()) slow.push_back(id.value);
    return slow;
  }
  void FindSlowLink(uint32_t id) {
    disks_[id].link_mib = 1;
    for (int beats = 0; !judge_.List().contains(ServerId(id)); ++beats) {
      ASSERT_LT(beats, 14);
      Pass(500ms, {id});
    }
  }
  Duration MendAndWait(uint32_t id) {
    const BootTime began = now_;
    disks_[id].link_mib = 24;
    while (!Slow().empty() && now_ - began < 1h) Pass(1s);
    return now_ - began;
  }

  SlowDisks judge_;
  std::map<uint32_t, Disk> disks_;
  std::set<uint64_t> tests_;
  BootTime now_{1000s};
};

TEST_F(SlowDisksTest, AClusterWithoutComplaintsRunsNoTest) {
  Build(6);
  disks_[5].link_mib = 1;
  Pass(10min);
  EXPECT_THAT(tests_, IsEmpty());
}

TEST_F(SlowDisksTest, ADiskThatServesMuchIsNotEvenTested) {
  Build(6);
  Pass(1s, {2});
  disks_[2].served_mib = 20;
  Pass(1min, {2});
  EXPECT_THAT(tests_, IsEmpty());
}

TEST_F(SlowDisksTest, ADiskThatFillsOneOfManySlowLinksIsTestedOnce) {
  Build(6);
  for (auto& [id, disk] : disks_) disk.link_mib = 2;
  disks_[2].served_mib = 1;
  Pass(1min, {2});
  EXPECT_EQ(tests_.size(), 1u);
}

TEST_F(SlowDisksTest, OneComplaintAndThreeTestsFindASlowLink) {
  Build(6);
  disks_[5].link_mib = 1;
  Complain({5});
  Pass(6s);
  EXPECT_THAT(Slow(), ElementsAre(5));
  EXPECT_EQ(tests_.size(), 3u);
  EXPECT_EQ(disks_[5].told.slow().measure(), v1::SPEED_LINK);
  EXPECT_EQ(disks_[5].told.slow().own(), 1u << 20);
  EXPECT_EQ(disks_[5].told.slow().peers(), 24u << 20);
}

TEST_F(SlowDisksTest, AStallThatEndsBeforeTheThirdTestIsForgiven) {
  Build(6);
  disks_[5].link_mib = 1;
  Complain({5});
  while (tests_.size() < 2) Pass(500ms);
  disks_[5].link_mib = 24;
  Pass(10s);
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, ASlowLinkTakesAllDisksOfItsChunkserverButASlowDeviceOnlyItself) {
  Build(12, 2);
  disks_[4].link_mib = 1;
  FindSlowLink(3);
  disks_[7].reads = 100;
  Pass(10s, {7});
  EXPECT_THAT(Slow(), ElementsAre(3, 4, 7));
}

TEST_F(SlowDisksTest, ComplaintsAloneBlameNobodyAndCauseFewTests) {
  Build(6);
  Pass(10min, {2});
  EXPECT_THAT(Slow(), IsEmpty());
  EXPECT_LE(tests_.size(), 18u);
  disks_[2].reads = 100;
  Pass(56s, {2});
  EXPECT_THAT(Slow(), ElementsAre(2));
}

TEST_F(SlowDisksTest, AClusterThatIsSlowEverywhereHasNoSlowDisk) {
  Build(6);
  for (auto& [id, disk] : disks_) {
    disk.reads = 100;
    disk.link_mib = 1;
  }
  for (uint32_t id = 1; id <= 6; ++id) Pass(30s, {id});
  EXPECT_GE(tests_.size(), 6u);
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, ADiskWhoseOwnLinkIsSlowGetsNoOtherBlamed) {
  Build(4);
  disks_[1].link_mib = 1;
  for (uint32_t id = 2; id <= 4; ++id) Pass(2min, {id});
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, ALyingPeerGetsNobodyBlamed) {
  Build(3);
  disks_[1].lies = true;
  Pass(10min, {2});
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, NeitherASilentDiskNorOneOfTwoIsCalledSlow) {
  Build(3);
  disks_[3].runs = false;
  disks_[2].reads = 1;
  Pass(1min, {3});
  Pass(1min, {2});
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, ADiskThatNeverEndsItsTestHoldsUpOthersOnlyForAWhile) {
  Build(6);
  disks_[1].hangs = true;
  disks_[5].link_mib = 1;
  Pass(2s, {1});
  Pass(30s, {1, 5});
  EXPECT_THAT(Slow(), ElementsAre(5));
}

TEST_F(SlowDisksTest, AtMostAThirdOfTheDisksAreSlow) {
  Build(9);
  for (uint32_t id = 1; id <= 4; ++id) disks_[id].reads = 100;
  Pass(10min, {1, 2, 3, 4});
  EXPECT_EQ(Slow().size(), 3u);
}

TEST_F(SlowDisksTest, ADiskThatTakesNoTestsIsNeverSlow) {
  Build(6);
  FindSlowLink(5);
  disks_[5].takes_tests = false;
  Pass(1min, {5});
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, ADiskStaysSlowUntilItIsMendedAndIsTestedEverLessOften) {
  Build(6);
  FindSlowLink(5);
  for (int minute = 0; minute < 60; ++minute) {
    Pass(1min);
    ASSERT_THAT(Slow(), ElementsAre(5));
  }
  EXPECT_LE(tests_.size(), 90u);
  EXPECT_LE(MendAndWait(5), 85s);
}

TEST_F(SlowDisksTest, EachRelapseDoublesTheTrial) {
  Build(6);
  for (const Duration trial : {15s, 30s, 60s, 120s}) {
    FindSlowLink(5);
    const Duration waited = MendAndWait(5);
    EXPECT_GE(waited, trial);
    EXPECT_LT(waited, 2 * trial);
  }
  Pass(61min);
  FindSlowLink(5);
  EXPECT_LT(MendAndWait(5), 30s);
}

TEST_F(SlowDisksTest, ADiskThatReadsWellOnlyWhileItIsEmptyIsSoonRefilledOnlyRarely) {
  Build(6);
  for (const Duration trial : {15s, 240s, 3840s}) {
    disks_[5].reads = 100;
    Pass(7s, {5});
    ASSERT_THAT(Slow(), ElementsAre(5));
    disks_[5].reads = 5000;
    Pass(trial - 7s);
    EXPECT_THAT(Slow(), ElementsAre(5));
    Pass(2min);
    EXPECT_THAT(Slow(), IsEmpty());
  }
}

TEST_F(SlowDisksTest, ALinkThatComesAndGoesStaysSlow) {
  Build(6);
  FindSlowLink(5);
  for (int round = 0; round < 4; ++round) {
    disks_[5].link_mib = 24;
    Pass(8s);
    ASSERT_THAT(Slow(), ElementsAre(5));
    disks_[5].link_mib = 1;
    Pass(12s);
  }
}

TEST_F(SlowDisksTest, ADiskIsTakenBackWhenTheOthersBecomeAsSlow) {
  Build(6);
  FindSlowLink(5);
  for (auto& [id, disk] : disks_) disk.link_mib = 1;
  Pass(30s);
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, AFindingThatCannotBeTestedEnds) {
  Build(3);
  FindSlowLink(3);
  disks_[1].runs = false;
  Pass(9min);
  EXPECT_THAT(Slow(), ElementsAre(3));
  Pass(2min);
  EXPECT_THAT(Slow(), IsEmpty());
}

TEST_F(SlowDisksTest, ANewLeaderLearnsTheFindingAndItsAgeFromTheDisk) {
  Build(6);
  FindSlowLink(5);
  Pass(40s);
  judge_ = {};
  Pass(500ms);
  EXPECT_THAT(Slow(), ElementsAre(5));
  EXPECT_GE(disks_[5].told.slow().slow_ms(), 40'000u);
  EXPECT_LT(MendAndWait(5), 30s);
}

TEST_F(SlowDisksTest, PeersAreOnOtherHostsAndInTheSameRack) {
  Build(12, 2);
  for (uint32_t id = 1; id <= 6; ++id) disks_[id].site.rack = "near";
  Pass(1s);
  for (int round = 0; round < 10; ++round) {
    Complain({1});
    judge_.Tick(now_);
    Pass(1s);
    now_ = now_ + 500ms;
    judge_.Tick(now_);
    std::vector<std::string> hosts;
    for (const auto& [id, disk] : disks_) {
      v1::HeartbeatResponse response;
      judge_.Tell(ServerId(id), now_, response);
      if (response.has_speed_test()) hosts.push_back(disk.site.host);
    }
    EXPECT_THAT(hosts, ElementsAre("host1", "host3", "host5"));
    Pass(1min);
  }
}

}  // namespace
}  // namespace cairn
