#include "chunkserver/replication/recovery/changed_chunks.h"

#include <gtest/gtest.h>

#include <atomic>

#include "absl/synchronization/notification.h"
#include "common/await.h"
#include "tests/chunkserver/replication/recovery_fixture.h"

namespace cairn {
namespace {

// All have the same sealed chunks, and then C is away.
class ChangedChunksTest : public RecoveryTest {
 protected:
  static constexpr uint64_t kChunks = 20;
  static ChunkId Nth(uint64_t number) { return {InodeId(100 + number), 0}; }

  ChangedChunksTest() {
    for (const ServerId server : {kA, kB, kC}) {
      for (uint64_t number = 0; number < kChunks; ++number) Put(server, "o", 1, 0, Nth(number));
      cluster_.store(server).KeepSums();
    }
    cluster_.Kill(kC);
    cluster_.SetGroup({{kA}, {kB}, {kC, false}});
    cluster_.WaitReady(kA);
    lists_before_ = CountLists();
  }
  int CountLists() { return cluster_.store(kA).list_count() + cluster_.store(kC).list_count(); }
  bool ListedAll() { return CountLists() > lists_before_; }
  void ExpectEqualAfterReturn() {
    LetReturn(kC);
    ExpectEqual();
  }
  void ExpectEqual() {
    ASSERT_TRUE(AllBecomeActive());
    for (uint64_t number = 0; number <= kChunks; ++number) {
      EXPECT_TRUE(cluster_.store(kA).Bytes(Nth(number)) == cluster_.store(kC).Bytes(Nth(number)))
          << number;
    }
  }

  int lists_before_ = 0;
};

TEST_F(ChangedChunksTest, AReturnListsOnlyWhatHasChanged) {
  for (const ServerId server : {kA, kB}) Put(server, "s", 2, 0, Nth(0));
  ASSERT_EQ(cluster_.Remove(kA, Nth(1))->code(), ErrorCode::kOk);
  cluster_.store(kA).KeepSums({Nth(0), Nth(1)});
  ASSERT_EQ(cluster_.Write(kA, Nth(2), 0, Block('w'), 1)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster_.Write(kA, Nth(kChunks), 0, Block('n'), 2)->code(), ErrorCode::kOk);
  ExpectEqualAfterReturn();
  EXPECT_FALSE(ListedAll());
}

TEST_F(ChangedChunksTest, RuleC6AnUnsealedChunkOfTheMemberIsComparedThoughItsRowIsEqual) {
  BlockInstall unseal;
  unseal.info = **cluster_.store(kC).Info(Nth(3));
  unseal.info.sealed = false;
  unseal.group = kGroup;
  unseal.chunk_size = kTestChunkSize;
  ASSERT_TRUE(cluster_.store(kC).InstallBlocks(unseal).ok());
  cluster_.store(kC).MakeSuspect(Nth(3), 0, 'z');
  ExpectEqualAfterReturn();
  EXPECT_FALSE(ListedAll());
}

TEST_F(ChangedChunksTest, RuleC6AChangeThatWasForgottenIsFoundByListingAll) {
  for (const ServerId server : {kA, kB}) Put(server, "s", 2, 0, Nth(0));
  ExpectEqualAfterReturn();
  EXPECT_TRUE(ListedAll());
}

TEST_F(ChangedChunksTest, RuleC6ADiskFromBeforeACutIsFoundThoughItsVersionsAreEqual) {
  for (const ServerId server : {kA, kB}) Put(server, "o", 1, 1, Nth(4));
  Put(kC, "ox", 1, 0, Nth(4));
  ExpectEqualAfterReturn();
  EXPECT_TRUE(ListedAll());
}

TEST_F(ChangedChunksTest, RuleC6AWriteThatIsOlderThanTheBackfillAndStoredLateIsNotMissed) {
  std::atomic<bool> is_ordered = false;
  absl::Notification may_store;
  cluster_.store(kA).OnWrite([&](const ChunkWrite&) {
    is_ordered = true;
    AwaitUntil(may_store, Deadline::After(std::chrono::seconds(10)));
  });
  cluster_.DoNotAwaitDisks();
  const AnswerPtr write = cluster_.Write(kA, Nth(5), 0, Block('l'), 1);
  EXPECT_TRUE(Eventually([&] { return is_ordered.load(); }));
  cluster_.HoldSynced(true);
  LetReturn(kC);
  // The sums are equal by now, but the backfill must not go by them.
  EXPECT_TRUE(Eventually([this] { return ListedAll(); }));
  may_store.Notify();
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  cluster_.HoldSynced(false);
  ExpectEqual();
  cluster_.Kill(kA);  // Its hook uses what is here.
}

}  // namespace
}  // namespace cairn
