#include "chunkserver/replication/write/write_path.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <thread>

#include "absl/synchronization/notification.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class WritePathTest : public testing::Test {
 protected:
  void ServeByAll() {
    cluster_.SetGroup({{kA}, {kB}, {kC}}, 2);
    cluster_.WaitReady(kA);
  }
  // Writes the second block of the chunk, as a mount does that knows whether the chunk exists.
  AnswerPtr WriteSecondBlock(bool must_exist) { return WriteSecondBlock(must_exist, !must_exist); }
  AnswerPtr WriteSecondBlock(bool must_exist, bool may_create) {
    const std::string bytes = Block('y');
    v1::WriteChunkRequest request;
    *request.mutable_chunk() = cluster_.Address(kChunk);
    request.set_offset(kBlockSize);
    request.set_sequence(2);
    request.add_crcs(Crc32c(bytes.data(), bytes.size()));
    request.set_must_exist(must_exist);
    request.set_may_create(may_create);
    return cluster_.Call(kA, v1::CHUNK_WRITE, request, Payload::CopyOf(bytes));
  }
  static bool SaysIndexSynced(const AnswerPtr& answer) {
    return answer->Get().value().Parse<v1::WriteChunkResponse>().value().index_synced();
  }
  void WriteFirstBlockAndLoseItAt(std::initializer_list<ServerId> servers) {
    ServeByAll();
    ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
    for (const ServerId server : servers) ASSERT_TRUE(cluster_.store(server).Drop(kChunk).ok());
  }

  ReplicationCluster cluster_;
};

TEST_F(WritePathTest, RuleC10APrimaryFetchesAChunkThatItLacksBeforeItWrites) {
  WriteFirstBlockAndLoseItAt({kA});
  EXPECT_EQ(WriteSecondBlock(true)->code(), ErrorCode::kOk);
  for (const ServerId server : {kA, kB, kC}) {
    EXPECT_EQ(cluster_.store(server).Bytes(kChunk), Block('x') + Block('y'));
  }
}

TEST_F(WritePathTest, RuleC10ASharerDoesNotStartAChunkAfreshThatAnotherHasMade) {
  WriteFirstBlockAndLoseItAt({kA, kC});
  EXPECT_EQ(WriteSecondBlock(/*must_exist=*/true, /*may_create=*/true)->code(), ErrorCode::kOk);
  for (const ServerId server : {kA, kB, kC}) {
    EXPECT_EQ(cluster_.store(server).Bytes(kChunk), Block('x') + Block('y'));
  }
}

TEST_F(WritePathTest, ASharerStartsAChunkThatNoMemberHas) {
  ServeByAll();
  EXPECT_TRUE(SaysIndexSynced(WriteSecondBlock(/*must_exist=*/true, /*may_create=*/true)));
  for (const ServerId server : {kA, kB, kC}) {
    EXPECT_EQ(cluster_.store(server).Bytes(kChunk).substr(kBlockSize), Block('y'));
    EXPECT_TRUE(cluster_.replication(server).parts().disk.damage().List().empty());
  }
}

TEST_F(WritePathTest, RuleC10AMemberFetchesAChunkThatItLacksAndStays) {
  WriteFirstBlockAndLoseItAt({kB});
  EXPECT_EQ(WriteSecondBlock(true)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kB).Bytes(kChunk), Block('x') + Block('y'));
  EXPECT_TRUE(cluster_.reports().empty());
}

TEST_F(WritePathTest, RuleC10AMemberInBackfillGetsAllOfAChunkThatThePrimaryHadLost) {
  WriteFirstBlockAndLoseItAt({});
  cluster_.HoldSynced(true);
  cluster_.SetGroup({{kA}, {kB, false}, {kC}}, 2);
  ASSERT_TRUE(Eventually([&] { return cluster_.store(kB).IsDurable(kChunk); }));
  for (const ServerId server : {kA, kB}) ASSERT_TRUE(cluster_.store(server).Drop(kChunk).ok());
  EXPECT_EQ(WriteSecondBlock(true)->code(), ErrorCode::kOk);
  cluster_.HoldSynced(false);
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActive(kB); }));
  EXPECT_EQ(cluster_.store(kB).Bytes(kChunk), Block('x') + Block('y'));
}

