#include "chunkserver/replication/recovery/chunk_copier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

#include "chunkserver/replication/core/wire.h"
#include "tests/chunkserver/replication/recovery_fixture.h"
#include "tests/common/equal_crcs.h"

namespace cairn {
namespace {

// A and B have chunks that C lacks.
class ChunkCopierTest : public RecoveryTest {
 protected:
  static constexpr size_t kLargeBlocks = size_t{2} * kBlocksPerBackfillPiece;

  static ChunkId Nth(uint64_t number) { return {InodeId(100 + number), 0}; }
  void PutChunks(uint64_t count, size_t blocks) {
    chunks_ = count;
    for (uint64_t number = 0; number < count; ++number) {
      const std::string letters(blocks, static_cast<char>('a' + (number % 26)));
      for (const ServerId server : {kA, kB}) Put(server, letters, 1, 0, Nth(number));
    }
  }
  void BeginBackfill() { cluster_.SetGroup({{kA}, {kB}, {kC, false}}); }
  // The first lane could take all jobs before the second has begun, so both are stopped once.
  void BeginWithBothLanes() {
    cluster_.network().Hold(kA, kC, v1::CHUNK_LIST_BLOCKS);
    BeginBackfill();
    EXPECT_TRUE(Eventually([this] { return cluster_.network().Held(kA, kC) >= 2; }));
    cluster_.network().ReleaseAll();
  }
  void ExpectCopied() {
    ASSERT_TRUE(AllBecomeActive());
    for (uint64_t number = 0; number < chunks_; ++number) {
      const std::optional<ChunkInfo> own = *cluster_.store(kA).Info(Nth(number));
      const std::optional<ChunkInfo> theirs = *cluster_.store(kC).Info(Nth(number));
      ASSERT_EQ(own.has_value(), theirs.has_value()) << number;
      EXPECT_TRUE(!own || IsEqualCopy(*own, SummaryOf(*theirs))) << number;
      EXPECT_TRUE(cluster_.store(kA).Bytes(Nth(number)) == cluster_.store(kC).Bytes(Nth(number)));
    }
  }
  int Calls(ServerId from, ServerId to, v1::Method method) {
    return cluster_.network().Calls(from, to, method);
  }
  // The test plays A, whose own calls do not reach C.
  template <typename Request>
  Result<RawReply> AskC(v1::Method method, Request request, const std::string& data = "") {
    request.set_group(kGroup.value);
    request.set_epoch(cluster_.epoch());
    return cluster_.Call(kC, method, request, Payload::CopyOf(data), kA)->Get();
  }
  void PlayPrimary() {
    cluster_.network().Cut(kA, kC);
    BeginBackfill();
    v1::BeginCatchUpRequest begin;
    begin.set_compares_hashes(true);
    ASSERT_TRUE(AskC(v1::CHUNK_BEGIN_CATCH_UP, begin).has_value());
  }
  v1::InstallChunksRequest BatchOfFirstChunk() {
    v1::InstallChunksRequest request;
    *request.add_chunks()->mutable_summary() = SummaryOf(**cluster_.store(kA).Info(Nth(0)));
    request.mutable_chunks(0)->add_crcs(Crc32c(Block('a').data(), kBlockSize));
    return request;
  }
  v1::InstallBlocksRequest FirstBlockFrom(ServerId source) {
    v1::InstallBlocksRequest request;
    *request.mutable_summary() = SummaryOf(**cluster_.store(kA).Info(Nth(0)));
    request.set_chunk_size(kTestChunkSize);
    request.add_crcs(Crc32c(Block('a').data(), kBlockSize));
    request.set_source(source.value);
    return request;
  }

