#include "chunkserver/replication/write/chain_relay.h"

#include <gtest/gtest.h>

#include <string>

#include "absl/synchronization/notification.h"
#include "common/crc32c.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class ChainTest : public testing::Test {
 protected:
  explicit ChainTest(uint32_t cluster_version = kMaxClusterVersion) : cluster_(cluster_version) {
    cluster_.SetGroup({{kA}, {kB}, {kC}});
    cluster_.WaitReady(kA);
  }

  static std::string Large(char byte) { return std::string(size_t{16} * kBlockSize, byte); }
  void Hold(ServerId from, ServerId to) { cluster_.network().Hold(from, to, v1::CHUNK_REPLICATE); }
  bool AreHeld(ServerId from, ServerId to, int frames) {
    return Eventually([&] { return cluster_.network().Held(from, to) >= frames; });
  }
  // Returns the first write of the primary as another member would pass it on.
  v1::ReplicateRequest Relayed(ServerId primary) {
    v1::ReplicateRequest request;
    *request.mutable_write()->mutable_chunk() = cluster_.Address(kChunk);
    request.mutable_write()->add_crcs(Crc32c(Block('x').data(), kBlockSize));
    request.set_version_epoch(cluster_.epoch());
    request.set_version_counter(1);
    request.set_primary(primary.value);
    return request;
  }
  ErrorCode Send(const v1::ReplicateRequest& request, ServerId from, ServerId to) {
    return cluster_.Call(to, v1::CHUNK_REPLICATE, request, Payload::CopyOf(Block('x')), from)
        ->code();
  }

  ReplicationCluster cluster_;
};

TEST_F(ChainTest, ThePrimarySendsALargeWriteOnce) {
  Hold(kA, kC);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Large('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Large('x'));
  EXPECT_EQ(cluster_.store(kB).Bytes(kChunk), Large('x'));
}

TEST_F(ChainTest, ASmallWriteGoesToEachReplica) {
  Hold(kB, kC);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Block('x'));
}

TEST_F(ChainTest, RuleC7TheAnswerWaitsForTheLastMemberAndASmallWriteDoesNotOvertake) {
  Hold(kB, kC);
  const AnswerPtr large = cluster_.Write(kA, kChunk, 0, Large('x'), 1);
  const AnswerPtr small = cluster_.Write(kA, kChunk, 0, Block('y'), 2);
  ASSERT_TRUE(AreHeld(kB, kC, 2));
  EXPECT_FALSE(large->done());
  cluster_.network().ReleaseAll();
  ASSERT_EQ(small->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Block('y') + Large('x').substr(kBlockSize));
  EXPECT_EQ(cluster_.store(kC).write_count(), 2);
}

TEST_F(ChainTest, ALargeWriteThatHasOvertakenASmallOneIsResentOnlyAfterIt) {
  Hold(kA, kC);
  const AnswerPtr small = cluster_.Write(kA, kChunk, 0, Block('y'), 1);
  ASSERT_TRUE(AreHeld(kA, kC, 1));
  const AnswerPtr large = cluster_.Write(kA, kChunk, 0, Large('x'), 2);
  const ReplicationParts& parts = cluster_.replication(kA).parts();
  ASSERT_TRUE(
      Eventually([&] { return parts.disk.GateOf(kChunk)->Writes().back()->HasFailedAt(kC); }));
  absl::Notification resend_was_due;
  parts.workers.urgent.RunAfter(std::chrono::milliseconds(50), [&] { resend_was_due.Notify(); });
  resend_was_due.WaitForNotification();
  EXPECT_EQ(cluster_.network().Held(kA, kC), 1);
  cluster_.network().ReleaseAll();
  ASSERT_EQ(large->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Large('x'));
}

