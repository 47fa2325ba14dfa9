#include "chunkserver/store/recent_changes.h"

#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

using testing::ElementsAre;
using testing::Key;

class RecentChangesTest : public StoreTest {
 protected:
  static ChunkId Nth(uint64_t number) { return {InodeId(100 + number), 0}; }
  void PutFourLongAgo() {
    for (uint64_t number = 0; number < 4; ++number) ASSERT_OK(Fill(0, 1, 'a', Nth(number)));
    ASSERT_OK(SealAll());
    clock_.Advance(2 * RecentChanges::kRememberedFor);
  }
  GroupChanges Changes(const std::vector<ChunkId>& also = {}) {
    return store_->ListChanges(kGroup, also).value();
  }
  uint64_t SumOverAll() {
    const Result<std::vector<ChunkInfo>> all = store_->List(kGroup, std::nullopt, 100);
    uint64_t sum = 0;
    for (const ChunkInfo& info : all.value()) sum += ContentHashOf(info);
    return sum;
  }
};

TEST_F(RecentChangesTest, OnlyTheNewestAreKept) {
  RecentChanges recent(clock_);
  recent.Note(PgId(1), Nth(0));
  recent.Note(PgId(1), Nth(1));
  for (size_t i = 1; i < RecentChanges::kMostChanges; ++i) recent.Note(PgId(2), kChunk);
  EXPECT_THAT(recent.OfGroup(PgId(1)), ElementsAre(Nth(1)));
}

TEST_F(RecentChangesTest, AStoreWithoutSumsListsNone) {
  StartOverAt(kJournalClusterVersion);
  EXPECT_EQ(CodeOf(store_->ListChanges(kGroup, {})), ErrorCode::kNotSupported);
}

TEST_F(RecentChangesTest, AStoreListsWhatWasWrittenOrRemovedAlsoAfterItsSeal) {
  PutFourLongAgo();
  EXPECT_THAT(Changes({Nth(3)}).chunks, ElementsAre(Key(Nth(3))));
  ASSERT_OK(Fill(0, 1, 'b', Nth(0)));
  ASSERT_OK(store_->Drop(Nth(1)));
  ASSERT_OK(SealAll());
  const GroupChanges changes = Changes();
  EXPECT_THAT(changes.chunks, ElementsAre(Key(Nth(0)), Key(Nth(1))));
  EXPECT_FALSE(changes.chunks.at(Nth(1)).has_value());
}

TEST_F(RecentChangesTest, RuleC6TheContentSumCoversAllChunksAndShowsACut) {
  PutFourLongAgo();
  ASSERT_OK(Fill(0, 9000, 'b', Nth(0)));
  const uint64_t before_cut = Changes().content_sum;
  EXPECT_EQ(before_cut, SumOverAll());
  CloseAndOpen();
  EXPECT_EQ(Changes().content_sum, before_cut);
  Cut(10);
  ASSERT_OK(store_->Remove(Nth(0), file_, /*whole=*/false));
  KillAndOpen();
  EXPECT_NE(Changes().content_sum, before_cut);
  EXPECT_EQ(Changes().content_sum, SumOverAll());
}

}  // namespace
}  // namespace cairn
