#include "metaserver/machine/layers/layer_links.h"

#include "tests/metaserver/machine/layers/moves_test.h"

namespace cairn::testing {
namespace {

using LayerLinksTest = MovesTest;

TEST_F(LayerLinksTest, TheSoleUserIsAFileOrALayer) {
  const InodeId moving = BeginCoding();
  const SoleUser of_source = FindSoleUser(world_.rows, file_, Layer(file_)).value();
  EXPECT_TRUE(of_source.file.has_value());
  EXPECT_FALSE(of_source.layer.has_value());
  const SoleUser of_moving = FindSoleUser(world_.rows, moving, Layer(moving)).value();
  EXPECT_EQ(of_moving.user.id, file_);
  EXPECT_TRUE(of_moving.layer.has_value());
  EXPECT_FALSE(IsBeingCopiedDown(world_.rows, file_, Layer(file_)).value());
}

TEST_F(LayerLinksTest, TheTrashIsNeitherAFileNorALayer) {
  Write(0, kChunk);
  Unlink();
  world_.Settle();
  const SoleUser sole = FindSoleUser(world_.rows, file_, Layer(file_)).value();
  EXPECT_EQ(sole.user.kind, LayerUser::Kind::kTrash);
  EXPECT_FALSE(sole.file || sole.layer);
}

TEST_F(LayerLinksTest, ALayoutChangesOnlyWhenNoTokenDependsOnIt) {
  Write(0, kChunk);
  ASSERT_EQ(RunStep(Kind::FREEZE, file_), ErrorCode::kOk);
  v1::FilePlacement placement = moves_.PlacementOf(other_);
  placement.set_later_pool(kCodedPool);
  ASSERT_EQ(moves_.PlaceFile(file_, placement), ErrorCode::kOk);
  EXPECT_EQ(File().file().layout().pool(), kWritePool);
  moves_.Settle();
  EXPECT_EQ(BytesIn(kCodedPool), kChunk);
  EXPECT_EQ(File().file().layout().pool(), kOtherPool);
}

TEST_F(LayerLinksTest, ALimitReplacesLongerCutsAndReachesTheLayerBelow) {
  v1::LayerRecord layer;
  layer.mutable_layout()->set_chunk_size(kChunk);
  layer.set_generation(5);
  layer.set_below(7);
  AddRun(*layer.mutable_required(), 0, 4);
  TurnLimitIntoCut(3 * kChunk, 9, layer);
  TurnLimitIntoCut(kChunk + 1, 2, layer);
  ASSERT_EQ(layer.cuts_size(), 1);
  EXPECT_EQ(layer.cuts(0).length(), kChunk + 1);
  EXPECT_EQ(layer.cuts(0).generation(), 10U);
  EXPECT_EQ(layer.generation(), 10U);
  EXPECT_EQ(EndOfRuns(layer.required()), 2U);
  EXPECT_EQ(layer.below_length(), kChunk + 1);
}

}  // namespace
}  // namespace cairn::testing