TEST_F(ChainTest, ABrokenLinkBetweenReplicasIsBridgedAndBlamesNobody) {
  cluster_.network().Cut(kB, kC);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Large('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Large('x'));
  EXPECT_FALSE(cluster_.replication(kA).parts().peer_health.MayChain(kC));
  EXPECT_TRUE(cluster_.reports().empty());
}

TEST_F(ChainTest, AWriteThatLeavesTheChainWaitsForThoseThatAreStillInIt) {
  Hold(kB, kC);
  Hold(kA, kC);
  const AnswerPtr relayed = cluster_.Write(kA, kChunk, 0, Large('x'), 1);
  ASSERT_TRUE(AreHeld(kB, kC, 1));
  cluster_.replication(kA).parts().peer_health.NoteChainBroken(kC);
  const AnswerPtr direct = cluster_.Write(kA, kChunk, 0, Large('y'), 2);
  ASSERT_TRUE(Eventually([&] { return cluster_.store(kB).Bytes(kChunk) == Large('y'); }));
  EXPECT_EQ(cluster_.network().Held(kA, kC), 0) << "it has overtaken the earlier write";
  cluster_.network().ReleaseAll();
  ASSERT_EQ(direct->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Large('y'));
}

TEST_F(ChainTest, ANewEpochDoesNotWaitForASilentFirstMember) {
  Hold(kA, kB);
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Large('x'), 1);
  ASSERT_TRUE(AreHeld(kA, kB, 1));
  cluster_.SetGroup({{kA}, {kC}});
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), Large('x'));
}

TEST_F(ChainTest, ANewEpochDoesNotWaitForASilentLastMember) {
  Hold(kB, kC);
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Large('x'), 1);
  ASSERT_TRUE(AreHeld(kB, kC, 1));
  cluster_.SetGroup({{kA}, {kB}});
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kB).Bytes(kChunk), Large('x'));
}

TEST_F(ChainTest, RuleC7TheLastMemberIsReportedForItsOwnFailure) {
  cluster_.store(kC).FailWrites(Status(ErrorCode::kInternal, "broken"));
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Large('x'), 1);
  ASSERT_TRUE(Eventually([&] { return !cluster_.reports().empty(); }));
  EXPECT_EQ(cluster_.reports().front().accused(), kC.value);
  EXPECT_FALSE(write->done());
}

TEST_F(ChainTest, TheLastMemberGetsTheWriteWithoutTheFirst) {
  cluster_.Kill(kB);
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Large('x'), 1);
  EXPECT_TRUE(Eventually([&] { return cluster_.store(kC).Bytes(kChunk) == Large('x'); }));
  cluster_.SetGroup({{kA}, {kC}});
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

TEST_F(ChainTest, RuleC9ALateRelayDoesNotBringARemovedChunkBack) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster_.Remove(kC, kChunk)->code(), ErrorCode::kOk);
  EXPECT_EQ(Send(Relayed(kA), kB, kC), ErrorCode::kOk);
  EXPECT_FALSE(cluster_.store(kC).Has(kChunk));
}

TEST_F(ChainTest, OnlyAMemberRelaysAndOnlyWhatThePrimaryHasOrdered) {
  EXPECT_EQ(Send(Relayed(kB), kB, kC), ErrorCode::kNotPrimary);
  EXPECT_EQ(Send(Relayed(kA), ServerId(9), kC), ErrorCode::kNotPrimary);
  EXPECT_FALSE(cluster_.store(kC).Has(kChunk));
}

TEST_F(ChainTest, AChainToAStrangerOrInACircleIsRefused) {
  for (const std::vector<uint32_t>& servers : {std::vector{9U}, {2U}, {3U, 2U, 3U}}) {
    v1::ReplicateRequest request = Relayed(ServerId());
    for (const uint32_t server : servers) request.add_chain()->set_server(server);
    EXPECT_EQ(Send(request, kA, kB), ErrorCode::kInvalidArgument);
  }
}

class UnfinalizedChainTest : public ChainTest {
 protected:
  UnfinalizedChainTest() : ChainTest(kDataPathClusterVersion - 1) {}
};

TEST_F(UnfinalizedChainTest, NoWriteTakesAChain) {
  Hold(kB, kC);
  EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Large('x'), 1)->code(), ErrorCode::kOk);
}

}  // namespace
}  // namespace cairn
