#include "metaserver/reports/search/data_risks.h"

#include "tests/metaserver/leader/disks/risks_fixture.h"

namespace cairn {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class DataRisksTest : public RisksFixture {
 protected:
  static std::set<v1::Risk> KindsOf(const DataRisks& risks) {
    std::set<v1::Risk> kinds;
    for (const auto& [id, group] : risks.groups) kinds.insert(group.risk);
    for (const auto& [id, risk] : risks.chunks) kinds.insert(risk);
    return kinds;
  }
  std::set<v1::Risk> Now() { return KindsOf(LookAtRisks(*Map(), Servers(), v1::RISK_NONE)); }
  std::set<v1::Risk> Without(std::initializer_list<uint32_t> numbers) {
    std::set<ServerId> disks;
    for (const uint32_t number : numbers) disks.emplace(number);
    return KindsOf(LookAtRemoval(*Map(), Servers(), disks));
  }
  std::set<std::string> Codes() {
    std::set<std::string> codes;
    const v1::GetHealthResponse health = Diagnose();
    for (const v1::HealthItem& item : health.items()) codes.insert(item.code());
    return codes;
  }
  void FailDisk(uint32_t disk) {
    registry_->NoteRefusal(ServerId(disk), {Refusal::Kind::kFailed, "", "sync failed"});
  }
  std::string TextAbout(const std::string& subject) {
    const v1::GetHealthResponse health = Diagnose();
    for (const v1::HealthItem& item : health.items()) {
      if (item.subject() == subject) return item.text();
    }
    return "";
  }
};

TEST_F(DataRisksTest, EachServerThatIsLostMakesTheRiskWorse) {
  Build(3, 3);
  EXPECT_THAT(Now(), IsEmpty());
  Lose({1});
  EXPECT_THAT(Now(), ElementsAre(v1::RISK_COPY_MISSING));
  EXPECT_TRUE(LookAtRisks(*Map(), Servers(), v1::RISK_LAST_COPY).empty());
  Lose({2});
  EXPECT_THAT(Now(), ElementsAre(v1::RISK_LAST_COPY));
  Lose({3});
  EXPECT_THAT(Now(), ElementsAre(v1::RISK_UNREACHABLE));
}

TEST_F(DataRisksTest, ANewLeaderGivesUnheardServersAMinuteToComeUp) {
  Build(2, 1);
  RestartMetaserver();
  Lose({1});
  EXPECT_THAT(Now(), ElementsAre(v1::RISK_NOT_UP_YET));
  EXPECT_THAT(Codes(), ElementsAre("CHUNKSERVER_DOWN", "NOT_UP_YET"));
  Pass(kTimeToComeUp);
  EXPECT_THAT(Now(), ElementsAre(v1::RISK_UNREACHABLE));
  EXPECT_THAT(Codes(), ElementsAre("CHUNKSERVER_DOWN", "LOST"));
}

TEST_F(DataRisksTest, ADiskThatSaysThatItHasFailedIsNotAwaited) {
  Build(2, 1);
  RestartMetaserver();
  Lose({1});
  FailDisk(1);
  EXPECT_THAT(Now(), ElementsAre(v1::RISK_UNREACHABLE));
}

TEST_F(DataRisksTest, AServerThatHasJustRestartedIsNotUpYet) {
  Build(1, 1);
  ASSERT_THAT(Restart(1), IsOk());
  EXPECT_THAT(Codes(), AllOf(Contains("NOT_UP_YET"), Not(Contains("LOST"))));
  Pass(1s);
  EXPECT_THAT(Codes(), IsEmpty());
}

TEST_F(DataRisksTest, AnOutdatedCopyThatComesBackRaisesNoHope) {
  Build(2, 2);
  Lose({1});
  Lose({2});
  ASSERT_THAT(Restart(1), IsOk());
  EXPECT_THAT(Now(), ElementsAre(v1::RISK_UNREACHABLE));
  EXPECT_THAT(Without({2}), ElementsAre(v1::RISK_WOULD_BE_LOST));
  EXPECT_THAT(Without({1}), ElementsAre(v1::RISK_MAY_BE_LOST));
}

TEST_F(DataRisksTest, ARemovalLosesNothingOnlyWhileAnotherCopyIsUp) {
  Build(3, 3);
  EXPECT_THAT(Without({1, 2}), IsEmpty());
  EXPECT_THAT(Without({1, 2, 3}), ElementsAre(v1::RISK_WOULD_BE_LOST));
  Lose({1, 2, 3});
  EXPECT_THAT(Without({1}), ElementsAre(v1::RISK_MAY_BE_LOST));
}

TEST_F(DataRisksTest, ACopyThatANewLeaderHasNotHeardMakesNoRemovalSafe) {
  Build(2, 2);
  RestartMetaserver();
  EXPECT_THAT(Without({1}), ElementsAre(v1::RISK_MAY_BE_LOST));
}

TEST_F(DataRisksTest, APrimaryThatHasNotComparedTheOthersMakesNoRemovalSafe) {
  Build(2, 2);
  MapSnapshot map = *Map();
  for (auto& [id, group] : map.groups) group.set_epoch(group.epoch() + 1);
  EXPECT_THAT(KindsOf(LookAtRemoval(map, Servers(), {ServerId(1)})), ::testing::Not(IsEmpty()));
}

TEST_F(DataRisksTest, ADiskMayHoldTheOnlyGoodCopyOfADamagedChunk) {
  Build(2, 2);
  Lose({1});
  ServersHealth servers = Servers();
  servers[ServerId(2)].counters.damaged.emplace_back().set_group(1);
  EXPECT_THAT(KindsOf(LookAtRemoval(*Map(), servers, {ServerId(1)})),
              ElementsAre(v1::RISK_MAY_BE_LOST));
}

TEST_F(DataRisksTest, TheAdviceOnAFailedDiskIsToReadmitItAndThenWhatWouldBeLost) {
  Build(2, 2);
  Lose({1});
  FailDisk(1);
  EXPECT_THAT(TextAbout("chunkserver 1"),
              ContainsRegex("'cairn disk readmit DIRECTORY'.*would lose nothing now"));
  Lose({2});
  FailDisk(2);
  EXPECT_THAT(TextAbout("chunkserver 1"), HasSubstr("may lose 64 placement groups"));
  EXPECT_THAT(TextAbout("chunkserver 2"),
              HasSubstr("would lose 64 placement groups (size unknown): 'cairn disk remove 2 "
                        "--dry-run' lists the files"));
}

}  // namespace
}  // namespace cairn