TEST_F(WritePathTest, AChunkThatIsMadeAfterAMissIsNotListedAsLost) {
  ServeByAll();
  ASSERT_EQ(WriteSecondBlock(true)->code(), ErrorCode::kChunkMissing);
  EXPECT_EQ(cluster_.replication(kA).parts().disk.damage().List().size(), 1u);
  ASSERT_EQ(WriteSecondBlock(false)->code(), ErrorCode::kOk);
  EXPECT_TRUE(cluster_.replication(kA).parts().disk.damage().List().empty());
}

TEST_F(WritePathTest, RuleC10AChunkThatAllHaveLostIsNotStartedAfresh) {
  WriteFirstBlockAndLoseItAt({kA, kB, kC});
  EXPECT_EQ(WriteSecondBlock(true)->code(), ErrorCode::kChunkMissing);
  EXPECT_EQ(cluster_.Read(kA, kChunk, 0, kBlockSize, true)->code(), ErrorCode::kIoError);
}

TEST_F(WritePathTest, RuleC10TheFirstRunOfANewChunksWriteSyncsEveryIndex) {
  ServeByAll();
  EXPECT_TRUE(SaysIndexSynced(WriteSecondBlock(false)));
  for (const ServerId server : {kA, kB, kC}) EXPECT_EQ(cluster_.store(server).sync_count(), 1);
  EXPECT_FALSE(SaysIndexSynced(WriteSecondBlock(false)));
}

TEST_F(WritePathTest, AWriteToAChunkThatExistsSyncsNothing) {
  WriteFirstBlockAndLoseItAt({});
  EXPECT_FALSE(SaysIndexSynced(WriteSecondBlock(true)));
  for (const ServerId server : {kA, kB, kC}) EXPECT_EQ(cluster_.store(server).sync_count(), 0);
}

TEST_F(WritePathTest, RuleC10AResentWriteDoesNotClaimThatEveryIndexIsSynced) {
  ServeByAll();
  cluster_.network().LoseAnswers(kA, kB, v1::CHUNK_REPLICATE, 1);
  EXPECT_FALSE(SaysIndexSynced(WriteSecondBlock(false)));
}

TEST_F(WritePathTest, ReachesEveryActiveMemberBeforeItIsAnswered) {
  ServeByAll();
  EXPECT_EQ(cluster_.Write(kA, kChunk, 100, "hello", 1)->code(), ErrorCode::kOk);
  for (const ServerId server : {kA, kB, kC}) {
    EXPECT_EQ(cluster_.store(server).Bytes(kChunk).substr(100, 5), "hello");
  }
}

// The same on all of them, in order with other writes, once.
TEST_F(WritePathTest, FillsReachEveryActiveMember) {
  ServeByAll();
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x') + Block('y'), 1)->code(), ErrorCode::kOk);
  const auto fill = [&](v1::WriteChunkRequest::Fill kind, uint32_t first, uint32_t blocks,
                        uint64_t sequence) {
    v1::WriteChunkRequest request;
    *request.mutable_chunk() = cluster_.Address(kChunk);
    request.set_fill(kind);
    request.set_offset(first * kBlockSize);
    request.set_length(blocks * kBlockSize);
    request.set_sequence(sequence);
    const auto reply = cluster_.Call(kA, v1::CHUNK_WRITE, request)->Get();
    return reply.has_value() ? reply->Parse<v1::WriteChunkResponse>()->present_blocks() : 999;
  };
  EXPECT_EQ(fill(v1::WriteChunkRequest::FILL_HOLE, 0, 1, 2), 1u);
  EXPECT_EQ(fill(v1::WriteChunkRequest::FILL_ALLOCATE, 0, 4, 3), 4u);
  EXPECT_EQ(fill(v1::WriteChunkRequest::FILL_HOLE, 0, 1, 2), 4u) << "a retry is answered, not run";
  EXPECT_EQ(fill(v1::WriteChunkRequest::FILL_ZERO, 2, 1, 4), 4u);
  for (const ServerId server : {kA, kB, kC}) {
    const std::string zeros = Block('\0');
    EXPECT_EQ(cluster_.store(server).Bytes(kChunk), zeros + Block('y') + zeros + zeros);
  }
}

