#include "chunkserver/replication/read/layer_view.h"

#include "chunkserver/replication/core/wire.h"
#include "tests/chunkserver/replication/layers_fixture.h"

namespace cairn {
namespace {

using LayeredRead = LayersTest;
using RuleS5Read = LayersTest;

TEST_F(LayeredRead, TakesEachBlockFromTheHighestLayerThatHasIt) {
  Put(kLowest, 0, std::string(66, 'a'));
  Put(kMiddle, 62, "bbb");
  Put(kTop, 64, "c");
  Put(kTop, 67, "c");
  EXPECT_EQ(Read(69), Blocks(std::string(62, 'a') + "bbca.c."));
}

TEST_F(LayeredRead, ALengthHidesItsLayerAndThoseBelowButNotTheTop) {
  Put(kLowest, 0, "aaaa");
  Put(kMiddle, 2, "b");
  Put(kTop, 3, "c");
  claims_.mutable_bases(0)->set_length(kBlockSize + 10);
  EXPECT_EQ(Read(4), Block('a') + std::string(10, 'a') + Blocks("..c").substr(10));

  v1::MapChunkRequest map;
  *map.mutable_chunk() = Address();
  const auto mapped = cluster_.Call(kA, v1::CHUNK_MAP, map)->Get()->Parse<v1::MapChunkResponse>();
  EXPECT_THAT(UnpackBits(mapped->present(), 4), testing::ElementsAre(true, true, false, true));
}

TEST_F(LayeredRead, AStaleBaseOrALaterGenerationNeedsANewToken) {
  Put(kLowest, 0, "aa");
  v1::RemoveChunksRequest trim;
  v1::ChunkAddress& chunk = *trim.add_chunks() = cluster_.Address(kLowest);
  chunk.set_generation(1);
  chunk.add_cuts()->set_generation(1);
  chunk.mutable_cuts(0)->set_length(kBlockSize);
  ASSERT_EQ(cluster_.Call(kA, v1::CHUNK_REMOVE, trim)->code(), ErrorCode::kOk);
  EXPECT_EQ(Read(1), Refusal(ErrorCode::kTokenRefused));
  claims_.mutable_bases(1)->set_generation(1);
  EXPECT_EQ(Read(1), Block('a'));
  generation_ = 1;
  EXPECT_EQ(Read(1), Refusal(ErrorCode::kTokenRefused));
}

TEST_F(LayeredRead, AReaderThatHasMissedATruncationDoesNotSeeWhatTheTopHadReplaced) {
  Put(kLowest, 0, "a");
  Put(kTop, 0, "c");
  v1::RemoveChunksRequest trim;
  v1::ChunkAddress& chunk = *trim.add_chunks() = cluster_.Address(kTop);
  chunk.set_generation(1);
  chunk.add_cuts()->set_generation(1);
  ASSERT_EQ(cluster_.Call(kA, v1::CHUNK_REMOVE, trim)->code(), ErrorCode::kOk);
  EXPECT_EQ(Read(1), Refusal(ErrorCode::kStaleGeneration));
}

TEST_F(LayeredRead, AChunkIsNotFetchedBackFromAMemberThatATrimHasNotReachedYet) {
  is_listed_ = false;
  claims_.set_generation(generation_ = 1);
  for (const uint64_t length : {kBlockSize, 100U, 0U}) {
    claims_.set_top(kTop.inode.value + length);
    const ChunkId top{InodeId(claims_.top()), 0};
    Put(top, 0, "cc");
    ASSERT_TRUE(cluster_.store(kA).Drop(top).ok());
    v1::RemoveChunksRequest trim;
    v1::ChunkAddress& chunk = *trim.add_chunks() = cluster_.Address(top);
    chunk.set_generation(1);
    chunk.add_cuts()->set_generation(1);
    chunk.mutable_cuts(0)->set_length(length);
    ASSERT_EQ(cluster_.Call(kA, v1::CHUNK_REMOVE, trim)->code(), ErrorCode::kOk);
    std::string kept(length, 'c');
    if (length > 0) kept.resize(size_t{2} * kBlockSize);
    EXPECT_EQ(Read(2), kept);
  }
}

TEST_F(RuleS5Read, ADamagedBlockIsMendedOrFailsButNeverFallsThrough) {
  Put(kLowest, 0, "aa");
  Put(kMiddle, 0, "bb");
  cluster_.store(kA).Corrupt(kMiddle, 1);
  EXPECT_EQ(Read(2), Blocks("bb"));
  for (const ServerId server : {kA, kB, kC}) cluster_.store(server).Corrupt(kMiddle, 0);
  EXPECT_EQ(Read(2), Refusal(ErrorCode::kIoError));
  Put(kTop, 0, "c");
  EXPECT_EQ(Read(2), Blocks("cb"));
}

TEST_F(RuleS5Read, AChunkThatThePrimaryHasLostIsFetchedAndOneThatAReplicaLacksIsLeftToThePrimary) {
  Put(kLowest, 0, "a");
  Put(kMiddle, 0, "b");
  EXPECT_EQ(Read(1, kB), Refusal(ErrorCode::kNotPrimary));
  ASSERT_TRUE(cluster_.store(kA).Drop(kMiddle).ok());
  EXPECT_EQ(Read(1), Block('b'));
}

TEST_F(RuleS5Read, ALostChunkIsFetchedAlsoIfItsWriterDiedBeforeItWasListed) {
  is_listed_ = false;
  Put(kMiddle, 0, "b");
  ASSERT_TRUE(cluster_.store(kA).Drop(kMiddle).ok());
  EXPECT_EQ(Read(1), Block('b'));
}

TEST_F(RuleS5Read, TheBlocksOfAChunkThatThePrimaryHasLostAreNoHoles) {
  Put(kLowest, 0, "a");
  Put(kTop, 1, "c");
  ASSERT_TRUE(cluster_.store(kA).Drop(kTop).ok());
  v1::MapChunkRequest map;
  *map.mutable_chunk() = Address();
  const auto mapped = cluster_.Call(kA, v1::CHUNK_MAP, map)->Get()->Parse<v1::MapChunkResponse>();
  EXPECT_THAT(UnpackBits(mapped->present(), 3), testing::ElementsAre(true, true, false));
}

TEST_F(RuleS5Read, AListedChunkThatNoLayerHasIsAnError) {
  EXPECT_EQ(Read(1), Refusal(ErrorCode::kIoError));
}

}  // namespace
}  // namespace cairn
