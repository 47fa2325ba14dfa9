// Rule C6: the primary does not wait for the writes that it sends to a syncing member, so nothing
// may overtake them, neither on the way nor inside the member.
#include <gtest/gtest.h>

#include <atomic>

#include "absl/synchronization/notification.h"
#include "chunkserver/replication/core/wire.h"
#include "tests/chunkserver/replication/recovery_fixture.h"

namespace cairn {
namespace {

// C has kChunk already, and its backfill stands still at the copy of a later chunk.
class RuleC6BackfillOrderTest : public RecoveryTest {
 protected:
  static constexpr ChunkId kLaterChunk{InodeId(kChunk.inode.value + 1), 0};

  void SetUp() override {
    Write(kChunk, 0, BlocksOfLetters("oo"));
    cluster_.Kill(kC);
    cluster_.SetGroup({{kA}, {kB}, {kC, false}});
    cluster_.WaitReady(kA);
    Write(kLaterChunk, 0, Block('l'));
    cluster_.store(kC).OnInstall([this] {
      if (!has_stopped_.exchange(true)) (void)may_go_on_.WaitForNotificationWithTimeout(kPatience);
    });
    LetReturn(kC);
    ASSERT_TRUE(Eventually([this] { return has_stopped_.load(); }));
  }
  void TearDown() override {
    GoOn();
    cluster_.Kill(kC);  // Its hooks use this object.
  }

  void Write(ChunkId id, uint32_t offset, const std::string& bytes) {
    ASSERT_EQ(cluster_.Write(kA, id, offset, bytes, ++sequence_)->code(), ErrorCode::kOk);
  }
  void GoOn() {
    if (!may_go_on_.HasBeenNotified()) may_go_on_.Notify();
  }

