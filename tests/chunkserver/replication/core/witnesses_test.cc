#include "chunkserver/replication/core/witnesses.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

// All three were active in the epoch before.
GroupRow AfterAllWereActive(const std::string& letters) {
  GroupRow row = Row(5, letters);
  for (const ServerId server : {kSelf, kSecond, kThird}) {
    row.last_active.push_back({server, kStart, "boot"});
  }
  return row;
}

TEST(WitnessesTest, RuleC3ALoneSourceThatWasRestartedMayHaveGoneBackInTime) {
  EXPECT_TRUE(WasRestarted(AfterAllWereActive("ass?"), kSelf, Incarnation(2)));
  EXPECT_FALSE(WasRestarted(AfterAllWereActive("ass?"), kSelf, kStart));
  EXPECT_FALSE(WasRestarted(AfterAllWereActive("aas?"), kSelf, Incarnation(2)));
  EXPECT_TRUE(WasRestarted(AfterAllWereActive("aaa"), kSelf, kStart));
}

TEST(WitnessesTest, OnlySyncingMembersThatWereActiveReturn) {
  const std::vector<ActivatedMember> returning = ReturningMembers(AfterAllWereActive("asls?"));
  ASSERT_EQ(returning.size(), 1u);
  EXPECT_EQ(returning[0].server, kSecond);
}

TEST(WitnessesTest, AWitnessThatHasRebootedIsCompleteOnlyIfAllHaveLostPower) {
  GroupRow row = AfterAllWereActive("ass?");
  EXPECT_TRUE(IsCompleteWitness(row, row.last_active[1], "boot"));
  EXPECT_FALSE(IsCompleteWitness(row, row.last_active[1], "another"));
  EXPECT_FALSE(IsCompleteWitness(row, {kSecond, kStart, ""}, ""));
  row.power_lost = row.epoch;
  EXPECT_TRUE(IsCompleteWitness(row, row.last_active[1], "another"));
}

TEST(WitnessesTest, TheFirstWitnessIsAwaitedLongest) {
  const WitnessPatience patience;
  GroupRow row = AfterAllWereActive("ass?");
  EXPECT_EQ(WitnessWait(patience, row, true), patience.all);
  EXPECT_EQ(WitnessWait(patience, row, false), patience.first);
  row.power_lost = row.epoch;
  EXPECT_EQ(WitnessWait(patience, row, false), patience.first_after_power_loss);
}

TEST(PeeringHistoryTest, TheWaitBeginsAnewInEachEpoch) {
  using std::chrono::seconds;
  PeeringHistory history;
  EXPECT_EQ(history.TimeWaited(Epoch(1), BootTime{seconds(10)}), seconds(0));
  EXPECT_EQ(history.TimeWaited(Epoch(1), BootTime{seconds(13)}), seconds(3));
  EXPECT_EQ(history.TimeWaited(Epoch(2), BootTime{seconds(14)}), seconds(0));
}

}  // namespace
}  // namespace cairn::rows
