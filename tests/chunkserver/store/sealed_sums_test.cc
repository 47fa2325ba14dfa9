#include "chunkserver/store/sealed_sums.h"

#include <thread>
#include <tuple>

#include "common/hash.h"
#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

class SealedSumsTest : public StoreTest {
 protected:
  static ChunkId Nth(uint64_t number) { return {InodeId(100 + number), 0}; }
  void EnableSums() {
    ASSERT_OK(store_->EnableJournal());
    ASSERT_OK(store_->EnableSums());
  }
  void PutSealed(uint64_t count) {
    for (uint64_t number = 0; number < count; ++number) ASSERT_OK(Fill(0, 5000, 'a', Nth(number)));
    ASSERT_OK(SealAll());
  }
  std::tuple<uint64_t, uint64_t, uint64_t> Usage() {
    const GroupUsage usage = store_->Usage(kGroup);
    return {usage.chunks, usage.blocks, usage.sum};
  }
  void ExpectUsageSurvivesStarts() {
    const auto usage = Usage();
    KillAndOpen();
    EXPECT_EQ(Usage(), usage);
    CloseAndOpen();
    EXPECT_EQ(Usage(), usage);
  }
};

// The hashes are on disk, and members of other releases compare the first.
TEST(SumsOfChunkTest, TheHashesAreThoseOfTheFormat) {
  ChunkRow row;
  row.version = {Epoch(3), 4};
  row.stamp = 5;
  row.digest = 6;
  row.last_session = SessionId(7);
  row.last_sequence = 8;
  const SumRow sums = SumsOfChunk({InodeId(1), 2}, row);
  EXPECT_EQ(sums.version_sum, MixBits(MixBits(MixBits(MixBits(1) + 2) + 3) + 4));
  EXPECT_EQ(sums.content_sum, MixBits(MixBits(MixBits(MixBits(sums.version_sum + 5) + 6) + 7) + 8));
}

TEST_F(SealedSumsTest, TheyFollowSealsChangesAndRemovals) {
  PutSealed(4);
  ASSERT_OK(Fill(8192, 1, 'b', Nth(0)));
  ASSERT_OK(store_->Drop(Nth(1)));
  ASSERT_OK(store_->DropAside(Nth(2)));
  ASSERT_OK(Fill(0, 1, 'c', Nth(9)));
  EXPECT_EQ(store_->Usage(kGroup).blocks, 6u);
  ExpectUsageSurvivesStarts();
}

TEST_F(SealedSumsTest, AnOlderStoreGetsThemFromOneScan) {
  StartOverAt(kFirstClusterVersion);
  PutSealed(3);
  CloseAndOpen();
  ASSERT_OK(store_->Drop(Nth(1)));
  EnableSums();
  EXPECT_EQ(store_->Usage(kGroup).chunks, 2u);
  ExpectUsageSurvivesStarts();
}

TEST_F(SealedSumsTest, AStartReadsNoRowOfASealedChunk) {
  PutSealed(3);
  ASSERT_OK(store_->Close());
  store_.reset();
  {
    const auto database = OpenIndexDatabase(directory_ + "/index", {});
    ASSERT_OK(database);
    leveldb::WriteBatch batch;
    batch.Put(ChunkKey(Nth(1)), "not a row");
    ASSERT_OK((*database)->Write(&batch, /*sync=*/true));
  }
  for (const bool clean_stop : {true, false}) {
    store_.reset();
    ASSERT_NO_FATAL_FAILURE(Open(clean_stop));
    EXPECT_EQ(store_->Usage(kGroup).chunks, 3u);
  }
}

TEST_F(SealedSumsTest, ChangesAtTheSameTimeAddUpWhileTheSumsAreEnabled) {
  constexpr uint64_t kThreads = 4;
  constexpr uint64_t kEach = 25;
  StartOverAt(kJournalClusterVersion);
  PutSealed(kThreads * kEach);
  std::vector<std::thread> threads;
  for (uint64_t thread = 0; thread < kThreads; ++thread) {
    threads.emplace_back([this, thread] {
      for (uint64_t i = 0; i < kEach; ++i) {
        EXPECT_OK(store_->Drop(Nth((thread * kEach) + i)));
        if (thread > 0) continue;
        EXPECT_OK(store_->EnableSums());
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EnableSums();
  ExpectUsageSurvivesStarts();
  EXPECT_THAT(store_->StoredGroups(), testing::IsEmpty());
}

}  // namespace
}  // namespace cairn