  static constexpr absl::Duration kPatience = absl::Seconds(10);
  std::atomic<bool> has_stopped_ = false;
  absl::Notification may_go_on_;
  uint64_t sequence_ = 0;
};

TEST_F(RuleC6BackfillOrderTest, ASmallWriteDoesNotOvertakeALargeOne) {
  cluster_.network().HoldBulk(kA, kC);
  Write(kChunk, 0, BlocksOfLetters("aaaaaaaaaa"));
  Write(kChunk, 0, Block('b'));
  ASSERT_TRUE(Eventually([this] { return cluster_.network().HeldBulk(kA, kC) == 2; }));
  cluster_.network().ReleaseAll();
  GoOn();
  ExpectAllEndWith("baaaaaaaaa");
}

TEST_F(RuleC6BackfillOrderTest, ARemovalDoesNotOvertakeAWrite) {
  cluster_.network().HoldBulk(kA, kC);
  Write(kChunk, 0, Block('a'));
  for (const ServerId server : {kA, kB}) {
    ASSERT_EQ(cluster_.Remove(server, kChunk)->code(), ErrorCode::kOk);
  }
  GoOn();
  ASSERT_TRUE(Eventually([this] {
    return cluster_.network().HeldBulk(kA, kC) == 2 || !cluster_.store(kC).Has(kChunk);
  }));
  cluster_.network().ReleaseAll();
  ASSERT_TRUE(AllBecomeActive());
  EXPECT_FALSE(cluster_.store(kC).Has(kChunk));
}

TEST_F(RuleC6BackfillOrderTest, AWriteThatWaitsForARepairIsNotTakenForApplied) {
  cluster_.store(kC).Corrupt(kChunk, 0);
  cluster_.network().Hold(kC, kA, v1::CHUNK_LIST_BLOCKS);
  Write(kChunk, kBlockSize / 2, std::string(kBlockSize / 2, 'o') + Block('a'));
  ASSERT_TRUE(Eventually([this] { return cluster_.network().Held(kC, kA) > 0; }));
  const int writes = cluster_.store(kC).write_count();
  Write(kChunk, 2 * kBlockSize, Block('b'));
  cluster_.network().ReleaseAll();
  ASSERT_TRUE(Eventually([&] { return cluster_.store(kC).write_count() > writes; }));
  GoOn();
  ExpectAllEndWith("oab");
}

TEST(RuleC6BackfillOrder, AForwardedRemovalTakesTheWayOfTheWrites) {
  std::atomic<bool> is_required = false;
  ReplicationCluster cluster;
  cluster.OnSynced([&](ServerId) { is_required = true; });
  cluster.HoldSynced(true);
  cluster.SetGroup({{kA}, {kC, false}});
  ASSERT_TRUE(Eventually([&] { return is_required.load(); }));
  cluster.network().HoldBulk(kA, kC);
  const AnswerPtr removal = cluster.Remove(kA, kChunk);
  EXPECT_TRUE(Eventually([&] { return cluster.network().HeldBulk(kA, kC) == 1; }));
  cluster.network().ReleaseAll();
  EXPECT_EQ(removal->code(), ErrorCode::kOk);
}

// The test plays the primary, and C's disk takes long for a write.
TEST(RuleC6BackfillOrder, ASyncingMemberNeitherListsNorCopiesBeforeEarlierWritesHaveEnded) {
  absl::Notification is_written;
  ReplicationCluster cluster;
  cluster.store(kC).OnWrite([&](const ChunkWrite&) {
    (void)is_written.WaitForNotificationWithTimeout(absl::Seconds(10));
  });
  cluster.network().Cut(kA, kC);
  cluster.SetGroup({{kA}, {kC, false}});
  cluster.DoNotAwaitDisks();
  const auto ask = [&](v1::Method method, auto request, Duration patience) {
    request.set_group(kGroup.value);
    request.set_epoch(cluster.epoch());
    return cluster.Call(kC, method, request, {}, kA, patience)->code();
  };
  v1::InstallBlocksRequest set_aside;
  set_aside.mutable_summary()->set_inode(kChunk.inode.value);
  set_aside.set_remove(true);
  v1::ListBlocksRequest list;
  list.set_inode(kChunk.inode.value);
  v1::RemoveChunksRequest remove;
  *remove.add_chunks() = cluster.Address(kChunk);
  const auto ask_all = [&](Duration patience) {
    return std::vector{ask(v1::CHUNK_BEGIN_CATCH_UP, v1::BeginCatchUpRequest(), patience),
                       ask(v1::CHUNK_LIST_BLOCKS, list, patience),
                       ask(v1::CHUNK_INSTALL_BLOCKS, set_aside, patience),
                       cluster.Call(kC, v1::CHUNK_REMOVE, remove, {}, kA, patience)->code()};
  };
  ASSERT_EQ(ask_all(std::chrono::seconds(10)), std::vector(4, ErrorCode::kOk));

  v1::ReplicateRequest write;
  *write.mutable_write()->mutable_chunk() = cluster.Address(kChunk);
  write.mutable_write()->add_crcs(Crc32c(Block('a').data(), kBlockSize));
  write.set_version_epoch(cluster.epoch());
  write.set_version_counter(1);
  const AnswerPtr written =
      cluster.Call(kC, v1::CHUNK_REPLICATE, write, Payload::CopyOf(Block('a')), kA);
  for (const ErrorCode code : ask_all(std::chrono::milliseconds(50))) {
    EXPECT_NE(code, ErrorCode::kOk);
  }
  v1::ListBlocksRequest other = list;
  other.set_index(1);
  EXPECT_EQ(ask(v1::CHUNK_LIST_BLOCKS, other, std::chrono::seconds(5)), ErrorCode::kOk);
  is_written.Notify();
  EXPECT_EQ(written->code(), ErrorCode::kOk);
  EXPECT_EQ(ask_all(std::chrono::seconds(10)), std::vector(4, ErrorCode::kOk));
}

}  // namespace
}  // namespace cairn
