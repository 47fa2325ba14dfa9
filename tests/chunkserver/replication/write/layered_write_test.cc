#include "chunkserver/replication/write/layered_write.h"

#include "tests/chunkserver/replication/layers_fixture.h"

namespace cairn {
namespace {

class LayeredWriteTest : public LayersTest {
 protected:
  // Returns how many blocks the chunk has afterwards.
  uint32_t Fill(v1::WriteChunkRequest::Fill fill, uint32_t block, uint32_t blocks) {
    v1::WriteChunkRequest request = WriteRequest(block * kBlockSize);
    request.set_fill(fill);
    request.set_length(blocks * kBlockSize);
    const Result<RawReply> reply = cluster_.Call(kA, v1::CHUNK_WRITE, request)->Get();
    return reply.value().Parse<v1::WriteChunkResponse>()->present_blocks();
  }
};

TEST_F(LayeredWriteTest, PartialBlocksAreCompletedFromBelowOnEveryMember) {
  Put(kLowest, 0, "aaa");
  Put(kMiddle, 2, "b");
  ASSERT_EQ(Write((2 * kBlockSize) - 1, "xy")->code(), ErrorCode::kOk);
  ASSERT_EQ(Write(kBlockSize + 1, "z")->code(), ErrorCode::kOk);
  std::string expected = Blocks(".ab").replace((2 * kBlockSize) - 1, 2, "xy");
  expected[kBlockSize + 1] = 'z';
  for (const ServerId server : {kA, kB, kC}) {
    EXPECT_EQ(cluster_.store(server).Bytes(kTop), expected);
    EXPECT_EQ(cluster_.store(server).Bytes(kLowest), Blocks("aaa"));
  }
}

TEST_F(LayeredWriteTest, BytesThatWereDamagedOnTheirWayGetNoNewCrc) {
  Put(kLowest, 0, "a");
  v1::WriteChunkRequest request = WriteRequest(1);
  request.add_crcs(1);
  EXPECT_EQ(cluster_.Call(kA, v1::CHUNK_WRITE, request, Payload::CopyOf("x"))->code(),
            ErrorCode::kCorruption);
}

TEST_F(LayeredWriteTest, RuleS5ADamagedBaseIsMendedBeforeItCompletesABlock) {
  Put(kLowest, 0, "a");
  Put(kMiddle, 0, "b");
  cluster_.store(kA).Corrupt(kMiddle, 0);
  ASSERT_EQ(Write(0, "x")->code(), ErrorCode::kOk);
  EXPECT_EQ(Read(1), Block('b').replace(0, 1, "x"));
}

TEST_F(LayeredWriteTest, RuleC10ATopThatThePrimaryHasLostDoesNotBeginAfresh) {
  EXPECT_EQ(Write(0, "x")->code(), ErrorCode::kChunkMissing);
  Put(kLowest, 0, "aa");
  Put(kTop, 1, "c");
  ASSERT_TRUE(cluster_.store(kA).Drop(kTop).ok());
  ASSERT_EQ(Write(0, Block('d'))->code(), ErrorCode::kOk);
  EXPECT_EQ(Read(2), Blocks("dc"));
}

TEST_F(LayeredWriteTest, AHoleHidesTheBasesAndAnAllocationDoesNot) {
  Put(kLowest, 0, "aaa");
  Put(kTop, 2, "cc");
  EXPECT_EQ(Fill(v1::WriteChunkRequest::FILL_HOLE, 1, 4), 3u);
  EXPECT_EQ(Read(5), Blocks("a...."));
  EXPECT_EQ(Fill(v1::WriteChunkRequest::FILL_ALLOCATE, 0, 5), 5u);
  EXPECT_EQ(Read(5), Blocks("a...."));
}

TEST_F(LayeredWriteTest, ATokenWithoutATopOrAheadOfTheWriterWritesNothing) {
  Put(kLowest, 0, "a");
  claims_.set_generation(1);
  EXPECT_EQ(Write(0, "x")->code(), ErrorCode::kStaleGeneration);
  claims_.set_top(0);
  EXPECT_EQ(Write(0, "x")->code(), ErrorCode::kTokenRefused);
  EXPECT_EQ(Read(1), Block('a'));
}

TEST_F(LayeredWriteTest, ASyncOfAnyEraCoversTheTopAndTheBases) {
  Put(kLowest, 0, "a");
  Put(kTop, 0, "c");
  TellEra(5);
  v1::SyncChunksRequest sync;
  *sync.add_chunks() = Address();
  sync.add_oldest_write_epochs(cluster_.epoch());
  ASSERT_EQ(cluster_.Call(kA, v1::CHUNK_SYNC, sync)->code(), ErrorCode::kOk);
  for (const ChunkId id : {kLowest, kTop}) EXPECT_TRUE(cluster_.store(kC).IsDurable(id));
}

}  // namespace
}  // namespace cairn
