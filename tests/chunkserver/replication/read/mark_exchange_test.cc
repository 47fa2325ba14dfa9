#include "chunkserver/replication/read/mark_exchange.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class ReplicaReadTest : public testing::Test {
 protected:
  ReplicaReadTest() {
    cluster_.SetGroup({{kA}, {kB}, {kC}});
    cluster_.WaitReady(kA);
    EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('o'), 1)->code(), ErrorCode::kOk);
  }

  // Returns the first byte of the chunk, or '-' if the server leaves the read to the primary.
  char ByteAt(ServerId server, ChunkId id = kChunk) {
    const Result<RawReply> reply = cluster_.Read(server, id, 0, kBlockSize)->Get();
    if (reply.has_value()) return reply->payload.view().front();
    return reply.error().code() == ErrorCode::kNotPrimary ? '-' : '?';
  }
  bool ComesToShow(ServerId server, char byte) {
    return Eventually([&] { return ByteAt(server) == byte; });
  }

  ReplicationCluster cluster_;
};

TEST_F(ReplicaReadTest, AReplicaFetchesTheMarkAndThenNeedsNoPrimary) {
  ASSERT_TRUE(ComesToShow(kB, 'o'));
  EXPECT_FALSE(cluster_.replication(kB).parts().groups.Find(kGroup)->NeedsMark());
  cluster_.Kill(kA);
  EXPECT_EQ(ByteAt(kB), 'o');
}

TEST_F(ReplicaReadTest, ASyncBringsTheMark) {
  cluster_.network().Cut(kB, kA);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('n'), 2)->code(), ErrorCode::kOk);
  EXPECT_EQ(ByteAt(kB), '-');
  ASSERT_EQ(cluster_.Sync(kA, kChunk)->code(), ErrorCode::kOk);
  EXPECT_EQ(ByteAt(kB), 'n');
}

TEST_F(ReplicaReadTest, RuleC8AWriteIsNotShownWhileAMemberLacksIt) {
  ASSERT_TRUE(ComesToShow(kC, 'o'));
  cluster_.network().Hold(kA, kC, v1::CHUNK_REPLICATE);
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Block('n'), 2);
  ASSERT_TRUE(Eventually([&] { return cluster_.store(kB).Bytes(kChunk) == Block('n'); }));
  cluster_.replication(kB).marks().Take(cluster_.replication(kA).marks().MarkOf(kGroup).value(),
                                        kA);
  EXPECT_EQ(ByteAt(kB), '-');
  EXPECT_EQ(ByteAt(kC), 'o');
  cluster_.network().ReleaseAll();
  ASSERT_EQ(write->code(), ErrorCode::kOk);
  EXPECT_NE(ByteAt(kC), 'o');
  EXPECT_TRUE(ComesToShow(kB, 'n'));
}

TEST_F(ReplicaReadTest, RuleC8OnlyThePrimarysMarkCounts) {
  cluster_.network().Cut(kB, kA);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('n'), 2)->code(), ErrorCode::kOk);
  const v1::CommitMark mark = cluster_.replication(kA).marks().MarkOf(kGroup).value();
  cluster_.replication(kB).marks().Take(mark, kC);
  EXPECT_EQ(ByteAt(kB), '-');
  EXPECT_FALSE(cluster_.replication(kC).marks().MarkOf(kGroup));
}

TEST_F(ReplicaReadTest, RuleC3ANewEpochIsNotServedBeforeItIsActivated) {
  ASSERT_TRUE(ComesToShow(kC, 'o'));
  cluster_.HoldActivations(true);
  cluster_.SetGroup({{kB}, {kC}});
  EXPECT_EQ(ByteAt(kC), '-');
  cluster_.HoldActivations(false);
  EXPECT_TRUE(ComesToShow(kC, 'o'));
}

TEST_F(ReplicaReadTest, RuleC1AReplicaNeedsItsLeaseAndItsPlace) {
  ASSERT_TRUE(ComesToShow(kB, 'o'));
  ASSERT_TRUE(ComesToShow(kC, 'o'));
  cluster_.HoldSynced(true);
  cluster_.SetGroup({{kA}, {kB}, {kC, /*active=*/false}});
  EXPECT_EQ(ByteAt(kC), '-');
  ASSERT_TRUE(ComesToShow(kB, 'o'));
  cluster_.clock().Advance(timing::kChunkLease);
  EXPECT_EQ(cluster_.Read(kB, kChunk, 0, kBlockSize)->code(), ErrorCode::kUnavailable);
}

TEST_F(ReplicaReadTest, RuleC10AReplicaNeverSaysThatAChunkIsAHole) {
  ASSERT_TRUE(ComesToShow(kB, 'o'));
  EXPECT_EQ(ByteAt(kB, {InodeId(6), 0}), '-');
}

TEST_F(ReplicaReadTest, AReplicaLeavesADamagedBlockToThePrimaryAndMendsIt) {
  ASSERT_TRUE(ComesToShow(kB, 'o'));
  cluster_.store(kB).Corrupt(kChunk, 0);
  EXPECT_EQ(ByteAt(kB), '-');
  EXPECT_TRUE(ComesToShow(kB, 'o'));
}

TEST_F(ReplicaReadTest, RuleC8ABlockThatARepairTookFromAWriteInFlightIsNotShown) {
  ASSERT_TRUE(ComesToShow(kB, 'o'));
  for (const ServerId server : {kB, kC}) {
    cluster_.store(server).Corrupt(kChunk, 0);
    cluster_.network().Hold(kA, server, v1::CHUNK_REPLICATE);
  }
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Block('n'), 2);
  const Epoch epoch(cluster_.epoch());
  ASSERT_TRUE(cluster_.replication(kB).repair().RepairRange(kGroup, epoch, kChunk, {0, 1}).ok());
  ASSERT_EQ(cluster_.store(kB).Bytes(kChunk), Block('n'));
  EXPECT_EQ(ByteAt(kB), '-');
  cluster_.network().ReleaseAll();
  EXPECT_TRUE(ComesToShow(kB, 'n'));
}

TEST_F(ReplicaReadTest, ARequestForTooManyMarksIsRefused) {
  v1::FetchMarksRequest request;
  for (int i = 0; i <= MarkExchange::kMaxGroupsPerRequest; ++i) request.add_groups(kGroup.value);
  EXPECT_EQ(cluster_.Call(kA, v1::CHUNK_FETCH_MARKS, request)->code(), ErrorCode::kTooLarge);
}

}  // namespace
}  // namespace cairn
