#include "chunkserver/replication/integrity/chunk_merge.h"

#include "tests/chunkserver/replication/recovery_fixture.h"

namespace cairn {
namespace {

using ChunkMergeTest = RecoveryTest;

TEST_F(ChunkMergeTest, ATornBlockOfTheNewestCopyComesFromOneWithItsCrc) {
  Put(kA, "oo", 2);
  Put(kB, "nw", 6);
  Put(kC, "nn", 5);
  cluster_.store(kB).MakeSuspect(kChunk, 0, 't');
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("nw");
}

TEST_F(ChunkMergeTest, OtherwiseItComesFromTheSecondCopyAndNotFromTheOldest) {
  Put(kA, "o", 2);
  Put(kB, "w", 6);
  Put(kC, "n", 5);
  cluster_.store(kB).MakeSuspect(kChunk, 0, 't');
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("n");
}

TEST_F(ChunkMergeTest, ABlockThatIsTornOnBothNewerCopiesIsAdoptedAndCounted) {
  Put(kA, "o", 2);
  for (const ServerId server : {kB, kC}) {
    Put(server, "w", 6);
    cluster_.store(server).MakeSuspect(kChunk, 0, 't');
  }
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("t");
  EXPECT_EQ(cluster_.store(kA).Counters().adopted_blocks, 1U);
}

TEST_F(ChunkMergeTest, TwoTornCopiesThatAgreeOutvoteTheSources) {
  for (const ServerId server : {kA, kB, kC}) {
    Put(server, "w", 6);
    cluster_.store(server).MakeSuspect(kChunk, 0, server == kA ? 'x' : 't');
  }
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("t");
}

TEST_F(ChunkMergeTest, ADamagedBlockThatOnlyTheSourceHadIsReplacedByTheOneBefore) {
  Put(kA, "w", 6);
  for (const ServerId server : {kB, kC}) Put(server, "n", 5);
  cluster_.store(kA).Corrupt(kChunk, 0);
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("n");
}

TEST_F(ChunkMergeTest, ABlockFromBeforeACutBringsTheOlderStamp) {
  Put(kA, "w", 6, 1);
  for (const ServerId server : {kB, kC}) Put(server, "n", 5, 0);
  cluster_.store(kA).MakeSuspect(kChunk, 0, 't');
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("n");
  EXPECT_EQ(cluster_.store(kA).Info(kChunk).value().value_or(ChunkInfo()).generation, 0U);
}

TEST_F(ChunkMergeTest, ASourceThatDiffersFromTwoTwinsIsKeptAsideAndReplaced) {
  Put(kA, "x", 5);
  for (const ServerId server : {kB, kC}) Put(server, "n", 5);
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("n");
  EXPECT_EQ(cluster_.store(kA).AsideBytes(kChunk), Block('x'));
}

// A is behind, the newest copy that answers has a bad block, and C is away.
class MergeWithoutAGoodBlock : public RecoveryTest {
 protected:
  MergeWithoutAGoodBlock() {
    Put(kA, "oo", 2);
    for (const ServerId server : {kB, kC}) Put(server, "nn", 5);
    cluster_.store(kB).Corrupt(kChunk, 0);
    cluster_.RestartAll({kC});
  }
};

TEST_F(MergeWithoutAGoodBlock, ItWaitsForTheSilentMember) {
  const int lists = cluster_.store(kB).list_count();
  StartFromA({.all = Duration::zero()});
  ASSERT_TRUE(Eventually([&] { return cluster_.store(kB).list_count() >= lists + 3; }));
  LetReturn(kC);
  ASSERT_TRUE(AllBecomeActive());
  for (const ServerId server : {kA, kC}) {  // B's bad block is left to a scrub.
    EXPECT_TRUE(cluster_.store(server).Bytes(kChunk) == BlocksOfLetters("nn"));
  }
}

TEST_F(MergeWithoutAGoodBlock, AMemberThatComesTooLateKeepsItsCopyAside) {
  StartFromA({.all = Duration::zero(), .first = Duration::zero()});
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActive(kB); }));
  LetReturn(kC);
  ASSERT_TRUE(AllBecomeActive());
  EXPECT_TRUE(cluster_.store(kC).AsideBytes(kChunk) == BlocksOfLetters("nn"));
}

}  // namespace
}  // namespace cairn
