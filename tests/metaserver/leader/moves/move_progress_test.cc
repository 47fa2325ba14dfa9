#include "metaserver/leader/moves/move_progress.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

// Chunks 1, 2, 3 and 7, which are all sent.
MoveProgress MakeSentMove() {
  ChunkRuns runs;
  AddRun(runs, 0, 4);
  AddRun(runs, 7, 8);
  MoveProgress progress(runs, /*cursor=*/1);
  while (const std::optional<uint64_t> index = progress.FindNext()) progress.NoteSent(*index);
  return progress;
}

TEST(MoveProgressTest, TheCursorStopsBeforeAChunkThatHasFailed) {
  MoveProgress progress = MakeSentMove();
  progress.NoteDone(1, 100);
  progress.NoteFailed(2);
  progress.NoteDone(3, 200);
  progress.NoteDone(7, 400);
  EXPECT_EQ(progress.FindNext(), 2);
  const v1::LayerCommand::Step first = progress.TakeStep();
  EXPECT_EQ(first.ShortDebugString(),
            "kind: ADVANCE_MOVE version: 1 cursor: 2 runs { first: 1 count: 1 } size_bytes: 100");

  progress.NoteSent(2);
  progress.NoteDone(2, std::nullopt);
  EXPECT_EQ(progress.TakeStep().ShortDebugString(),
            "kind: END_MOVE version: 2 cursor: 8 runs { first: 3 count: 1 } "
            "runs { first: 7 count: 1 } size_bytes: 600");
}

TEST(MoveProgressTest, AReplyToNoOrderCountsForNothing) {
  MoveProgress progress = MakeSentMove();
  progress.NoteFailed(1);
  progress.NoteDone(1, 100);
  EXPECT_FALSE(progress.has_stored_chunks());
  EXPECT_EQ(progress.FindNext(), 1);
}

}  // namespace
}  // namespace cairn
