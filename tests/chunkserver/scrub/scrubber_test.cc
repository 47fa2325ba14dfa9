#include "chunkserver/scrub/scrubber.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/recovery_fixture.h"
#include "tests/chunkserver/replication/replication_cluster.h"
#include "tests/common/equal_crcs.h"

namespace cairn {
namespace {

class ScrubberTest : public testing::Test {
 protected:
  ScrubberTest() {
    cluster_.SetGroup({{kA}, {kB}, {kC}});
    cluster_.WaitReady(kA);
    EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
    EXPECT_EQ(cluster_.Write(kA, kChunk, 5 * kBlockSize, Block('y'), 2)->code(), ErrorCode::kOk);
    EXPECT_EQ(cluster_.Write(kA, kOther, 0, Block('z'), 3)->code(), ErrorCode::kOk);
  }
  // Reads all that is stored on the server once.
  v1::ScrubProgress Scrub(ServerId server, uint64_t order = 1) {
    Replication& replication = cluster_.replication(server);
    Scrubber scrubber(replication.parts(), replication.repair());
    cluster_.OrderScrub(order);
    scrubber.Start();
    EXPECT_TRUE(Eventually([&] {
      const v1::ScrubProgress progress = scrubber.Progress();
      return progress.order() == order && !progress.running();
    }));
    return scrubber.Progress();
  }

  static constexpr ChunkId kOther{InodeId(6), 0};
  ReplicationCluster cluster_;
};

TEST_F(ScrubberTest, MendsEveryBadBlockOfAnyMember) {
  for (const ServerId server : {kA, kC}) {
    cluster_.store(server).Corrupt(kChunk, 0);
    cluster_.store(server).Corrupt(kChunk, 5);
    cluster_.store(server).Corrupt(kOther, 0);
    const v1::ScrubProgress progress = Scrub(server, server.value);
    EXPECT_EQ(progress.found_blocks(), 3u);
    EXPECT_EQ(progress.mended_blocks(), 3u);
    EXPECT_EQ(cluster_.store(server).Bytes(kOther), Block('z'));
    EXPECT_EQ(cluster_.store(server).Bytes(kChunk).substr(0, kBlockSize), Block('x'));
  }
  EXPECT_EQ(cluster_.Read(kA, kChunk, 0, kBlockSize)->code(), ErrorCode::kOk);
}

TEST_F(ScrubberTest, ListsABlockThatMatchesNowhereAndMendsItsNeighbours) {
  for (const ServerId server : {kA, kB, kC}) cluster_.store(server).Corrupt(kChunk, 0);
  cluster_.store(kB).Corrupt(kChunk, 5);
  const v1::ScrubProgress progress = Scrub(kB);
  EXPECT_EQ(progress.found_blocks(), 2u);
  EXPECT_EQ(progress.mended_blocks(), 1u);
  ASSERT_EQ(cluster_.replication(kB).parts().disk.damage().List().size(), 1u);
  EXPECT_EQ(cluster_.replication(kB).parts().disk.damage().List()[0].first, kChunk);
  EXPECT_EQ(cluster_.Read(kA, kChunk, 5 * kBlockSize, kBlockSize)->code(), ErrorCode::kOk);
}

TEST_F(ScrubberTest, WhatWasLostAndIsWrittenAnewIsListedNoMore) {
  for (const ServerId server : {kA, kB, kC}) cluster_.store(server).Corrupt(kOther, 0);
  Scrub(kA, 1);
  ASSERT_EQ(cluster_.replication(kA).parts().disk.damage().List().size(), 1u);
  ASSERT_EQ(cluster_.Write(kA, kOther, 0, Block('n'), 4)->code(), ErrorCode::kOk);
  Scrub(kA, 2);
  EXPECT_TRUE(cluster_.replication(kA).parts().disk.damage().List().empty());
}

TEST_F(ScrubberTest, ALostBlockThatIsWrittenAnewIsForgottenThoughItsNeighbourIsLostToo) {
  for (const ServerId server : {kA, kB, kC}) {
    cluster_.store(server).Corrupt(kChunk, 0);
    cluster_.store(server).Corrupt(kChunk, 5);
  }
  Scrub(kA, 1);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('n'), 4)->code(), ErrorCode::kOk);
  Scrub(kA, 2);
  cluster_.replication(kA).parts().disk.damage().RemoveBlocks(kChunk, 5, 6);
  EXPECT_TRUE(cluster_.replication(kA).parts().disk.damage().List().empty())
      << "block 0 was still listed";
}