  uint64_t chunks_ = 0;
};

TEST_F(ChunkCopierTest, TwoChunksAreInFlightAndAReplicaSendsOne) {
  PutChunks(2, kLargeBlocks);
  BeginWithBothLanes();
  ExpectCopied();
  EXPECT_EQ(Calls(kC, kB, v1::CHUNK_FETCH_BLOCKS), 2);
}

TEST_F(ChunkCopierTest, OnlyOnePieceIsInFlightUntilOneWasQuick) {
  PiecePacer pacer(cluster_.replication(kA).parts(), cluster_.table(kA).Current(kGroup).row);
  bool has_sent_second = false;
  const Status first = pacer.Send([&]() -> Result<SentPiece> {
    // The second lane waits until the end of the epoch sends it away.
    std::thread second([&] {
      const Status sent = pacer.Send([&]() -> Result<SentPiece> {
        has_sent_second = true;
        return SentPiece();
      });
      EXPECT_EQ(sent.code(), ErrorCode::kStaleEpoch);
    });
    for (int reads = 0; reads < 20; ++reads) EXPECT_EQ(ReadAtA()->code(), ErrorCode::kIoError);
    cluster_.SetGroup({{kA}, {kB}});
    second.join();
    return SentPiece();
  });
  EXPECT_TRUE(first.ok());
  EXPECT_FALSE(has_sent_second);
}

TEST_F(ChunkCopierTest, RuleC15AStaleReplicaDoesNotPassOnItsBlocks) {
  PutChunks(2, kLargeBlocks);
  for (const ChunkId id : {Nth(0), Nth(1)}) {
    const ChunkInfo row = **cluster_.store(kA).Info(id);
    PutBlock(cluster_.store(kA), row, 0, EqualCrcBlock('n'));
    PutBlock(cluster_.store(kB), row, 0, EqualCrcBlock('o'));
  }
  BeginWithBothLanes();
  ExpectCopied();
}

TEST_F(ChunkCopierTest, RuleC6BlocksOfAReplicaThatAreNotThePrimarysAreNotTaken) {
  PutChunks(2, kLargeBlocks);
  for (const uint64_t number : {0, 1}) cluster_.store(kB).Diverge(Nth(number), 0, 'x');
  BeginWithBothLanes();
  ExpectCopied();
  EXPECT_EQ(Calls(kC, kB, v1::CHUNK_FETCH_BLOCKS), 1);
}

TEST_F(ChunkCopierTest, ThePrimarySendsWhatAnUnreachableReplicaCannot) {
  PutChunks(2, kLargeBlocks);
  cluster_.network().Cut(kC, kB);
  BeginWithBothLanes();
  ExpectCopied();
  EXPECT_EQ(Calls(kC, kB, v1::CHUNK_FETCH_BLOCKS), 1);
}

TEST_F(ChunkCopierTest, SmallChunksTravelInBatches) {
  PutChunks(3 * kMostChunksPerBatch, 2);
  BeginBackfill();
  ExpectCopied();
  EXPECT_EQ(Calls(kA, kC, v1::CHUNK_INSTALL_CHUNKS), 3);
  EXPECT_EQ(Calls(kA, kC, v1::CHUNK_LIST_BLOCKS), 0);
  EXPECT_EQ(Calls(kA, kC, v1::CHUNK_INSTALL_BLOCKS), 0);
}

TEST_F(ChunkCopierTest, RuleC6WhatChangesWhileABatchTravelsIsNotMissed) {
  PutChunks(3, 1);
  cluster_.network().Hold(kA, kC, v1::CHUNK_INSTALL_CHUNKS);
  BeginBackfill();
  ASSERT_TRUE(Eventually([this] { return cluster_.network().Held(kA, kC) > 0; }));
  ASSERT_EQ(cluster_.Write(kA, Nth(0), 0, Block('n'), 1)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster_.Remove(kA, Nth(1))->code(), ErrorCode::kOk);
  cluster_.network().ReleaseAll();
  ExpectCopied();
  EXPECT_EQ(cluster_.store(kC).Bytes(Nth(0)), Block('n'));
  EXPECT_FALSE(cluster_.store(kC).Has(Nth(1)));
}

TEST_F(ChunkCopierTest, AChunkThatIsWrittenIsStillCopiedInPiecesBetweenItsWrites) {
  constexpr int kPieces = 4;
  PutChunks(1, size_t{kPieces} * kBlocksPerBackfillPiece);
  for (const ServerId server : {kA, kB}) {
    PutBlock(cluster_.store(server), **cluster_.store(server).Info(Nth(0)), 0, EqualCrcBlock('o'));
  }
  cluster_.network().Hold(kA, kC, v1::CHUNK_INSTALL_BLOCKS);
  BeginBackfill();
  ASSERT_TRUE(Eventually([this] { return cluster_.network().Held(kA, kC) > 0; }));
  const auto write = cluster_.Write(kA, Nth(0), 0, EqualCrcBlock('n'), 1);
  cluster_.network().ReleaseAll();
  ASSERT_EQ(write->code(), ErrorCode::kOk);
  ExpectCopied();
  EXPECT_EQ(Calls(kA, kC, v1::CHUNK_INSTALL_BLOCKS), kPieces + 1);
}

TEST_F(ChunkCopierTest, ASparseOrDamagedSmallChunkGoesByItself) {
  PutChunks(3, 1);
  ASSERT_EQ(cluster_.Write(kA, Nth(0), 5 * kBlockSize, Block('s'), 1)->code(), ErrorCode::kOk);
  ASSERT_TRUE(cluster_.store(kC).Drop(Nth(0)).ok());
  cluster_.store(kA).Corrupt(Nth(1), 0);
  BeginBackfill();
  ExpectCopied();
  EXPECT_EQ(cluster_.store(kC).Bytes(Nth(1)), Block('b'));
}

TEST_F(ChunkCopierTest, ABatchReplacesNoChunk) {
  PutChunks(1, 1);
  Put(kC, "x", 9, 0, Nth(0));
  PlayPrimary();
  const Result<RawReply> reply = AskC(v1::CHUNK_INSTALL_CHUNKS, BatchOfFirstChunk(), Block('a'));
  ASSERT_TRUE(reply.has_value());
  EXPECT_THAT(reply->Parse<v1::InstallChunksResponse>()->installed(), testing::ElementsAre(false));
  EXPECT_EQ(cluster_.store(kC).Bytes(Nth(0)), Block('x'));
}

TEST_F(ChunkCopierTest, AnActiveMemberTakesNeitherABatchNorASource) {
  PutChunks(1, 1);
  EXPECT_FALSE(AskC(v1::CHUNK_INSTALL_CHUNKS, BatchOfFirstChunk(), Block('a')).has_value());
  EXPECT_FALSE(AskC(v1::CHUNK_INSTALL_BLOCKS, FirstBlockFrom(kB)).has_value());
  EXPECT_FALSE(cluster_.store(kC).Has(Nth(0)));
}

TEST_F(ChunkCopierTest, ASourceAndATargetThatClientsUseBothAskForARest) {
  PutChunks(1, 1);
  PlayPrimary();
  v1::InstallBlocksRequest request = FirstBlockFrom(kB);
  request.mutable_charge()->set_cost_us(500);
  const auto rest_us = [&] {
    return AskC(v1::CHUNK_INSTALL_BLOCKS, request)->Parse<v1::InstallBlocksResponse>()->rest_us();
  };
  for (const ServerId server : {kB, kC}) {
    ASSERT_TRUE(Eventually([&] { return rest_us() == 0; }));
    EXPECT_TRUE(Eventually([&] {
      cluster_.replication(server).parts().disk.throttle().NoteClient();
      return rest_us() >= 500;
    }));
  }
}

TEST_F(ChunkCopierTest, AReplicatedWriteCountsAsAClient) {
  ASSERT_FALSE(cluster_.replication(kB).parts().disk.throttle().ClientsAreHere());
  uint64_t sequence = 0;
  EXPECT_TRUE(Eventually([&] {
    EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('a'), ++sequence)->code(), ErrorCode::kOk);
    return cluster_.replication(kB).parts().disk.throttle().ClientsAreHere();
  }));
}

}  // namespace
}  // namespace cairn
