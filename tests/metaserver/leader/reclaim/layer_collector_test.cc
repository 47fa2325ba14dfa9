#include "metaserver/leader/reclaim/layer_collector.h"

#include <gmock/gmock.h>

#include "tests/metaserver/leader/reclaim/layer_fixture.h"

namespace cairn {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class LayerCollectorTest : public LayerFixture {
 protected:
  // Returns false if the collector has come to rest.
  bool Collect(Duration time) {
    bool has_work = true;
    for (Duration passed{}; passed < time && has_work; passed += 500ms) {
      has_work = collector_.RunOnce().value().has_value();
      (void)collector_.folder().RunOnce();
      Pass(500ms);
    }
    return has_work;
  }
  uint64_t Era() { return state_.State().books().era(); }

  int recalls_ = 0;
  LayerCollector collector_{{state_,
                             {*maps_, *registry_, *this},
                             *this,
                             Folds(),
                             [this](const auto&, const v1::Command& command, const auto& done) {
                               ++recalls_;
                               done(StatusOfPropose(command));
                             },
                             tasks_}};
};

TEST_F(LayerCollectorTest, RestsAndProposesNothingWithoutMarks) {
  const int proposals = state_.proposals();
  EXPECT_FALSE(Collect(1s));
  EXPECT_EQ(state_.proposals(), proposals);
}

TEST_F(LayerCollectorTest, RuleS7UnusedLayersGoAfterOneEraHasPassed) {
  for (const uint64_t id : {100U, 101U}) {
    MakeLayer(id, 2);
    ChangeLayer(id, [](v1::LayerRecord& layer) { layer.set_after_era(11); });
  }
  eras_pass_ = false;
  EXPECT_TRUE(Collect(6s));
  EXPECT_THAT(removed_, IsEmpty());
  passed_era_ = 11;
  EXPECT_FALSE(Collect(2s));
  EXPECT_THAT(removed_[101], ElementsAre(0, 1));
  EXPECT_FALSE(HasLayer(100));
  EXPECT_EQ(Era(), 11U);
}

TEST_F(LayerCollectorTest, RuleS7ARowStaysWhileADiskFailsOrItCannotBeRead) {
  MakeLayer(100, 1);
  state_.PutBytes(schema::LayerKey(InodeId(100)), "\xff");
  MakeLayer(101, 1);
  disk_status_ = Status(ErrorCode::kUnavailable, "down");
  EXPECT_TRUE(Collect(3s));
  EXPECT_TRUE(HasLayer(101));
  disk_status_ = OkStatus();
  EXPECT_TRUE(Collect(3s));
  EXPECT_FALSE(HasLayer(101));
  EXPECT_FALSE(removed_.contains(100));
}

TEST_F(LayerCollectorTest, RuleS7ALayerWhoseCountOfUsersIsTooLowIsLeftAlone) {
  for (const uint64_t id : {100U, 101U, 102U, 104U, 105U}) MakeLayer(id, 1);
  MakeFile(200, 1, 101);
  MakeLayer(103, 1, 102);  // It would be folded into what a snapshot shows.
  SaveFile(201, 102, 1, 1);
  SaveFile(201, 103, 2, 2);
  MakeFile(202, 1, 104);  // It would get for its top what a clone shows.
  MakeFile(203, 1, 104);
  for (const uint64_t id : {101U, 102U, 104U}) {
    ChangeLayer(id, [](v1::LayerRecord& layer) { layer.set_users(layer.users() - 1); });
  }
  EXPECT_TRUE(Collect(10s));
  EXPECT_THAT(removed_, ElementsAre(::testing::Key(100), ::testing::Key(105)));
  EXPECT_THAT(folded_, IsEmpty());
  EXPECT_TRUE(HasLayer(101));
  ASSERT_TRUE(HasLayer(104));
  EXPECT_EQ(Layer(104).state(), v1::LayerRecord::FROZEN);
}

TEST_F(LayerCollectorTest, AHugeLayerLetsOthersGoFirst) {
  MakeLayer(100, 2500);
  MakeLayer(101, 1);
  Collect(1s);
  EXPECT_TRUE(HasLayer(100));
  EXPECT_FALSE(HasLayer(101));
  EXPECT_FALSE(Collect(5s));
  EXPECT_THAT(removed_[100], SizeIs(2500));
}

TEST_F(LayerCollectorTest, RuleC15ALayerIsNotFoldedWhileAnyDiskReportsItDiverged) {
  servers_[3].diverged_inode = 101;
  Pass(1s);
  MakeLayer(100, 5);
  MakeLayer(101, 3, 100);
  SaveFile(100, 101, 1, 1);
  EXPECT_TRUE(Collect(10s));
  EXPECT_THAT(folded_, IsEmpty());
  servers_[3].diverged_inode = 0;
  EXPECT_FALSE(Collect(20s));
  EXPECT_THAT(folded_[101], ElementsAre(0, 1, 2));
}

TEST_F(LayerCollectorTest, RuleS6AFoldTrimsFirstAndEndsOnlyWhenTheDisksHaveDoneIt) {
  MakeLayer(100, 5);
  MakeLayer(101, 3, 100);
  ChangeLayer(101, [](v1::LayerRecord& layer) { layer.set_below_length(2 * kChunkBytes + 1); });
  SaveFile(100, 101, 1, 1);
  disk_status_ = Status(ErrorCode::kIoError, "lost");
  EXPECT_TRUE(Collect(5s));
  EXPECT_EQ(Layer(100).state(), v1::LayerRecord::FOLDING);
  EXPECT_THAT(folded_, IsEmpty());
  EXPECT_THAT(removed_, IsEmpty());
  disk_status_ = OkStatus();
  EXPECT_FALSE(Collect(20s));
  EXPECT_THAT(trimmed_[100], ElementsAre(2, 3, 4));
  EXPECT_THAT(folded_[101], ElementsAre(0, 1, 2));
  EXPECT_THAT(removed_, SizeIs(1));
  EXPECT_EQ(Layer(101).state(), v1::LayerRecord::EMPTY);
}

TEST_F(LayerCollectorTest, AnOverwrittenFileEndsWithoutLayers) {
  MakeLayer(100, 3);
  MakeFile(100, 3, 100, 101);
  EXPECT_TRUE(Collect(kFirstBusyFreeze - 1s));  // The clock of its rows stands still.
  EXPECT_EQ(recalls_, 0);
  EXPECT_FALSE(Collect(20s));
  EXPECT_EQ(recalls_, 1);
  EXPECT_FALSE(HasLayer(100) || HasLayer(101));
  EXPECT_THAT(removed_, ElementsAre(::testing::Key(101)));
}

TEST_F(LayerCollectorTest, ARemovedSnapshotGoesWhenANewEraHasPassedAndTakesItsLayersAlong) {
  v1::SnapshotRow snapshot = MakeSnapshot(1);
  snapshot.set_state(v1::SnapshotRow::REMOVING);
  state_.Put(schema::SnapshotKey(kRootInode, 1), snapshot);
  state_.PutBytes(schema::UnsettledSnapshotKey(kRootInode, 1), "");
  v1::StateRecord state = state_.State();
  state.mutable_books()->set_snapshot_count(1);
  state_.Put(schema::StateKey(), state);
  MakeLayer(100, 1);
  SaveFile(100, 100, 1, 1);
  eras_pass_ = false;
  EXPECT_TRUE(Collect(10s));
  EXPECT_EQ(Era(), 11U);
  EXPECT_TRUE(state_.Has(schema::SnapshotKey(kRootInode, 1)));
  eras_pass_ = true;
  passed_era_ = 11;
  EXPECT_FALSE(Collect(10s));
  EXPECT_FALSE(state_.Has(schema::SnapshotKey(kRootInode, 1)) || HasLayer(100));
}

TEST(FreezeQueueTest, AFileWaitsLongerEachTimeAndABusyOneForAnHour) {
  FreezeQueue queue;
  const BootTime start;
  const auto is_due = [&](Duration quiet, Duration now) {
    return queue.IsDue({InodeId(1), InodeId(2), quiet}, start + now);
  };
  EXPECT_FALSE(is_due(9s, 0s));
  EXPECT_TRUE(is_due(10s, 0s));
  queue.NoteOutcome({{InodeId(1), InodeId(2)}}, /*is_frozen=*/true, start);
  EXPECT_FALSE(is_due(19s, 59min));
  EXPECT_TRUE(is_due(20s, 59min));
  EXPECT_TRUE(is_due(0s, 60min));
}

TEST(FreezeQueueTest, FilesThatHaveFailedOrHaveWritersHoldUpNoOthers) {
  FreezeQueue queue;
  const std::vector<FreezeQueue::Candidate> due = {
      {InodeId(1), InodeId(1)}, {InodeId(2), InodeId(2), {}, true}, {InodeId(3), InodeId(3)}};
  queue.NoteOutcome({due[0]}, /*is_frozen=*/false, BootTime());
  const auto chosen = queue.Choose(due);
  ASSERT_THAT(chosen, SizeIs(1));
  EXPECT_EQ(chosen[0].file, InodeId(3));
}

TEST_F(LayerCollectorTest, AFoldStaysWithinItsBudgetAndFreesChunksOnlyAfterAnEra) {
  constexpr size_t kWindow = kMaxFoldBytes / kChunkBytes;
  added_blocks_ = kChunkBytes / kBlockSize;
  MakeLayer(100, 1);
  MakeLayer(101, 100, /*below=*/100);
  MakeFile(7, 100, /*base=*/101);
  eras_pass_ = false;
  EXPECT_TRUE(Collect(30s));
  EXPECT_THAT(folded_[101], SizeIs(kWindow));
  EXPECT_THAT(removed_[101], IsEmpty());
  eras_pass_ = true;
  passed_era_ = Era();
  for (int round = 0; round < 200 && Collect(500ms); ++round) {
    ASSERT_TRUE(std::ranges::includes(folded_[101], removed_[101]));
    ASSERT_LE(folded_[101].size() - removed_[101].size(), kWindow);
  }
  EXPECT_THAT(removed_[101], SizeIs(100));
  EXPECT_FALSE(HasLayer(101));
}

}  // namespace
}  // namespace cairn
