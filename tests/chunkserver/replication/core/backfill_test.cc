#include "chunkserver/replication/core/backfill.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

using Forwarding = Backfill::Forwarding;
using Stage = Backfill::Stage;

TEST(BackfillTest, AWriteBeforeTheComparisonIsNotSentAndComparedLater) {
  Backfill backfill;
  EXPECT_EQ(backfill.NoteWrite(kFirstChunk), Forwarding::kNone);
  EXPECT_EQ(backfill.Advance().stage, Stage::kComparing);
  EXPECT_EQ(backfill.Advance().chunk, kFirstChunk);
  backfill.MarkCompared(kFirstChunk);
  EXPECT_EQ(backfill.NoteWrite(kFirstChunk), Forwarding::kCounted);
  EXPECT_EQ(backfill.Advance().stage, Stage::kRequired);
  EXPECT_EQ(backfill.NoteWrite(kSecondChunk), Forwarding::kRequired);
}

TEST(BackfillTest, OnceTheOthersAreProvenEqualOnlyMissedChunksAreLeft) {
  const ChunkId other{InodeId(999), 0};
  Backfill backfill;
  ASSERT_EQ(backfill.NoteWrite(kFirstChunk), Forwarding::kNone);
  backfill.MarkOthersCompared({&kSecondChunk, 1});
  EXPECT_EQ(backfill.NoteWrite(other), Forwarding::kCounted);
  for (const ChunkId id : {kFirstChunk, kSecondChunk}) {
    EXPECT_EQ(backfill.NoteWrite(id), Forwarding::kNone);
    EXPECT_EQ(backfill.Advance().stage, Stage::kComparing);
    backfill.MarkCompared(id);
  }
  EXPECT_EQ(backfill.Advance().stage, Stage::kRequired);
}

TEST(BackfillTest, ASendThatFailedEndsIt) {
  Backfill backfill;
  backfill.MarkCompared(kFirstChunk);
  ASSERT_EQ(backfill.NoteWrite(kFirstChunk), Forwarding::kCounted);
  backfill.SendEnded(false);
  EXPECT_EQ(backfill.Advance().stage, Stage::kFailed);
  EXPECT_FALSE(backfill.required());
  EXPECT_EQ(backfill.NoteWrite(kFirstChunk), Forwarding::kNone);
}

TEST(BackfillTest, AChunkThatChangedOtherwiseIsComparedAgain) {
  Backfill backfill;
  backfill.MarkCompared(kFirstChunk);
  backfill.CompareAgain(kFirstChunk);
  EXPECT_EQ(backfill.Advance().chunk, kFirstChunk);
  EXPECT_EQ(backfill.NoteWrite(kFirstChunk), Forwarding::kNone);
}

TEST(BackfillTest, AWriteItWasNotToldOfIsComparedLater) {
  Backfill backfill;
  EXPECT_FALSE(backfill.MustHave(kFirstChunk));
  EXPECT_EQ(backfill.Advance().stage, Stage::kComparing);
  backfill.MarkCompared(kFirstChunk);
  EXPECT_FALSE(backfill.MustHave(kFirstChunk));
  EXPECT_EQ(backfill.Advance().stage, Stage::kRequired);
  EXPECT_TRUE(backfill.MustHave(kFirstChunk));
}

TEST(BackfillTurnTest, AnAilingMemberIsBackfilledOnlyWhenWritesNeedIt) {
  Assignment assignment = Assigned(1, "ass");
  EXPECT_EQ(ChooseBackfillTurn(assignment, kSecond, {kThird}), BackfillTurn::kUnlimited);
  EXPECT_EQ(ChooseBackfillTurn(assignment, kSecond, {kSecond}), BackfillTurn::kPassedBy);
  assignment.min_active = 2;
  EXPECT_EQ(ChooseBackfillTurn(assignment, kSecond, {kSecond}), BackfillTurn::kShort);
  EXPECT_EQ(ChooseBackfillTurn(assignment, kSecond, {kSecond, kThird}), BackfillTurn::kUnlimited);
}

}  // namespace
}  // namespace cairn::rows