TEST_F(WritePathTest, DatesItsCountOfBlocksAlsoForARetry) {
  ServeByAll();
  const auto write = [&](uint32_t block, uint64_t sequence) {
    const auto reply = cluster_.Write(kA, kChunk, block * kBlockSize, Block('x'), sequence)->Get();
    const auto answer = reply.value().Parse<v1::WriteChunkResponse>().value();
    const ChunkVersion version{Epoch(answer.version_epoch()), answer.version_counter()};
    return std::pair(version, answer.present_blocks());
  };
  const auto first = write(0, 1);
  const auto second = write(1, 2);
  EXPECT_GT(first.first, ChunkVersion());
  EXPECT_GT(second.first, first.first);
  EXPECT_EQ(second.second, 2u);
  EXPECT_EQ(write(0, 1), second);
}

TEST_F(WritePathTest, SaysWhetherADiskOfTheGroupIsNearlyFull) {
  ServeByAll();
  const auto near_full = [&](uint64_t sequence) {
    const auto reply = cluster_.Write(kA, kChunk, 0, Block('x'), sequence)->Get();
    return reply.has_value() && reply->Parse<v1::WriteChunkResponse>()->near_full();
  };
  EXPECT_FALSE(near_full(1));
  cluster_.store(kB).SetAvailable((uint64_t{1} << 40) / 20);  // a member's, and of it 95 % is used
  uint64_t sequence = 1;
  EXPECT_TRUE(Eventually([&] { return near_full(++sequence); }));
  cluster_.store(kB).SetAvailable(uint64_t{1} << 40);
  EXPECT_TRUE(Eventually([&] { return !near_full(++sequence); }));
  cluster_.store(kA).SetAvailable((uint64_t{1} << 40) / 20);  // the primary's own
  EXPECT_TRUE(Eventually([&] { return near_full(++sequence); }));
}

TEST_F(WritePathTest, IsRefusedUnderAnotherEpochOlderOrNewer) {
  ServeByAll();
  const uint64_t now = cluster_.epoch();
  EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1, now - 1)->code(), ErrorCode::kStaleEpoch);
  EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1, now + 1)->code(), ErrorCode::kStaleEpoch);
  EXPECT_FALSE(cluster_.store(kA).Has(kChunk));
}

TEST_F(WritePathTest, ThatDoesNotMatchItsCrcsIsRefusedAndChangesNothing) {
  ServeByAll();
  v1::WriteChunkRequest request;
  *request.mutable_chunk() = cluster_.Address(kChunk);
  request.add_crcs(12345);
  EXPECT_EQ(cluster_.Call(kA, v1::CHUNK_WRITE, request, Payload::CopyOf(Block('x')))->code(),
            ErrorCode::kCorruption);
  for (const ServerId server : {kA, kB, kC}) EXPECT_FALSE(cluster_.store(server).Has(kChunk));
}

TEST(RuleC1, NeitherReadsNorWritesAreServedOnceTheLeaseHasRunOut) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  cluster.clock().Advance(timing::kChunkLease);
  EXPECT_EQ(cluster.Write(kA, kChunk, 0, Block('y'), 2)->code(), ErrorCode::kUnavailable);
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize)->code(), ErrorCode::kUnavailable);
  EXPECT_EQ(cluster.store(kB).Bytes(kChunk), Block('x'));
}

TEST(RuleC1, AMemberWithoutLeaseTakesNoWriteFromItsPrimary) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.table(kB).Revoke("it may not serve");
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  ASSERT_TRUE(Eventually([&] { return cluster.store(kA).Has(kChunk); }));
  EXPECT_FALSE(write->done());
  EXPECT_FALSE(cluster.store(kB).Has(kChunk));
  cluster.SetGroup({{kA}, {kB, false}});
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

TEST(RuleC2, AServerThatWasRestartedServesNothingInItsOldPlace) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  cluster.Kill(kA);
  cluster.Start(kA);
  cluster.Publish();
  EXPECT_EQ(cluster.Write(kA, kChunk, 0, Block('y'), 2)->code(), ErrorCode::kNotPrimary);
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize)->code(), ErrorCode::kNotPrimary);
}

TEST(RuleC7, AWriteThatAMemberMissesWaitsUntilAnEpochRemovesIt) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  cluster.Kill(kC);
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  ASSERT_TRUE(Eventually([&] { return cluster.store(kB).Has(kChunk); }));
  EXPECT_FALSE(write->done());
  cluster.SetGroup({{kA}, {kB}, {kC, false}});
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

