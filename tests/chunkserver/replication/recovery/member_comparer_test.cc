#include "chunkserver/replication/recovery/member_comparer.h"

#include <gtest/gtest.h>

#include "chunkserver/store/content_mark.h"
#include "tests/chunkserver/replication/recovery_fixture.h"

namespace cairn {
namespace {

TEST(RuleC6, AWriteBetweenTheListAndTheComparisonIsNotMissed) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('o'), 1)->code(), ErrorCode::kOk);
  const ChunkGatePtr gate = cluster.replication(kA).parts().disk.GateOf(kChunk);
  ASSERT_TRUE(gate->Hold(Deadline::After(std::chrono::seconds(10))));
  const int lists = cluster.store(kA).list_count();
  cluster.SetGroup({{kA}, {kC, false}});
  // After the list the comparison wants the chunk.
  EXPECT_TRUE(Eventually([&] { return cluster.store(kA).list_count() > lists; }));
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('n'), 2);
  gate->Release();
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  ASSERT_TRUE(Eventually([&] { return cluster.IsActive(kC); }));
  EXPECT_EQ(cluster.store(kC).Bytes(kChunk), Block('n'));
}

// A copy may break off there, and the member may be the only one left afterwards.
TEST(RuleC6, HalfACopyClaimsNeitherTheVersionNorTheLastRequest) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('o'), 1)->code(), ErrorCode::kOk);
  const ChunkVersion old_version = (*cluster.store(kC).Info(kChunk))->version;
  cluster.Kill(kC);
  cluster.SetGroup({{kA}, {kC, false}});
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('n'), 2)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster.Write(kA, kChunk, 2 * kBlockSize, Block('n'), 3)->code(), ErrorCode::kOk);
  std::vector<ChunkInfo> before_piece;
  cluster.store(kC).OnInstall([&] { before_piece.push_back(**cluster.store(kC).Info(kChunk)); });
  cluster.Start(kC);
  cluster.Publish();
  ASSERT_TRUE(Eventually([&] { return cluster.IsActive(kC); }));

  ASSERT_GE(before_piece.size(), 2u);
  EXPECT_EQ(before_piece[1].version, old_version);
  EXPECT_TRUE(HasContentMark(before_piece[1]));
  const ChunkInfo copied = **cluster.store(kC).Info(kChunk);
  EXPECT_EQ(copied.version, (*cluster.store(kA).Info(kChunk))->version);
  EXPECT_EQ(copied.last_sequence, 3u);
}

TEST(RuleC6, HalfACopyOnAnActiveMemberHasAVersionOfItsOwn) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  const std::string bytes = Block('a') + Block('b') + Block('c');
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, bytes, 1)->code(), ErrorCode::kOk);
  const ChunkVersion version = (*cluster.store(kB).Info(kChunk))->version;
  cluster.store(kC).Diverge(kChunk, 0, 'x');
  cluster.store(kC).Diverge(kChunk, 2, 'x');
  std::vector<ChunkInfo> before_piece;
  cluster.store(kC).OnInstall([&] { before_piece.push_back(**cluster.store(kC).Info(kChunk)); });
  cluster.Kill(kA);
  cluster.SetGroup({{kB}, {kC}});
  cluster.WaitReady(kB);

  ASSERT_EQ(before_piece.size(), 2u);
  EXPECT_GT(before_piece[1].version, version);
  EXPECT_EQ(before_piece[1].version.epoch, version.epoch);
  EXPECT_EQ((*cluster.store(kC).Info(kChunk))->version, version);
}

void WriteTwoPiecesAndDropThemAtC(ReplicationCluster& cluster) {
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster.Write(kA, kChunk, 2 * kBlockSize, Block('c'), 2)->code(), ErrorCode::kOk);
  ASSERT_TRUE(cluster.store(kC).Drop(kChunk).ok());
}

// Should the copy break off, this member may lead next. It would empty the blocks that it lacks on
// the others.
TEST(RuleC10, AnActiveMemberGetsAChunkThatItLacksWhole) {
  ReplicationCluster cluster;
  ASSERT_NO_FATAL_FAILURE(WriteTwoPiecesAndDropThemAtC(cluster));
  const ChunkVersion version = (*cluster.store(kB).Info(kChunk))->version;
  std::vector<ChunkInfo> before_install;
  cluster.store(kC).OnInstall([&] {
    const std::optional<ChunkInfo> info = *cluster.store(kC).Info(kChunk);
    if (info.has_value()) before_install.push_back(*info);
  });
  cluster.Kill(kA);
  cluster.SetGroup({{kB}, {kC}});
  cluster.WaitReady(kB);

  ASSERT_EQ(before_install.size(), 1u);
  EXPECT_EQ(before_install[0].present_blocks, 2u);
  EXPECT_EQ(before_install[0].version, version);
  EXPECT_EQ(cluster.store(kC).Bytes(kChunk), cluster.store(kB).Bytes(kChunk));
}

