#include "metaserver/machine/trash/trash_keeper.h"

#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/trash/trash_steps.h"
#include "tests/metaserver/machine/trash/trash_test.h"

namespace cairn::testing {
namespace {

TEST_F(TrashTest, RuleS8RemovalsAreKeptAndCountInNoSum) {
  fs_.MakeDirectory("/d");
  MakeLarge("/d/large");
  fs_.MakeFile("/d/old");
  fs_.MakeFile("/new");
  fs_.Rename("/new", "/d/old");
  fs_.Rename("/d/old", "/moved");
  fs_.Unlink("/d/large");
  fs_.RemoveDirectory("/d");
  EXPECT_EQ(fs_.List("/"), Paths{"moved"});
  EXPECT_EQ(Listed(), (Paths{"d", "d/large", "d/old"}));
  EXPECT_EQ(Trash().sums().disk_bytes(), 3 * kMinChunkSize);
  EXPECT_EQ(RowsOf("y"), 1u);
  EXPECT_EQ(fs_.Fault(), "");
}

TEST_F(TrashTest, TheNearestRetentionHoldsAndADirectoryOutlastsWhatIsInIt) {
  Keep("/", 0);
  fs_.MakeDirectory("/d");
  fs_.MakeDirectory("/d/e");
  EXPECT_EQ(Keep("/d", 100, User(7, 7)), Code::kPermission);
  EXPECT_EQ(Keep("/", std::nullopt), Code::kInvalidArgument);
  fs_.Chown("/d", 7, 7);
  EXPECT_EQ(Keep("/d", 7 * 86400 + 1, User(7, 7)), Code::kPermission);
  Keep("/d", 100);
  MakeAndRemove("/gone");
  MakeAndRemove("/d/e/f");
  fs_.Rename("/d/e", "/e");
  MakeAndRemove("/e/gone");
  fs_.RemoveDirectory("/e");
  fs_.RemoveDirectory("/d");
  Purge();
  EXPECT_EQ(Listed(), (Paths{"e", "e/f"}));
  EXPECT_EQ(Trash().rule_count(), 0u);
  Pass(100);
  Purge();
  EXPECT_TRUE(IsWhollyEmpty());
}

TEST_F(TrashTest, ANameKeepsTenEntriesAndTheTreeOfTheEleventhFollowsIt) {
  for (int round = 0; round <= kMostTrashEntriesOfName; ++round) {
    fs_.MakeDirectory("/d");
    MakeAndRemove("/d/f");
    fs_.RemoveDirectory("/d");
  }
  EXPECT_EQ(Listed().size(), 20u);
  Purge();
  EXPECT_EQ(Trash().sums().entries(), 20u);
  EXPECT_EQ(RowsOf("V"), 20u);
}

TEST_F(TrashTest, AFileIsKeptWhenItsLastNameAndItsLastHolderHaveGone) {
  const uint64_t session = fs_.OpenSession("holder");
  MakeLarge("/a");
  fs_.Link("/a", "/b");
  fs_.Unlink("/a");
  Keep("/", 0);
  fs_.HeldBy({session});
  fs_.Unlink("/b");
  EXPECT_EQ(RowsOf("y"), 0u);
  fs_.CloseSession(session);
  EXPECT_EQ(Listed(), Paths{"a"});
  EXPECT_EQ(Trash().sums().bytes(), kMinChunkSize);
  v1::TrashCommand::Purge purge;
  purge.set_entries(1);
  Purge(purge);
  EXPECT_TRUE(IsWhollyEmpty());
}

TEST_F(TrashTest, AClockThatJumpsAYearCostsAQuarterOfAnHour) {
  MakeAndRemove("/f");
  v1::Command purge;
  purge.mutable_trash()->mutable_purge();
  for (int jump = 1; jump <= 4; ++jump) {
    EXPECT_EQ(Listed(), Paths{"f"});
    purge.mutable_time()->set_seconds(int64_t{jump} * 365 * 86400);
    fs_.Apply(purge);
  }
  EXPECT_TRUE(IsWhollyEmpty());
}

TEST_F(TrashTest, OnlyTheOldestLargeFilesGiveWayToAFullDisk) {
  MakeAndRemove("/small");
  for (const char* path : {"/first", "/second"}) {
    MakeLarge(path);
    fs_.Unlink(path);
  }
  v1::TrashCommand::Purge purge;
  purge.set_disk_bytes(1);
  purge.set_suspend(true);
  Purge(purge);
  MakeAndRemove("/late");
  EXPECT_EQ(Listed(), (Paths{"second", "small"}));
}

TEST(TrashOfUpgradeTest, ItIsRefusedUntilTheCountHasEndedAndIsOffThen) {
  BooksNamespace fs(kBooksClusterVersion - 1);
  EXPECT_EQ(CheckHasTrash(fs.State()).code(), Code::kNotSupported);
  fs.Finalize();
  fs.Count(UINT32_MAX);
  fs.MakeFile("/f");
  fs.Unlink("/f");
  EXPECT_TRUE(CheckHasTrash(fs.State()).ok());
  EXPECT_FALSE(fs.State().books().has_trash());
}

TEST_F(TrashTest, RuleS10TheTopOfARemovedFileIsFoldedOnlyInANewEra) {
  MakeLarge("/f");
  const InodeId file = fs_.Resolve("/f");
  for (const auto kind : {v1::LayerCommand::FREEZE, v1::LayerCommand::PREPARE_WRITE}) {
    v1::Command command;
    v1::LayerCommand::Step& step = *command.mutable_layer()->add_steps();
    step.set_kind(kind);
    step.set_id(file.value);
    ASSERT_EQ(fs_.Run(command), Code::kOk);
  }
  fs_.Unlink("/f");
  const LayerPlan plan = ValueOf(PlanLayerStep(*fs_.store().View(), file));
  EXPECT_EQ(plan.step.kind(), v1::LayerCommand::BEGIN_FOLD);
  EXPECT_GT(plan.after_era, fs_.State().books().era());
}

}  // namespace
}  // namespace cairn::testing
