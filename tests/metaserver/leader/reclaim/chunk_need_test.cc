#include "metaserver/leader/reclaim/chunk_need.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "metaserver/store/kv_store.h"
#include "namespace/rows/schema.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn {
namespace {

ChunkNeed NeedOf(uint32_t mode, uint32_t links, bool is_held) {
  constexpr InodeId kFile{7};
  v1::OrphanRecord orphan;
  if (is_held) orphan.add_holders(3);
  const auto store = MakeMemoryStore();
  EXPECT_TRUE(store->Write({{schema::OrphanKey(kFile), orphan.SerializeAsString()}}, false).ok());
  v1::InodeRecord record;
  record.mutable_attributes()->set_mode(mode);
  record.mutable_attributes()->set_links(links);
  return FindChunkNeed(*store->View(), kFile, &record).value();
}

TEST(ChunkNeedTest, RuleC11ANameOrAHolderKeepsTheChunks) {
  EXPECT_EQ(NeedOf(S_IFREG, /*links=*/1, /*is_held=*/false), ChunkNeed::kFile);
  EXPECT_EQ(NeedOf(S_IFREG, /*links=*/0, /*is_held=*/true), ChunkNeed::kOpenFile);
  EXPECT_EQ(NeedOf(S_IFREG, /*links=*/0, /*is_held=*/false), ChunkNeed::kReaper);
}

TEST(ChunkNeedTest, OnlyRegularFilesHaveChunks) {
  EXPECT_EQ(NeedOf(S_IFDIR, /*links=*/2, /*is_held=*/false), ChunkNeed::kNobody);
  EXPECT_EQ(FindChunkNeed(*MakeMemoryStore()->View(), InodeId(7), nullptr), ChunkNeed::kNobody);
}

}  // namespace
}  // namespace cairn
