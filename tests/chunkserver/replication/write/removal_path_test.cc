#include "chunkserver/replication/write/removal_path.h"

#include <gtest/gtest.h>

#include <atomic>

#include "common/crc32c.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

// A and B are active; C is equal to them and the metaserver does not know it yet.
class RemovalPathTest : public testing::Test {
 protected:
  void MakeCRequired() {
    cluster_.OnSynced([this](ServerId) { required_ = true; });
    cluster_.HoldSynced(true);
    cluster_.SetGroup({{kA}, {kB}, {kC, false}});
    cluster_.WaitReady(kA);
    ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
    ASSERT_TRUE(Eventually([&] { return required_ && cluster_.store(kC).Has(kChunk); }));
  }
  std::atomic<bool> required_ = false;
  ReplicationCluster cluster_;
};

TEST_F(RemovalPathTest, AMemberAboutToBecomeActiveHearsOfARemovalBeforeItIsAnswered) {
  MakeCRequired();
  cluster_.network().Hold(kA, kC, v1::CHUNK_REMOVE);
  const AnswerPtr removal = cluster_.Remove(kA, kChunk);
  ASSERT_TRUE(Eventually([&] { return cluster_.network().Held(kA, kC) == 1; }));
  EXPECT_FALSE(cluster_.store(kA).Has(kChunk));
  EXPECT_TRUE(cluster_.store(kC).Has(kChunk));
  EXPECT_FALSE(removal->done());
  cluster_.network().ReleaseAll();
  EXPECT_EQ(removal->code(), ErrorCode::kOk);
  EXPECT_FALSE(cluster_.store(kC).Has(kChunk));
}

TEST_F(RemovalPathTest, ARemovalThatCouldNotBePassedOnFails) {
  MakeCRequired();
  cluster_.network().Cut(kA, kC);
  EXPECT_EQ(cluster_.Remove(kA, kChunk)->code(), ErrorCode::kUnavailable);
  cluster_.network().Cut(kA, kC, false);
  EXPECT_EQ(cluster_.Remove(kA, kChunk)->code(), ErrorCode::kOk);
  EXPECT_FALSE(cluster_.store(kC).Has(kChunk));
}

TEST_F(RemovalPathTest, OnlyThePrimaryPassesRemovalsOn) {
  MakeCRequired();
  EXPECT_EQ(cluster_.Remove(kB, kChunk)->code(), ErrorCode::kOk);
  EXPECT_FALSE(cluster_.store(kB).Has(kChunk));
  EXPECT_TRUE(cluster_.store(kC).Has(kChunk));
}

// The metaserver tells them itself.
TEST_F(RemovalPathTest, ActiveMembersAreNotTold) {
  cluster_.SetGroup({{kA}, {kB}});
  cluster_.WaitReady(kA);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.Remove(kA, kChunk)->code(), ErrorCode::kOk);
  EXPECT_TRUE(cluster_.store(kB).Has(kChunk));
}

TEST_F(RemovalPathTest, AMemberThatIsAwayDelaysNoRemoval) {
  cluster_.SetGroup({{kA}, {kB}, {kC}});
  cluster_.WaitReady(kA);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
  cluster_.Kill(kC);
  cluster_.SetGroup({{kA}, {kB}, {kC, false}});
  cluster_.WaitReady(kA);
  EXPECT_EQ(cluster_.Remove(kA, kChunk)->code(), ErrorCode::kOk);
}

TEST_F(RemovalPathTest, ABlockThatARefusedWriteHasTornIsHealedBeforeATrim) {
  cluster_.SetGroup({{kA}, {kB}});
  cluster_.WaitReady(kA);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
  cluster_.store(kA).MakeSuspect(kChunk, 0, 'x');
  v1::RemoveChunksRequest request;
  v1::ChunkAddress& chunk = *request.add_chunks() = cluster_.Address(kChunk);
  chunk.set_generation(chunk.generation() + 1);
  chunk.add_cuts()->set_generation(chunk.generation());
  chunk.mutable_cuts(0)->set_length(uint64_t{kChunk.index} * chunk.chunk_size() + 100);
  EXPECT_EQ(cluster_.Call(kA, v1::CHUNK_REMOVE, request)->code(), ErrorCode::kBusy);
  ASSERT_TRUE(Eventually(
      [&] { return cluster_.Call(kA, v1::CHUNK_REMOVE, request)->code() == ErrorCode::kOk; }));
  EXPECT_EQ(cluster_.store(kA).Bytes(kChunk).substr(0, 100), std::string(100, 'a'));
}

TEST_F(RemovalPathTest, PeeringDoesNotCopyAChunkBackToAMemberThatHasRemovedIt) {
  cluster_.SetGroup({{kA}, {kB}});
  cluster_.WaitReady(kA);
  v1::WriteChunkRequest write;
  *write.mutable_chunk() = cluster_.Address(kChunk);
  write.add_crcs(Crc32c(Block('a').data(), kBlockSize));
  ASSERT_EQ(cluster_.Call(kA, v1::CHUNK_WRITE, write, Payload::CopyOf(Block('a')))->code(),
            ErrorCode::kOk);
  v1::RemoveChunksRequest removal;
  *removal.add_chunks() = write.chunk();
  removal.set_whole(true);
  ASSERT_EQ(cluster_.Call(kA, v1::CHUNK_REMOVE, removal)->code(), ErrorCode::kOk);
  cluster_.SetGroup({{kB}, {kA}});
  cluster_.WaitReady(kB);
  EXPECT_FALSE(cluster_.store(kA).Has(kChunk));
}

TEST_F(RemovalPathTest, ARemovalUnderAnOldEpochIsRefused) {
  cluster_.SetGroup({{kA}, {kB}});
  cluster_.WaitReady(kA);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
  v1::RemoveChunksRequest request;
  *request.add_chunks() = cluster_.Address(kChunk, cluster_.epoch() - 1);
  request.set_whole(true);
  EXPECT_EQ(cluster_.Call(kA, v1::CHUNK_REMOVE, request)->code(), ErrorCode::kStaleEpoch);
  EXPECT_TRUE(cluster_.store(kA).Has(kChunk));
}

}  // namespace
}  // namespace cairn
