#include "client/write/commit_queue.h"

#include <gmock/gmock.h>

namespace cairn::client {

namespace {

UncommittedWrites AckedWrite(uint64_t number, uint32_t chunk) {
  UncommittedWrites writes;
  writes.end = (uint64_t{chunk} + 1) * kMinChunkSize;
  writes.runs.Add(chunk);
  writes.first_write = writes.last_write = number;
  return writes;
}

TEST(CommitQueueTest, TheSizeStopsAtAnOlderWriteThatIsStillBuffered) {
  WriteBuffer buffer;
  buffer.Insert(100, Payload::CopyOf("old").bytes(), /*write=*/1);
  CommitQueue queue;
  queue.Add(AckedWrite(2, 1));
  queue.BeginCommit(buffer);
  EXPECT_EQ(queue.in_flight().end, 100u);
  queue.FinishCommit();
  EXPECT_EQ(queue.oldest_write(), 2u);
  queue.BeginCommit(WriteBuffer());
  EXPECT_EQ(queue.in_flight().end, 2 * kMinChunkSize);
  queue.FinishCommit();
  EXPECT_TRUE(queue.empty());
}

TEST(CommitQueueTest, ARetriedCommitCarriesOldAndNewWrites) {
  CommitQueue queue;
  queue.Add(AckedWrite(1, 0));
  queue.BeginCommit(WriteBuffer());
  queue.Add(AckedWrite(2, 5));
  queue.RetryCommit();
  EXPECT_EQ(queue.oldest_waiting(), 1u);
  queue.BeginCommit(WriteBuffer());
  EXPECT_EQ(queue.in_flight().runs.count(), 2u);
  EXPECT_FALSE(queue.has_waiting());
}

TEST(CommitQueueTest, ACutClipsWaitingWritesAndThoseInFlight) {
  CommitQueue queue;
  queue.Add(AckedWrite(1, 3));
  queue.BeginCommit(WriteBuffer());
  queue.Add(AckedWrite(2, 5));
  queue.CutAt(10, kMinChunkSize);
  EXPECT_EQ(queue.end(), 10u);
  EXPECT_FALSE(queue.HasChunks());
}

}  // namespace

}  // namespace cairn::client