TEST(RuleC7, AWriteWhoseAnswerWasLostIsSentAgainAndAppliedOnce) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  cluster.network().LoseAnswers(kA, kB, v1::CHUNK_REPLICATE, 3);
  EXPECT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.store(kB).write_count(), 1);
}

TEST(RuleC7, WritesThatFailedAtAMemberReachItInTheirOrder) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.network().Cut(kA, kB);
  std::vector<AnswerPtr> writes;
  for (int i = 0; i < 20; ++i) {
    writes.push_back(cluster.Write(kA, kChunk, 0, Block(static_cast<char>('a' + i)),
                                   static_cast<uint64_t>(i + 1)));
  }
  cluster.network().Cut(kA, kB, false);
  for (const AnswerPtr& write : writes) EXPECT_EQ(write->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.store(kB).Bytes(kChunk), Block('a' + 19));
}

TEST(RuleC7, AMemberThatSaysItCannotIsReported) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.store(kB).FailWrites(Status(ErrorCode::kInvalidArgument, "not of this chunk"));
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  ASSERT_TRUE(Eventually([&] { return !cluster.reports().empty(); }));
  EXPECT_EQ(cluster.reports()[0].accused(), kB.value);
  EXPECT_EQ(cluster.reports()[0].fault(), v1::FAULT_ANSWERED_ERROR);
  EXPECT_FALSE(write->done());
  cluster.store(kB).FailWrites(OkStatus());
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

TEST(RuleC7, OnlyTheMembersCopyOfAWriteMayUseTheReserve) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  std::map<ServerId, bool> ordered;
  for (const ServerId server : {kA, kB}) {
    cluster.store(server).OnWrite(
        [&ordered, server](const ChunkWrite& write) { ordered[server] = write.ordered; });
  }
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(ordered, (std::map<ServerId, bool>{{kA, false}, {kB, true}}));
}

TEST(RuleC7, AMemberWithoutRoomStaysAndGetsTheWriteOnceThereIsRoom) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.store(kB).SetAvailable(0);
  cluster.store(kB).FailWrites(Status(ErrorCode::kNoSpace, "full"));
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  uint64_t sequence = 2;
  ASSERT_TRUE(Eventually([&] {
    const ChunkId other{InodeId(100 + sequence), 0};
    const AnswerPtr later = cluster.Write(kA, other, 0, Block('y'), sequence++);
    return later->done() && later->code() == ErrorCode::kNoSpace;
  }));
  EXPECT_FALSE(write->done());
  cluster.store(kB).FailWrites(OkStatus());
  cluster.store(kB).SetAvailable(uint64_t{1} << 40);
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

TEST(RuleC6, AChunkMadeWhileABackfillListsThemIsComparedBeforeItEnds) {
  ReplicationCluster cluster;
  constexpr ChunkId kOther{InodeId(6), 0};
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kOther, 0, Block('o'), 1)->code(), ErrorCode::kOk);
  absl::Notification ordered, listed;
  cluster.store(kA).OnWrite([&](const ChunkWrite& write) {
    if (write.id != kChunk) return;
    ordered.Notify();
    listed.WaitForNotification();
  });
  AnswerPtr write;
  std::thread client([&] { write = cluster.Write(kA, kChunk, 0, Block('x'), 2); });
  ordered.WaitForNotification();
  // The comparison of the other chunk keeps the backfill between its list and its end.
  cluster.network().Hold(kA, kC, v1::CHUNK_INSTALL_CHUNKS);
  cluster.SetGroup({{kA}, {kB}, {kC, false}});
  EXPECT_TRUE(Eventually([&] { return cluster.network().Held(kA, kC) > 0; }));
  listed.Notify();
  client.join();
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  EXPECT_FALSE(cluster.store(kC).Has(kChunk));
  cluster.network().ReleaseAll();
  ASSERT_TRUE(Eventually([&] { return cluster.IsActive(kC); }));
  EXPECT_EQ(cluster.store(kC).Bytes(kChunk), Block('x'));
}

TEST(RuleC7, AWriteThatFailsHereIsNotOrdered) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.store(kA).FailWrites(Status(ErrorCode::kNoSpace, "full"));
  EXPECT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kNoSpace);
  EXPECT_FALSE(cluster.store(kB).Has(kChunk));
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize)->code(), ErrorCode::kOk);
}