class RuleC6Scrub : public ScrubberTest {
 protected:
  void Replace(ServerId server, const std::string& bytes, uint32_t block = 5) {
    PutBlock(cluster_.store(server), **cluster_.store(server).Info(kChunk), block, bytes);
  }
  // As a recovery does it.
  void Adopt(ServerId server, char letter) {
    cluster_.store(server).MakeSuspect(kChunk, 5, letter);
    ASSERT_TRUE(cluster_.store(server).Adopt(kChunk).ok());
  }
  void LeaveTwoStale() {
    for (const ServerId server : {kA, kB}) Replace(server, EqualCrcBlock('o'));
    Replace(kC, EqualCrcBlock('n'));
  }
  std::string Letters() {
    std::string letters;
    for (const ServerId server : {kA, kB, kC}) {
      letters += cluster_.store(server).Bytes(kChunk).at(size_t{5} * kBlockSize);
    }
    return letters;
  }
  ErrorCode Keep(ServerId server) {
    v1::DivergenceRequest request;
    request.set_action(v1::DivergenceRequest::APPLY);
    *request.mutable_piece() = cluster_.store(server).diverged().Load(kChunk, 0).value().value();
    return cluster_.Call(kA, v1::CHUNK_DIVERGENCE, request)->code();
  }
};

TEST_F(RuleC6Scrub, TwoStaleReplicasDoNotOutvoteTheThird) {
  LeaveTwoStale();
  EXPECT_EQ(Scrub(kA).differing_chunks(), 0u);
  EXPECT_EQ(Letters(), "oon");
  EXPECT_EQ(Keep(kC), ErrorCode::kOk);
  EXPECT_EQ(Letters(), "nnn");
  EXPECT_TRUE(cluster_.store(kB).IsDurable(kChunk));
}

TEST_F(RuleC6Scrub, NeitherDoTheyAfterAPartialWriteHasChangedTheCrcs) {
  LeaveTwoStale();
  ASSERT_EQ(cluster_.Write(kA, kChunk, 5 * kBlockSize + 9, "part", 4)->code(), ErrorCode::kOk);
  Scrub(kA);
  EXPECT_EQ(Letters(), "oon");
  EXPECT_TRUE(cluster_.store(kC).diverged().Contains(kChunk));
}

TEST_F(RuleC6Scrub, ABackfillSavesTheDivergedVersionThatItReplaces) {
  LeaveTwoStale();
  ASSERT_EQ(cluster_.Write(kA, kChunk, 5 * kBlockSize + 9, "part", 4)->code(), ErrorCode::kOk);
  cluster_.SetGroup({{kA}, {kB}, {kC, false}});
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActive(kC); }));
  cluster_.WaitReady(kA);
  EXPECT_TRUE(cluster_.store(kA).diverged().Contains(kChunk));
  ASSERT_TRUE(cluster_.store(kC).diverged().Contains(kChunk));
  EXPECT_EQ(Keep(kC), ErrorCode::kOk);
  EXPECT_EQ(Letters(), "nnn");
  EXPECT_FALSE(cluster_.store(kB).diverged().Contains(kChunk));
}

TEST_F(RuleC6Scrub, AnOutvotedPrimarySavesItsVersion) {
  LeaveTwoStale();
  ASSERT_EQ(cluster_.Write(kA, kChunk, 5 * kBlockSize + 9, "part", 4)->code(), ErrorCode::kOk);
  cluster_.RestartAll();
  cluster_.SetGroup({{kC}, {kA, false}, {kB, false}});
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActive(kA) && cluster_.IsActive(kB); }));
  const auto saved = cluster_.store(kC).diverged().Load(kChunk, 0).value();
  ASSERT_TRUE(saved.has_value());
  EXPECT_EQ(saved->blocks(0).data()[0], 'n');
}

TEST_F(RuleC6Scrub, AFailedSaveStopsResolvingButNotTheComparison) {
  LeaveTwoStale();
  cluster_.store(kB).Diverge(kOther, 0, 'q');
  cluster_.network().LoseAnswers(kA, kC, v1::CHUNK_DIVERGENCE, 1000);
  EXPECT_EQ(Scrub(kA).uncompared_groups(), 1u);
  EXPECT_TRUE(cluster_.store(kB).diverged().Contains(kOther));
  EXPECT_NE(Keep(kA), ErrorCode::kOk);
  EXPECT_EQ(Letters(), "oon");
}

TEST_F(RuleC6Scrub, AdoptedBlocksAreReplacedInEveryPieceOfAChunk) {
  ChunkInfo row = **cluster_.store(kA).Info(kChunk);
  row.id.index = 1;
  row.chunk_size = 2 * kTestChunkSize;
  for (const uint32_t block : {0u, kBlocksPerDivergedPiece}) {
    for (const ServerId server : {kA, kB, kC}) {
      PutBlock(cluster_.store(server), row, block, Block('x'));
    }
    cluster_.store(kB).MakeSuspect(row.id, block, 'q');
  }
  ASSERT_TRUE(cluster_.store(kB).Adopt(row.id).ok());
  EXPECT_EQ(Scrub(kA).differing_chunks(), 1u);
  EXPECT_TRUE(cluster_.store(kB).Bytes(row.id) == cluster_.store(kA).Bytes(row.id));
}

