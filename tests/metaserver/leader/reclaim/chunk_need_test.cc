#include "metaserver/leader/reclaim/chunk_need.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "metaserver/machine/rows/layer_rows.h"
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

// Otherwise a disk that is asked to repair such a part would report it as lost.
TEST(ChunkNeedTest, ACodedLayerListsNoChunkThatOnlyLowerLayersHave) {
  constexpr InodeId kLayer{9};
  const auto store = MakeMemoryStore();
  const std::string user = LayerUserKey(kLayer, {LayerUser::Kind::kFile, InodeId(7)});
  v1::LayerRecord layer;
  layer.set_state(v1::LayerRecord::FROZEN);
  layer.mutable_code()->set_data_parts(4);
  layer.mutable_code()->set_parity_parts(2);
  AddRun(*layer.mutable_required(), 0, 4);
  AddRun(*layer.mutable_runs(), 1, 2);
  layer.set_users(1);
  ASSERT_TRUE(
      store->Write({{user, ""}, {schema::LayerKey(kLayer), layer.SerializeAsString()}}, false)
          .ok());
  const FileChunks chunks =
      FindChunksOf(*store->View(), kLayer, nullptr, &layer).value().value_or(FileChunks());
  EXPECT_TRUE(RunsHold(chunks.shared_runs, 1));
  EXPECT_FALSE(RunsHold(chunks.shared_runs, 2));
}

}  // namespace
}  // namespace cairn
