#include "metaserver/machine/layers/move_steps.h"

#include "tests/metaserver/machine/layers/moves_test.h"

namespace cairn::testing {
namespace {

class MoveStepsTest : public MovesTest {
 protected:
  // Stores the first chunk, and returns the step that commits it.
  v1::LayerCommand::Step MoveFirstChunk(InodeId layer) {
    world_.disks.Move(DescribeMove(world_.rows, layer, Layer(layer)).value());
    v1::LayerCommand::Step step = Plan(layer).step;
    step.set_kind(Kind::ADVANCE_MOVE);
    step.set_cursor(1);
    step.set_size_bytes(kChunk);
    AddRun(*step.mutable_runs(), 0, 1);
    return step;
  }
};

TEST_F(MoveStepsTest, AnIdleFileIsCodedAndLooksUnchanged) {
  Write(0, 3 * kChunk);
  const v1::InodeRecord before = File();
  moves_.Settle();
  EXPECT_EQ(BytesIn(kWritePool), 0U);
  EXPECT_EQ(BytesIn(kCodedPool), 3 * kChunk);
  ASSERT_THAT(moves_.ListLayers(file_), ::testing::ElementsAre(LayerAfterMoves(file_, 1)));
  EXPECT_EQ(Layer(LayerAfterMoves(file_, 1)).stored_bytes(), 3 * kChunk);
  EXPECT_EQ(File().attributes().DebugString(), before.attributes().DebugString());
  EXPECT_EQ(File().file().generation(), before.file().generation());
}

TEST_F(MoveStepsTest, AFileMovesToOtherCopiesAndTakesItsLayerBack) {
  Write(0, kChunk);
  ASSERT_EQ(moves_.PlaceFile(file_, moves_.PlacementOf(other_)), ErrorCode::kOk);
  EXPECT_EQ(File().move_due_ms(), kMoveAtOnce);
  moves_.Settle();
  EXPECT_EQ(world_.disks.CountBlocks() * kBlockSize, kChunk);
  EXPECT_EQ(BytesIn(kOtherPool), kChunk);
  EXPECT_EQ(File().file().layout().pool(), kOtherPool);
  EXPECT_EQ(TopLayerOf(file_, File().file()), LayerAfterMoves(file_, 1));
}

TEST_F(MoveStepsTest, APlacementThatTakesNoWritesIsRefused) {
  v1::FilePlacement placement;
  *placement.mutable_writes() = In(kCodedPool);
  EXPECT_EQ(moves_.PlaceFile(file_, placement), ErrorCode::kInvalidArgument);
  *placement.mutable_writes() = In(99);
  EXPECT_EQ(moves_.PlaceFile(file_, placement), ErrorCode::kNotFound);
  EXPECT_EQ(moves_.PlaceFile(other_, moves_.PlacementOf(other_)), ErrorCode::kStaleHandle);
}

TEST_F(MoveStepsTest, AFileWithAWriterIsFrozenOnlyAfterARecall) {
  Write(0, kChunk);
  BeginWriting();
  EXPECT_EQ(FireTimer(Kind::FILE_DUE, /*recalls=*/false), ErrorCode::kBusy);
  EXPECT_EQ(FireTimer(Kind::FILE_DUE, /*recalls=*/true), ErrorCode::kOk);
  EXPECT_TRUE(HasDueWish(Layer(file_)));
}

TEST_F(MoveStepsTest, ATimerThatWasReplacedFreezesNothing) {
  Write(0, kChunk);
  const MoveTimer earlier{File().move_due_ms() - 1, false, file_};
  EXPECT_EQ(moves_.Fire(Kind::FILE_DUE, earlier, /*recalls=*/true), ErrorCode::kOk);
  EXPECT_TRUE(moves_.ListLayers(file_).empty());
  EXPECT_EQ(moves_.ListTimers().size(), 1U);
}

TEST_F(MoveStepsTest, RuleE1OnlyTheCursorSaysWhereAChunkIsRead) {
  const InodeId layer = BeginCoding();
  const v1::LayerCommand::Step step = MoveFirstChunk(layer);
  EXPECT_EQ(world_.TokenFor(File()).bases_size(), 1);
  ASSERT_EQ(RunStep(step), ErrorCode::kOk);
  const v1::TokenClaims token = world_.TokenFor(File());
  ASSERT_EQ(token.bases_size(), 2);
  EXPECT_EQ(token.bases(0).first_chunk(), 1U);
  EXPECT_EQ(token.bases(0).place().pool(), kWritePool);
  EXPECT_EQ(token.bases(1).end_chunk(), 1U);
  EXPECT_EQ(token.bases(1).place().pool(), kCodedPool);
  EXPECT_EQ(Plan(file_).step.kind(), Kind::RELEASE);
  EXPECT_GT(Plan(file_).after_era, token.era());
}

TEST_F(MoveStepsTest, ARepeatedCursorCountsOnce) {
  const InodeId layer = BeginCoding();
  const v1::LayerCommand::Step step = MoveFirstChunk(layer);
  ASSERT_EQ(RunStep(step), ErrorCode::kOk);
  EXPECT_EQ(RunStep(step), ErrorCode::kBusy);
  EXPECT_EQ(Layer(layer).stored_bytes(), kChunk);
}

TEST_F(MoveStepsTest, ARedirectedMoveTakesTheUnfinishedLayerAlong) {
  const InodeId layer = BeginCoding();
  ASSERT_EQ(RunStep(MoveFirstChunk(layer)), ErrorCode::kOk);
  moves_.ApplyLayout(other_, file_);
  EXPECT_THAT(Layer(LayerAfterMoves(file_, 2)).sources(),
              ::testing::ElementsAre(file_.value, layer.value));
  ExpectBytesAreKept();
  moves_.Settle();
  EXPECT_EQ(BytesIn(kOtherPool), 3 * kChunk);
  EXPECT_EQ(BytesIn(kWritePool) + BytesIn(kCodedPool), 0U);
}

TEST_F(MoveStepsTest, AFileThatIsEmptiedDuringItsMoveLeavesNothing) {
  const InodeId layer = BeginCoding();
  ASSERT_EQ(RunStep(MoveFirstChunk(layer)), ErrorCode::kOk);
  Truncate(0);
  moves_.Settle();
  EXPECT_EQ(world_.disks.CountChunks(), 0U);
  EXPECT_TRUE(world_.rows.KeysOf(schema::kLayerPrefix).empty());
}

TEST_F(MoveStepsTest, AFileWithoutChunksLeavesItsFormerPool) {
  moves_.ApplyLayout(other_, file_);
  moves_.Settle();
  EXPECT_EQ(File().file().layout().pool(), kOtherPool);
  BeginWriting();
  EXPECT_EQ(File().file().generation(), 0U) << "inline data needs that";
  Write(0, kChunk);
  EXPECT_EQ(BytesIn(kOtherPool), kChunk);
}

TEST_F(MoveStepsTest, AForcedMergeTakesOverAnUnfinishedMove) {
  const InodeId unfinished = BeginCoding();
  Write(0, kChunk);
  ASSERT_EQ(FireTimer(), ErrorCode::kOk);
  const InodeId upper = moves_.ListLayers(file_).front();
  EXPECT_EQ(moves_.MergeLayers(unfinished, unfinished, In(kCodedPool)), ErrorCode::kBusy);
  ASSERT_EQ(moves_.MergeLayers(upper, file_, In(kCodedPool)), ErrorCode::kOk);
  EXPECT_THAT(Layer(LayerAfterMoves(file_, 2)).sources(),
              ::testing::ElementsAre(upper.value, file_.value, unfinished.value));
  moves_.Settle();
  EXPECT_EQ(BytesIn(kCodedPool), 3 * kChunk);
}

}  // namespace
}  // namespace cairn::testing