// A server of release 0.1 installs the first piece as it comes.
TEST(RuleC10, ANewPrimaryReplacesTheHalfCopyThatItHas) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('a') + Block('b'), 1)->code(), ErrorCode::kOk);
  BlockInstall half;
  half.info = **cluster.store(kB).Info(kChunk);
  half.info.version = {Epoch(), UINT64_MAX};
  half.group = kGroup;
  half.chunk_size = kTestChunkSize;
  half.absent_blocks = {1};
  ASSERT_TRUE(cluster.store(kB).InstallBlocks(half).ok());
  cluster.Kill(kA);
  cluster.SetGroup({{kB}, {kC}});
  cluster.WaitReady(kB);

  EXPECT_EQ(cluster.store(kB).Bytes(kChunk), Block('a') + Block('b'));
  EXPECT_EQ(cluster.store(kC).Bytes(kChunk), Block('a') + Block('b'));
}

TEST(RuleC10, AMemberIsNotReportedForABadBlockOfItsPrimary) {
  ReplicationCluster cluster;
  ASSERT_NO_FATAL_FAILURE(WriteTwoPiecesAndDropThemAtC(cluster));
  cluster.store(kB).Corrupt(kChunk, 2);
  cluster.store(kB).SealAll();  // Each try of peering then lists all chunks once.
  cluster.Kill(kA);
  const int lists = cluster.store(kC).list_count();
  cluster.SetGroup({{kB}, {kC}});

  ASSERT_TRUE(Eventually([&] { return cluster.store(kC).list_count() >= lists + 4; }));
  EXPECT_TRUE(cluster.reports().empty());
}

// C was away, so it is no witness.
class BackfillOfAnAbsentMember : public RecoveryTest {
 protected:
  void LetCReturn() { cluster_.SetGroup({{kA}, {kB}, {kC, false}}); }
};

TEST_F(BackfillOfAnAbsentMember, ItsChunkIsTakenOverIfTheInodeListsItAndNobodyElseHasIt) {
  Put(kC, "ab", 5);
  LetCReturn();
  ExpectAllEndWith("ab");
}

TEST_F(BackfillOfAnAbsentMember, RuleC9ItsChunkIsCutByATrimThatItHasMissed) {
  v1::RemoveChunksRequest trim;
  v1::ChunkAddress& chunk = *trim.add_chunks() = cluster_.Address(kChunk);
  chunk.set_generation(1);
  chunk.add_cuts()->set_generation(1);
  chunk.mutable_cuts(0)->set_length(kBlockSize);
  for (const ServerId server : {kA, kB}) {
    ASSERT_EQ(cluster_.Call(server, v1::CHUNK_REMOVE, trim)->code(), ErrorCode::kOk);
  }
  Put(kC, "ab", 5);
  LetCReturn();
  ExpectAllEndWith("a");
}

TEST_F(BackfillOfAnAbsentMember, AnActiveMembersCopyIsPreferredToItsOwn) {
  Put(kB, "n", 5);
  Put(kC, "o", 2);
  LetCReturn();
  ExpectAllEndWith("n");
}

TEST_F(BackfillOfAnAbsentMember, ItsChunkIsSetAsideIfTheInodeDoesNotListIt) {
  cluster_.SetUse(kChunk, UseOfChunk(false));
  Put(kC, "x", 5);
  LetCReturn();
  ExpectAllEndWith("");
  EXPECT_EQ(cluster_.store(kC).AsideBytes(kChunk), Block('x'));
}

TEST_F(BackfillOfAnAbsentMember, RuleS3ItsChunkOverALowerLayerComesOnlyFromAnActiveMember) {
  const ChunkId kept{InodeId(6), 0};
  v1::ChunkUse use = UseOfChunk(true);
  use.set_may_lie_below(true);
  for (const ChunkId id : {kChunk, kept}) {
    cluster_.SetUse(id, use);
    Put(kC, "x", 5, 0, id);
  }
  Put(kB, "n", 6, 0, kept);
  LetCReturn();
  ExpectAllEndWith("");
  EXPECT_EQ(cluster_.store(kC).AsideBytes(kChunk), Block('x'));
  EXPECT_EQ(cluster_.store(kA).Bytes(kept), Block('n'));
}

TEST_F(BackfillOfAnAbsentMember, TheChunkOfAFileThatIsBeingRemovedDoesNotComeBack) {
  v1::ChunkUse use = UseOfChunk(true);
  use.set_unlinked(true);
  cluster_.SetUse(kChunk, use);
  Put(kC, "x", 5);
  LetCReturn();
  ExpectAllEndWith("");
}

TEST_F(BackfillOfAnAbsentMember, ANewerCopyIsKeptAsideBeforeItIsOverwrittenAndAnOlderIsNot) {
  const ChunkId other{InodeId(6), 0};
  for (const ServerId server : {kA, kB}) {
    Put(server, "a", 5);
    Put(server, "n", 4, 0, other);
  }
  Put(kC, "x", 6);
  Put(kC, "o", 2, 0, other);
  LetCReturn();
  ExpectAllEndWith("a");
  EXPECT_EQ(cluster_.store(kC).AsideBytes(kChunk), Block('x'));
  EXPECT_EQ(cluster_.store(kC).AsideBytes(other), "");
}

TEST_F(BackfillOfAnAbsentMember, AnOlderCopyIsNotKeptAsideWhenItIsReplacedInPieces) {
  for (const ServerId server : {kA, kB}) Put(server, "nxn", 5);
  Put(kC, "oxo", 2);
  LetCReturn();
  ExpectAllEndWith("nxn");
  EXPECT_EQ(cluster_.store(kC).AsideBytes(kChunk), "");
}

}  // namespace
}  // namespace cairn