TEST_F(RuleC6Scrub, TheRightVersionSurvivesAMoveOfItsReplica) {
  LeaveTwoStale();
  Scrub(kA);
  cluster_.SetGroup({{kA}, {kB}});
  ASSERT_TRUE(Eventually([&] { return !cluster_.store(kC).Has(kChunk); }));
  cluster_.WaitReady(kA);
  EXPECT_EQ(Keep(kC), ErrorCode::kOk);
  EXPECT_TRUE(cluster_.store(kB).Bytes(kChunk).ends_with(EqualCrcBlock('n')));
}

TEST_F(RuleC6Scrub, ResolvingDoesNotUndoALaterWrite) {
  LeaveTwoStale();
  Scrub(kA);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 5 * kBlockSize, Block('w'), 4)->code(), ErrorCode::kOk);
  EXPECT_EQ(Keep(kC), ErrorCode::kOk);
  EXPECT_EQ(Letters(), "www");
}

TEST_F(RuleC6Scrub, ABlockThatOnlyOneReplicaHasIsFound) {
  Replace(kB, Block('q'), 9);
  Scrub(kA);
  EXPECT_EQ(Keep(kA), ErrorCode::kOk);
  EXPECT_TRUE(cluster_.store(kB).Bytes(kChunk).ends_with(Block('y')));
}

TEST_F(RuleC6Scrub, AMemberThatWasNotComparedIsReported) {
  cluster_.Kill(kC);
  cluster_.SetGroup({{kA}, {kB}, {kC, false}});
  cluster_.WaitReady(kA);
  EXPECT_EQ(Scrub(kA).uncompared_groups(), 1u);
}

TEST_F(RuleC6Scrub, AnAdoptedBlockIsReplacedByTheOneThatWasWritten) {
  Adopt(kB, 'q');
  EXPECT_EQ(Scrub(kA).differing_chunks(), 1u);
  EXPECT_EQ(cluster_.store(kB).Bytes(kChunk), cluster_.store(kA).Bytes(kChunk));
  EXPECT_TRUE(cluster_.store(kB).AsideBytes(kChunk).ends_with(Block('q')));
}

TEST_F(RuleC6Scrub, APrimaryWithAnAdoptedBlockTakesThatOfAReplica) {
  Adopt(kA, 'q');
  EXPECT_EQ(Scrub(kA).differing_chunks(), 1u);
  for (const ServerId server : {kA, kB, kC}) {
    EXPECT_TRUE(cluster_.store(server).Bytes(kChunk).ends_with(Block('y'))) << server.value;
  }
  EXPECT_TRUE(cluster_.store(kA).AsideBytes(kChunk).ends_with(Block('q')));
}

TEST_F(RuleC6Scrub, WhatDiffersInVersionIsLeftToTheWritesThatAreOnTheirWay) {
  ASSERT_TRUE(cluster_.store(kB).Drop(kOther).ok());
  EXPECT_EQ(Scrub(kA).differing_chunks(), 0u);
  EXPECT_FALSE(cluster_.store(kB).Has(kOther));
}

TEST_F(ScrubberTest, APacedPassThatIsLateCatchesUpAndTheNextOneIsSpreadOverItsTime) {
  ScrubMark mark;
  mark.under_way = true;
  mark.started_s = 1000;
  ASSERT_TRUE(cluster_.store(kA).StoreScrubMark(mark).ok());
  Replication& replication = cluster_.replication(kA);
  cluster_.store(kA).Corrupt(kOther, 0);
  Scrubber scrubber(replication.parts(), replication.repair());
  scrubber.Start();
  ASSERT_TRUE(Eventually([&] { return scrubber.Progress().seconds_since_whole() > 0; }));
  EXPECT_EQ(scrubber.Progress().found_blocks(), 1u);
  EXPECT_FALSE(scrubber.Progress().running());
  ASSERT_TRUE(Eventually([&] { return scrubber.Progress().done_bytes() == 0; }))
      << "the first piece of the next pass is due in days";
}

TEST_F(ScrubberTest, ARestartGoesOnWhereThePassWas) {
  ASSERT_TRUE(cluster_.store(kA)
                  .StoreScrubMark({.order = 1,
                                   .under_way = true,
                                   .ordered = true,
                                   .started_s = 1000,
                                   .whole_s = 0,
                                   .group = kGroup,
                                   .after = kChunk})
                  .ok());
  cluster_.store(kA).Corrupt(kChunk, 0);
  cluster_.store(kA).Corrupt(kOther, 0);
  EXPECT_EQ(Scrub(kA).found_blocks(), 1u) << "what was read before is not read again";
}

}  // namespace
}  // namespace cairn
