#include "client/write/sync_tracker.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

TEST(SyncTrackerTest, AChunkThatFailsToSyncIsPendingAgain) {
  SyncTracker syncs;
  syncs.Add(3, Epoch(1));
  const UnsyncedChunks chunks = syncs.Begin();
  EXPECT_TRUE(syncs.NeedsSync());
  EXPECT_EQ(syncs.All().count(), 1u);
  syncs.End(chunks);
  EXPECT_EQ(syncs.Begin().count(), 1u);
  syncs.End({});
  EXPECT_FALSE(syncs.NeedsSync());
}

TEST(SyncTrackerTest, AWriteDuringASyncNeedsAnotherSync) {
  SyncTracker syncs;
  syncs.Add(3, Epoch(1));
  syncs.Begin();
  syncs.Add(3, Epoch(1));
  syncs.End({});
  EXPECT_TRUE(syncs.NeedsSync());
}

TEST(SyncTrackerTest, ABackgroundSyncCountsOnlyIfNothingWasWrittenMeanwhile) {
  SyncTracker syncs;
  syncs.Add(3, Epoch(1));
  const uint64_t before = syncs.acknowledgements();
  syncs.Add(3, Epoch(1));
  syncs.OnCopySynced(before, {});
  EXPECT_TRUE(syncs.NeedsSync());
  syncs.OnCopySynced(syncs.acknowledgements(), {});
  EXPECT_FALSE(syncs.NeedsSync());
}

}  // namespace
}  // namespace cairn::client
