#include "metaserver/machine/layers/move_wishes.h"

#include "tests/metaserver/machine/layers/moves_test.h"

namespace cairn::testing {
namespace {

using MoveWishesTest = MovesTest;

TEST_F(MoveWishesTest, AMovedLayerNamesItsOrigin) {
  const InodeId last = LayerAfterMoves(LayerAfterMoves(file_, 1), kMaxMovesOfLayer);
  EXPECT_EQ(CountMoves(file_), 0U);
  EXPECT_EQ(CountMoves(last), kMaxMovesOfLayer);
  EXPECT_EQ(OriginOf(last), file_);
}

TEST_F(MoveWishesTest, ASmallFileHasNoTimerUntilItGrows) {
  Write(0, kMinLaterFileBytes - kBlockSize);
  EXPECT_EQ(DestinationOf(File()).pool(), kWritePool);
  EXPECT_TRUE(moves_.ListTimers().empty());
  Write(kMinLaterFileBytes - kBlockSize, kBlockSize);
  EXPECT_EQ(DestinationOf(File()).pool(), kCodedPool);
  const MoveTimer timer = moves_.ListTimers().at(0);
  EXPECT_EQ(timer.id, file_);
  EXPECT_FALSE(timer.is_layer);
  EXPECT_EQ(timer.due_ms, (File().attributes().change_time().seconds() + kIdleSeconds) * 1000);
}

TEST_F(MoveWishesTest, AFileWithTooManyChunksIsNotCoded) {
  Write(0, kChunk);
  v1::InodeRecord file = File();
  file.mutable_attributes()->set_size(uint64_t{kMaxCodedChunks} * kChunk + 1);
  EXPECT_EQ(DestinationOf(file).pool(), kWritePool);
}

TEST_F(MoveWishesTest, AWriteLeavesTheTimerUntilItIsPostponed) {
  Write(0, kChunk);
  const uint64_t first = File().move_due_ms();
  Write(0, kBlockSize);
  EXPECT_EQ(File().move_due_ms(), first);
  ASSERT_EQ(FireTimer(Kind::POSTPONE_FILE), ErrorCode::kOk);
  ASSERT_EQ(moves_.ListTimers().size(), 1U);
  EXPECT_GT(moves_.ListTimers()[0].due_ms, first);
  EXPECT_EQ(moves_.ListTimers()[0].due_ms, IdleTimeOf(File()));
}

TEST_F(MoveWishesTest, ATruncationOrARemovalEndsTheTimer) {
  Write(0, kChunk);
  Truncate(kBlockSize);
  EXPECT_TRUE(moves_.ListTimers().empty());
  Write(0, kChunk);
  Unlink();
  for (const MoveTimer& timer : moves_.ListTimers()) EXPECT_TRUE(timer.is_layer);
  moves_.Settle();
  EXPECT_EQ(BytesIn(kCodedPool), 0U);
}

TEST_F(MoveWishesTest, AFrozenLayerInheritsTheTimerOfItsFile) {
  Write(0, kChunk);
  const uint64_t due_ms = File().move_due_ms();
  ASSERT_EQ(RunStep(Kind::FREEZE, file_), ErrorCode::kOk);
  ASSERT_EQ(moves_.ListTimers().size(), 1U);
  EXPECT_TRUE(moves_.ListTimers()[0].is_layer);
  EXPECT_EQ(Layer(file_).due_ms(), due_ms);
  EXPECT_EQ(Layer(file_).wanted().pool(), kCodedPool);
  ASSERT_EQ(FireTimer(), ErrorCode::kOk);
  EXPECT_TRUE(HasDueWish(Layer(file_)));
  EXPECT_TRUE(moves_.ListTimers().empty());
}

TEST_F(MoveWishesTest, RuleE9AnOldTokenIsNotToldThatAMovedChunkIsAbsent) {
  Write(0, kChunk);
  const v1::InodeRecord file = File();
  const v1::TokenClaims token = world_.TokenFor(file);
  moves_.Settle();
  EXPECT_FALSE(world_.disks.Read(token, file.file(), kChunk).has_value());
}

}  // namespace
}  // namespace cairn::testing
