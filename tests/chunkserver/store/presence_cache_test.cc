#include "chunkserver/store/presence_cache.h"

#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

using PresenceTest = StoreTest;

TEST_F(PresenceTest, ItIsKeptUntilTheChunkChanges) {
  EXPECT_EQ(store_->GetPresence(kChunk), nullptr);
  EXPECT_FALSE(store_->LoadPresence(kChunk).value()->exists);
  EXPECT_NE(store_->GetPresence(kChunk), nullptr);
  ASSERT_OK(Fill(uint64_t{65} * kBlockSize, size_t{2} * kBlockSize, 'a'));
  EXPECT_EQ(store_->GetPresence(kChunk), nullptr);
  EXPECT_THAT(store_->LoadPresence(kChunk).value()->rows, testing::ElementsAre(0, 6));
  CloseAndOpen();
  EXPECT_THAT(store_->LoadPresence(kChunk).value()->rows, testing::ElementsAre(0, 6));
  ASSERT_OK(store_->Drop(kChunk));
  EXPECT_FALSE(store_->LoadPresence(kChunk).value()->exists);
}

TEST(PresenceCache, ItKeepsWhatIsAskedForAndDropsTheRest) {
  PresenceCache cache(128);
  const auto presence = std::make_shared<ChunkPresence>();
  for (uint32_t index = 0; index < 2000; ++index) {
    cache.Add({InodeId(1), index}, presence);
    ASSERT_EQ(cache.Find({InodeId(1), 0}), presence);
  }
  EXPECT_LE(presence.use_count(), 129);
}

}  // namespace
}  // namespace cairn
