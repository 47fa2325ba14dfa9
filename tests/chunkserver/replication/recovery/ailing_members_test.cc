// Whom a primary lets catch up while the leader calls a member ailing.
#include <gtest/gtest.h>

#include <functional>
#include <utility>

#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class AilingMembersTest : public testing::Test {
 protected:
  explicit AilingMembersTest(uint32_t version = kMaxClusterVersion) : cluster_(version) {}

  bool BecomesActive(ServerId server) {
    return Eventually([&] { return cluster_.IsActive(server); });
  }
  void BeginBackfillOfB(std::function<void()> on_install) {
    cluster_.SetGroup({{kA}});
    cluster_.WaitReady(kA);
    ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
    cluster_.store(kB).OnInstall(std::move(on_install));
    cluster_.SetGroup({{kA}, {kB, false}});
  }
  // B has been given all of a chunk, and does not answer the call to make it durable.
  void HangBAtTheEndOfItsBackfill() {
    BeginBackfillOfB([this] { cluster_.network().HoldBulk(kA, kB); });
    ASSERT_TRUE(Eventually([&] { return cluster_.network().HeldBulk(kA, kB) > 0; }));
    ASSERT_GE(cluster_.network().Calls(kA, kB, v1::CHUNK_BEGIN_CATCH_UP), 2);
  }

  ReplicationCluster cluster_;
};

TEST_F(AilingMembersTest, OneIsPassedByUntilItIsTrustedAgain) {
  cluster_.table(kA).SetAiling({kB});
  cluster_.SetGroup({{kA}, {kB, false}, {kC, false}}, /*min_active=*/1);
  ASSERT_TRUE(BecomesActive(kC));
  EXPECT_FALSE(cluster_.IsActive(kB));
  cluster_.table(kA).SetAiling({});
  EXPECT_TRUE(BecomesActive(kB));
}

TEST_F(AilingMembersTest, OneCatchesUpIfTheGroupCannotWriteWithoutIt) {
  cluster_.table(kA).SetAiling({kB});
  cluster_.SetGroup({{kA}, {kB, false}}, /*min_active=*/2);
  EXPECT_TRUE(BecomesActive(kB));
}

TEST_F(AilingMembersTest, WritesStopWaitingForOneThatHangsAtTheEndOfItsBackfill) {
  ASSERT_NO_FATAL_FAILURE(HangBAtTheEndOfItsBackfill());
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Block('b'), 2);
  cluster_.table(kA).SetAiling({kB});
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  cluster_.network().ReleaseAll();
}

TEST_F(AilingMembersTest, WritesWaitForOneAtTheEndOfItsBackfillOnlyWhileItsProcessAnswers) {
  ASSERT_NO_FATAL_FAILURE(HangBAtTheEndOfItsBackfill());
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Block('b'), 2);
  const auto questions = [&] { return cluster_.network().Calls(kA, kB, v1::CHUNK_SYNC_REPLICA); };
  const int before = questions();
  ASSERT_TRUE(Eventually([&] { return questions() >= before + 2; }));
  EXPECT_FALSE(write->done());
  cluster_.network().Hold(kA, kB, v1::CHUNK_SYNC_REPLICA);
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  cluster_.network().ReleaseAll();
}

TEST_F(AilingMembersTest, ANewEpochDoesNotWaitForOneThatHangsAtTheEndOfItsBackfill) {
  ASSERT_NO_FATAL_FAILURE(HangBAtTheEndOfItsBackfill());
  cluster_.SetGroup({{kA}, {kC, false}});
  EXPECT_TRUE(BecomesActive(kC));
  cluster_.network().ReleaseAll();
}

class AilingMembersBeforeFinalizeTest : public AilingMembersTest {
 protected:
  AilingMembersBeforeFinalizeTest() : AilingMembersTest(kSharedBackfillClusterVersion - 1) {}
};

// A member of release 0.2 would flush for each question, while its disk is busy already.
TEST_F(AilingMembersBeforeFinalizeTest, OneIsNotAskedWhetherItsProcessAnswers) {
  BeginBackfillOfB([this] { cluster_.network().Hold(kA, kB, v1::CHUNK_BEGIN_CATCH_UP); });
  ASSERT_TRUE(Eventually([&] { return cluster_.network().Held(kA, kB) > 0; }));
  const auto questions = [&] { return cluster_.network().Calls(kA, kB, v1::CHUNK_SYNC_REPLICA); };
  const int before = questions();
  EXPECT_FALSE(Eventually([&] { return questions() > before; }));
  cluster_.network().ReleaseAll();
  EXPECT_TRUE(BecomesActive(kB));
}

}  // namespace
}  // namespace cairn
