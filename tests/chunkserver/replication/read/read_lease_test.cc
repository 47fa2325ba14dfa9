// Reads whose server may no longer answer, or not yet, by the time it could.
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class ReadLeaseTest : public testing::Test {
 protected:
  ReadLeaseTest() {
    cluster_.SetGroup({{kA}, {kB}});
    cluster_.WaitReady(kA);
  }
  AnswerPtr ReadQuiet(ServerId at, uint64_t quiet_ms) {
    v1::ReadChunkRequest request;
    *request.mutable_chunk() = cluster_.Address(kChunk);
    request.set_length(kBlockSize);
    request.set_quiet_ms(quiet_ms);
    return cluster_.Call(at, v1::CHUNK_READ, request);
  }

  ReplicationCluster cluster_;
};

TEST_F(ReadLeaseTest, RuleC1AReadThatHadToWaitIsRefusedWhenTheLeaseHasRunOut) {
  cluster_.network().Hold(kA, kB, v1::CHUNK_REPLICATE);
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Block('n'), 1);
  const AnswerPtr read = cluster_.Read(kA, kChunk, 0, kBlockSize);
  EXPECT_FALSE(read->done());
  cluster_.clock().Advance(timing::kChunkLease);
  // Only the primary has lost touch with the metaservers.
  cluster_.table(kB).ExtendLease(cluster_.clock().Now() + timing::kChunkLease);
  cluster_.network().ReleaseAll();
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  EXPECT_EQ(read->code(), ErrorCode::kUnavailable);
}

TEST_F(ReadLeaseTest, RuleC3AnEpochThatIsNotActivatedAnswersNoRead) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('n'), 1)->code(), ErrorCode::kOk);
  // The table knows the new epoch; what hears of it from there has not come to that yet.
  cluster_.table(kA).OnChange([](const std::vector<PgId>&) {});
  cluster_.SetGroup({{kA}, {kB}});
  EXPECT_EQ(cluster_.Read(kA, kChunk, 0, kBlockSize)->code(), ErrorCode::kBusy);
}

TEST_F(ReadLeaseTest, RuleF4EachCopyAnswersIfItsLeaseHasEndedWithinTheQuietTime) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('n'), 1)->code(), ErrorCode::kOk);
  cluster_.clock().Advance(timing::kChunkLease + std::chrono::seconds(10));
  for (const ServerId copy : {kA, kB}) {
    EXPECT_EQ(ReadQuiet(copy, 10'000)->Get().value().payload.view(), Block('n'));
    EXPECT_EQ(ReadQuiet(copy, UINT64_MAX)->code(), ErrorCode::kOk);
    EXPECT_EQ(ReadQuiet(copy, 9'999)->code(), ErrorCode::kUnavailable);
    EXPECT_EQ(ReadQuiet(copy, 0)->code(), ErrorCode::kUnavailable);
  }
}

TEST_F(ReadLeaseTest, RuleF4ACopyThatIsDamagedOrRevokedAnswersNothingWithoutALease) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('n'), 1)->code(), ErrorCode::kOk);
  cluster_.clock().Advance(timing::kChunkLease);
  cluster_.store(kA).Corrupt(kChunk, 0);
  cluster_.table(kB).Revoke("its disk has failed");
  EXPECT_EQ(ReadQuiet(kA, 10'000)->code(), ErrorCode::kUnavailable);
  EXPECT_EQ(ReadQuiet(kB, 10'000)->code(), ErrorCode::kUnavailable);
}

TEST_F(ReadLeaseTest, RuleF4AMissingChunkIsNoHoleWithoutALease) {
  cluster_.clock().Advance(timing::kChunkLease);
  EXPECT_EQ(ReadQuiet(kA, 10'000)->code(), ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace cairn