TEST(RuleC8, ARetryOfTheLastWriteIsAnsweredAndNotRunAgain) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.store(kA).write_count(), 1);
  EXPECT_EQ(cluster.store(kB).write_count(), 1);
}

TEST(RuleC8, ARetryDuringTheWriteWaitsForItsOneRun) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.network().Hold(kA, kB, v1::CHUNK_REPLICATE);
  const AnswerPtr first = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  const AnswerPtr retry = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  EXPECT_FALSE(retry->done());
  cluster.network().ReleaseAll();
  EXPECT_EQ(first->code(), ErrorCode::kOk);
  EXPECT_EQ(retry->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.store(kA).write_count(), 1);
}

TEST(RuleC8, ARetryInTheMomentInWhichItsWriteEndsIsNotRunAgain) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.network().Hold(kA, kB, v1::CHUNK_REPLICATE);
  const AnswerPtr first = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  // The test plays a thread that ends the write, and stands still before the gate hears of that.
  const ChunkGatePtr gate = cluster.replication(kA).parts().disk.GateOf(kChunk);
  ASSERT_TRUE(Eventually([&] { return cluster.network().Held(kA, kB) == 1; }));
  const PendingWritePtr write = gate->Writes().at(0);
  ASSERT_TRUE(write->Finish(/*is_complete=*/true));
  const AnswerPtr retry = cluster.Write(kA, kChunk, 0, Block('x'), 1);
  gate->EndWrite(*write, /*done=*/true);
  write->Acknowledge({}, /*synced_elsewhere=*/false);
  cluster.network().ReleaseAll();
  EXPECT_EQ(first->code(), ErrorCode::kOk);
  EXPECT_EQ(retry->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.store(kA).write_count(), 1);
}

TEST(RuleC8, ARetryAtTheNextPrimaryIsRecognised) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  cluster.Kill(kA);
  cluster.SetGroup({{kA, false}, {kB}, {kC}});
  EXPECT_EQ(cluster.Write(kB, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.store(kB).write_count(), 1);
}

// The store remembers the last request only; the members remember those before it.
TEST(RuleC8, ARetryOfAnOlderWriteAtTheNextPrimaryDoesNotUndoALaterOne) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('y'), 2)->code(), ErrorCode::kOk);
  cluster.Kill(kA);
  cluster.SetGroup({{kA, false}, {kB}, {kC}});
  EXPECT_EQ(cluster.Write(kB, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  for (const ServerId server : {kB, kC}) {
    EXPECT_EQ(cluster.store(server).Bytes(kChunk), Block('y'));
  }
}

TEST_F(WritePathTest, WhosePrimaryIsReplacedFailsForTheClientToAskTheNext) {
  ServeByAll();
  cluster_.network().Hold(kA, kC, v1::CHUNK_REPLICATE);
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Block('x'), 1);
  cluster_.HoldSynced(true);
  cluster_.SetGroup({{kA, false}, {kB}, {kC}}, 2);
  EXPECT_EQ(write->code(), ErrorCode::kStaleEpoch);
  cluster_.network().ReleaseAll();
  EXPECT_EQ(cluster_.Write(kB, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Block('x'));
}

TEST_F(WritePathTest, OverADamagedBlockMendsItFromACopyFirst) {
  ServeByAll();
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  for (const ServerId damaged : {kA, kC}) {
    cluster_.store(damaged).Corrupt(kChunk, 0);
    const uint64_t sequence = 10 + damaged.value;
    ASSERT_EQ(cluster_.Write(kA, kChunk, 100, "yy", sequence)->code(), ErrorCode::kOk);
    std::string expected = Block('x');
    expected.replace(100, 2, "yy");
    for (const ServerId server : {kA, kB, kC}) {
      EXPECT_EQ(cluster_.store(server).Bytes(kChunk), expected);
    }
  }
}

TEST(RuleC6, ABlockThatARefusedWriteHasTornIsHealedBeforeTheNextOne) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
  cluster.store(kA).MakeSuspect(kChunk, 0, 'x');
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, "b", 2)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster.store(kA).Bytes(kChunk), "b" + Block('a').substr(1));
  EXPECT_EQ(cluster.store(kB).Bytes(kChunk), cluster.store(kA).Bytes(kChunk));
}

}  // namespace
}  // namespace cairn
