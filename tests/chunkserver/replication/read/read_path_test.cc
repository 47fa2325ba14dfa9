#include "chunkserver/replication/read/read_path.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

constexpr Duration kShort = std::chrono::milliseconds(100);

std::string BytesOf(const AnswerPtr& read) {
  const Result<RawReply> reply = read->Get();
  return reply.has_value() ? std::string(reply->payload.view()) : reply.error().ToString();
}

bool IsAbsent(const AnswerPtr& read) {
  const Result<RawReply> reply = read->Get();
  return reply.has_value() && reply->Parse<v1::ReadChunkResponse>()->absent();
}

TEST(RuleC8, AReadWaitsForTheWriteInFlightOnItsBlocks) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('o') + Block('p'), 1)->code(), ErrorCode::kOk);
  cluster.network().Hold(kA, kB, v1::CHUNK_REPLICATE);
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('n'), 2);
  const AnswerPtr read = cluster.Read(kA, kChunk, 0, kBlockSize);
  // Other blocks of the chunk are not concerned.
  EXPECT_EQ(BytesOf(cluster.Read(kA, kChunk, kBlockSize, kBlockSize)), Block('p'));
  EXPECT_FALSE(read->done());
  cluster.network().ReleaseAll();
  EXPECT_EQ(BytesOf(read), Block('n'));
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

TEST(RuleC8, AReadBehindAWriteThatDoesNotEndGivesUpAtItsDeadline) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.network().Hold(kA, kB, v1::CHUNK_REPLICATE);
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('n'), 1);
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize, false, kShort)->code(),
            ErrorCode::kDeadlineExceeded);
  EXPECT_FALSE(write->done());
}

TEST(RuleC8, OnlyThePrimaryAnswersReadsBeforeTheClusterIsFinalized) {
  ReplicationCluster cluster(kDataPathClusterVersion - 1);
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(BytesOf(cluster.Read(kA, kChunk, 0, kBlockSize)), Block('x'));
  EXPECT_EQ(cluster.Read(kB, kChunk, 0, kBlockSize)->code(), ErrorCode::kNotPrimary);
}

TEST(ReadPathTest, NeverWrittenChunkIsAHole) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  EXPECT_TRUE(IsAbsent(cluster.Read(kA, kChunk, 0, kBlockSize)));
}

TEST(ReadPathTest, ADamagedBlockIsServedFromACopyAndMended) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x') + Block('y'), 1)->code(), ErrorCode::kOk);
  cluster.store(kA).Corrupt(kChunk, 1);
  cluster.store(kB).Corrupt(kChunk, 1);
  EXPECT_EQ(BytesOf(cluster.Read(kA, kChunk, 0, 2 * kBlockSize)), Block('x') + Block('y'));
  EXPECT_EQ(cluster.store(kA).Bytes(kChunk), Block('x') + Block('y'));
  EXPECT_GE(cluster.store(kA).Counters().checksum_errors, 1u);
  EXPECT_TRUE(cluster.replication(kA).parts().disk.damage().List().empty());
}

TEST(ReadPathTest, ABlockWithoutAGoodCopyIsAnErrorAndListed) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x') + Block('y'), 1)->code(), ErrorCode::kOk);
  cluster.store(kA).Corrupt(kChunk, 1);
  cluster.store(kB).Corrupt(kChunk, 1);
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, 2 * kBlockSize)->code(), ErrorCode::kIoError);
  ASSERT_EQ(cluster.replication(kA).parts().disk.damage().List().size(), 1u);
  EXPECT_EQ(cluster.replication(kA).parts().disk.damage().List()[0].first, kChunk);
  EXPECT_EQ(BytesOf(cluster.Read(kA, kChunk, 0, kBlockSize)), Block('x'));
}

TEST(RuleC10, AChunkMissingInsideTheRunsIsCopiedFromAMemberThatHasIt) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  ASSERT_TRUE(cluster.store(kA).Drop(kChunk).ok());
  ASSERT_TRUE(cluster.store(kB).Drop(kChunk).ok());
  EXPECT_EQ(BytesOf(cluster.Read(kA, kChunk, 0, kBlockSize, true)), Block('x'));
  EXPECT_EQ(cluster.store(kA).Bytes(kChunk), Block('x'));
}

TEST(RuleC9, ALateReadDoesNotFetchARemovedChunkBack) {
  for (const bool whole : {true, false}) {
    ReplicationCluster cluster;
    cluster.SetGroup({{kA}, {kB}});
    cluster.WaitReady(kA);
    ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
    v1::RemoveChunksRequest removal;
    v1::ChunkAddress& chunk = *removal.add_chunks() = cluster.Address(kChunk);
    removal.set_whole(whole);
    if (!whole) {
      chunk.set_generation(1);
      chunk.add_cuts()->set_generation(1);
    }
    ASSERT_EQ(cluster.Call(kA, v1::CHUNK_REMOVE, removal)->code(), ErrorCode::kOk);
    EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize, true)->code(), ErrorCode::kStaleGeneration);
    EXPECT_FALSE(cluster.store(kA).Has(kChunk));
    EXPECT_TRUE(cluster.replication(kA).parts().disk.damage().List().empty());
  }
}

TEST(RuleC10, AChunkThatAllAgreeIsMissingInsideTheRunsIsAnErrorNotZeros) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize, true)->code(), ErrorCode::kIoError);
  EXPECT_EQ(cluster.replication(kA).parts().disk.damage().List().size(), 1u);
}

TEST(RuleC10, AMemberThatDoesNotAnswerDoesNotAgree) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  cluster.Kill(kC);
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize, true)->code(), ErrorCode::kUnavailable);
  EXPECT_TRUE(cluster.replication(kA).parts().disk.damage().List().empty());
}

}  // namespace
}  // namespace cairn
