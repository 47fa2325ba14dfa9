#include "metaserver/leader/disk_health/speed_comparison.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

class SpeedComparisonTest : public ::testing::Test {
 protected:
  static v1::Speed SpeedOf(uint64_t test, uint64_t total) {
    v1::Speed speed;
    speed.set_test(test);
    speed.set_total(total);
    return speed;
  }
  void SetReads(const v1::Speed& own, const v1::Speed& of_peers) {
    *disk_.result.mutable_reads() = own;
    for (TestedDisk& peer : peers_) *peer.result.mutable_reads() = of_peers;
  }
  static void SetLink(TestedDisk& from, const TestedDisk& to, uint64_t mib,
                      uint64_t total_mib = 0) {
    (*from.result.mutable_links())[to.id.value] =
        SpeedOf(mib << 20, std::max(mib, total_mib) << 20);
  }
  void SetLinks(uint64_t own_mib, uint64_t peers_mib) {
    for (TestedDisk& peer : peers_) SetLink(peer, disk_, own_mib);
    SetLink(disk_, disk_, 0);
    SetLink(peers_[0], peers_[1], peers_mib);
    SetLink(peers_[1], peers_[0], peers_mib);
  }
  SpeedComparison Only() const {
    const std::vector<SpeedComparison> all = CompareSpeeds(disk_, peers_);
    EXPECT_EQ(all.size(), 1u);
    return all.empty() ? SpeedComparison() : all.front();
  }

  TestedDisk disk_{ServerId(1), "a", {}};
  std::array<TestedDisk, 2> peers_{{{ServerId(2), "b", {}}, {ServerId(3), "c", {}}}};
};

TEST_F(SpeedComparisonTest, AnHddIsNotSlowBesideAnSsdButAnSsdBesideHddsIs) {
  SetReads(SpeedOf(20, 20), SpeedOf(200, 200));
  disk_.disk_class = "ssd";
  peers_[0].disk_class = peers_[1].disk_class = "hdd";
  EXPECT_TRUE(Only().IsSlow());
  std::swap(disk_.disk_class, peers_[1].disk_class);
  EXPECT_THAT(CompareSpeeds(disk_, peers_), ::testing::IsEmpty());
}

TEST_F(SpeedComparisonTest, ALinkIsSlowBelowAQuarterAndHasRecoveredAtAThird) {
  SetLinks(5, 24);
  EXPECT_TRUE(Only().IsSlow());
  EXPECT_EQ(Only().own, 5u << 20);
  EXPECT_EQ(Only().peers, 24u << 20);
  SetLinks(7, 24);
  EXPECT_FALSE(Only().IsSlow());
  EXPECT_FALSE(Only().HasRecovered());
  SetLinks(8, 24);
  EXPECT_TRUE(Only().HasRecovered());
}

TEST_F(SpeedComparisonTest, ALinkThatIsFastEnoughIsNotSlowBesideFasterOnes) {
  SetLinks(110, 2500);
  EXPECT_FALSE(Only().IsSlow());
  EXPECT_TRUE(Only().HasRecovered());
}

TEST_F(SpeedComparisonTest, ALinkThatIsFullOfOtherTrafficIsNotSlow) {
  SetLinks(1, 24);
  for (TestedDisk& peer : peers_) SetLink(peer, disk_, 1, 23);
  EXPECT_FALSE(Only().IsSlow());
}

TEST_F(SpeedComparisonTest, ALinkThatAnswersNoPeerIsJudgedByWhatItsDiskHasCounted) {
  SetLinks(0, 24);
  SetLink(disk_, disk_, 0, 23);
  EXPECT_FALSE(Only().IsSlow());
  SetLink(disk_, disk_, 0, 1);
  EXPECT_TRUE(Only().IsSlow());
  disk_.result.Clear();
  EXPECT_THAT(CompareSpeeds(disk_, peers_), ::testing::IsEmpty());
}

TEST_F(SpeedComparisonTest, OnePeerAloneBlamesNobody) {
  SetLinks(24, 24);
  SetLink(peers_[0], disk_, 0);
  SetLink(peers_[0], peers_[1], 10'000);
  EXPECT_FALSE(Only().IsSlow());
  peers_[1].result.Clear();
  EXPECT_THAT(CompareSpeeds(disk_, peers_), ::testing::IsEmpty());
}

TEST_F(SpeedComparisonTest, TwoPeersOnOneOtherHostSayNothingAboutLinks) {
  SetLinks(11, 2000);
  peers_[1].host = peers_[0].host;
  EXPECT_THAT(CompareSpeeds(disk_, peers_), ::testing::IsEmpty());
}

TEST_F(SpeedComparisonTest, ABusyDeviceIsNotSlowButASickOneBesideBusyOnesIs) {
  SetReads(SpeedOf(3, 100), SpeedOf(120, 120));
  EXPECT_FALSE(Only().IsSlow());
  SetReads(SpeedOf(2, 8), SpeedOf(20, 120));
  EXPECT_TRUE(Only().IsSlow());
}

TEST_F(SpeedComparisonTest, PeersThatStreamDoNotShameADeviceThatSeeks) {
  SetReads(SpeedOf(100, 100), SpeedOf(50, 1500));
  EXPECT_FALSE(Only().IsSlow());
}

TEST_F(SpeedComparisonTest, PeersThatAreOnlyBusyDoNotClearASlowDevice) {
  SetReads(SpeedOf(20, 20), SpeedOf(5, 120));
  EXPECT_FALSE(Only().IsSlow());
  EXPECT_FALSE(Only().HasRecovered());
}

TEST_F(SpeedComparisonTest, PeersThatAreNearlyEmptyAreNoMeasureForReads) {
  SetReads(SpeedOf(100, 100), SpeedOf(5000, 5000));
  disk_.result.set_stored_bytes(1000);
  EXPECT_FALSE(Only().IsSlow());
  peers_[0].result.set_stored_bytes(500);
  EXPECT_TRUE(Only().IsSlow());
}

TEST_F(SpeedComparisonTest, FlushesAreAMeasureOfTheirOwn) {
  *disk_.result.mutable_flushes() = SpeedOf(2, 6);
  for (TestedDisk& peer : peers_) *peer.result.mutable_flushes() = SpeedOf(30, 90);
  EXPECT_EQ(Only().measure, v1::SPEED_FLUSHES);
  EXPECT_TRUE(Only().IsSlow());
}

}  // namespace
}  // namespace cairn
