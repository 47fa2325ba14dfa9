#include "metaserver/reports/search/file_census.h"

#include "tests/metaserver/leader/disks/risks_fixture.h"

namespace cairn {
namespace {

class FileCensusTest : public RisksFixture {
 protected:
  // Three files with one copy, and a page for each.
  FileCensusTest() {
    Build(3, 1);
    for (const char* name : {"a", "b", "c"}) AddFile(kRootInode, name, RoundBytes());
  }

  // A file of this size has one chunk in each group.
  uint64_t RoundBytes() { return static_cast<uint64_t>(Groups()) * kChunk; }
  v1::FilesAtRisk AskHealth() {
    v1::GetHealthResponse health = Diagnose();
    census_.Fill(Map(), Servers(), health);
    return health.items().empty() ? v1::FilesAtRisk() : health.items(0).files();
  }
  void FinishSearch() {
    while (census_.Step()) continue;
  }
  uint64_t BytesOn(uint32_t server) {
    return 3 * kChunk * static_cast<uint64_t>(ActiveGroups(server));
  }

  FileCensus census_{state_, tasks_, 1};
};

TEST_F(FileCensusTest, NothingIsSearchedWhileAllIsWellOrNobodyAsks) {
  AskHealth();
  EXPECT_FALSE(census_.Step());
  Lose({1});
  EXPECT_FALSE(census_.Step());
}

TEST_F(FileCensusTest, ARequestReadsNoFileAndGetsWhatHasBeenFoundSoFar) {
  Lose({1});
  EXPECT_EQ(AskHealth().files(), 0u);
  ASSERT_TRUE(census_.Step());
  EXPECT_EQ(AskHealth().files(), 1u);
  EXPECT_TRUE(AskHealth().searching());
  EXPECT_FALSE(AskHealth().complete());
  FinishSearch();
  EXPECT_THAT(AskHealth().paths(), ::testing::UnorderedElementsAre("/a", "/b", "/c"));
  EXPECT_EQ(AskHealth().bytes(), BytesOn(1));
  EXPECT_TRUE(AskHealth().complete());
  EXPECT_FALSE(AskHealth().searching());
}

TEST_F(FileCensusTest, AResultLastsTenTimesAsLongAsItsSearchAndTellsItsAge) {
  Lose({1});
  AskHealth();
  Pass(2s);
  FinishSearch();
  Pass(19s);
  EXPECT_FALSE(AskHealth().searching());
  AddFile(kRootInode, "d", RoundBytes());
  Pass(2s);
  EXPECT_TRUE(AskHealth().searching());
  EXPECT_EQ(AskHealth().files(), 3u);
  EXPECT_EQ(AskHealth().age_seconds(), 23u);
  FinishSearch();
  EXPECT_EQ(AskHealth().files(), 4u);
}

TEST_F(FileCensusTest, ANewRiskDropsTheResultButARepairLetsTheSearchGoOn) {
  Lose({1});
  AskHealth();
  FinishSearch();
  Lose({2});
  EXPECT_FALSE(AskHealth().complete());
  ASSERT_TRUE(census_.Step());
  ASSERT_THAT(Restart(2), IsOk());
  Pass(1s);
  EXPECT_EQ(AskHealth().files(), 1u);
}

TEST_F(FileCensusTest, TheSearchEndsWithTheLeadership) {
  Lose({1});
  AskHealth();
  state_.serving_term = Term();
  EXPECT_FALSE(census_.Step());
}

TEST_F(FileCensusTest, ARowThatCannotBeReadIsToldAndNotTakenForTheEnd) {
  Lose({1});
  state_.Erase(schema::InodeKey(InodeId(last_inode_)));
  AskHealth();
  FinishSearch();
  EXPECT_LT(AskHealth().files(), 3u);
  EXPECT_FALSE(AskHealth().complete());
  EXPECT_NE(AskHealth().failure(), "");
}

}  // namespace
}  // namespace cairn
