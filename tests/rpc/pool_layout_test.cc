#include "rpc/pool_layout.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

class PoolLayoutTest : public testing::Test {
 protected:
  PoolLayoutTest() {
    pool_.set_copies(1);
    pool_.set_generation(2);
    pool_.set_first_group(100);
    pool_.set_group_count(30);
    pool_.mutable_code()->set_data_parts(4);
    pool_.mutable_code()->set_parity_parts(2);
    v1::PoolGeneration& earlier = *pool_.add_earlier();
    earlier.set_generation(1);
    earlier.set_first_group(11);
    earlier.set_group_count(12);
  }
  std::vector<uint32_t> Locate(uint32_t generation, uint64_t seed, uint64_t index) const {
    std::vector<uint32_t> ids;
    const std::optional<ChunkGroups> groups = LocateGroups(pool_, generation, seed, index);
    for (uint32_t part = 0; groups && part < groups->count(); ++part) {
      ids.push_back(groups->Of(part).value);
    }
    return ids;
  }

  v1::Pool pool_;
};

TEST_F(PoolLayoutTest, RuleE5PartsLieInFixedGroups) {
  EXPECT_THAT(Locate(2, 77, 0), testing::ElementsAre(112, 113, 114, 115, 116, 117));
  EXPECT_THAT(Locate(2, 77, 1), testing::ElementsAre(119, 120, 121, 122, 123, 118));
  EXPECT_THAT(Locate(1, 12345, 1000), testing::ElementsAre(11, 12, 13, 14, 15, 16));
  EXPECT_THAT(Locate(3, 77, 0), testing::IsEmpty());
  pool_.clear_code();
  EXPECT_THAT(Locate(2, 77, 1), testing::ElementsAre(128));
}

TEST_F(PoolLayoutTest, OnePartLeadsToTheOthers) {
  for (uint32_t index = 0; index < 50; ++index) {
    const std::vector<uint32_t> ids = Locate(1 + (index % 2), 77, index);
    for (uint32_t part = 0; part < ids.size(); ++part) {
      const GroupSet set = FindSet(pool_, PgId(ids[part])).value_or(GroupSet());
      ASSERT_TRUE(set.code.IsValid());
      const auto groups = ChunkGroups::Around(set, PgId(ids[part]), (index * 6) + part);
      for (uint32_t other = 0; other < 6; ++other) ASSERT_EQ(groups.Of(other).value, ids[other]);
    }
  }
  for (const uint32_t id : {10u, 23u, 99u, 130u}) EXPECT_FALSE(FindSet(pool_, PgId(id)));
}

TEST_F(PoolLayoutTest, CountsParityOrCopies) {
  EXPECT_EQ(CodeName(pool_.code()), "4+2");
  EXPECT_EQ(DiskBytesIn(pool_, 1000), 1500u);
  pool_.clear_code();
  pool_.set_copies(3);
  EXPECT_EQ(DiskBytesIn(pool_, 1000), 3000u);
}

TEST_F(PoolLayoutTest, ALayerCountsBetweenItsCursors) {
  v1::BaseLayer layer;
  layer.set_first_chunk(2);
  EXPECT_FALSE(CountsForChunk(layer, 1));
  EXPECT_TRUE(CountsForChunk(layer, 3));
  layer.set_end_chunk(3);
  EXPECT_TRUE(CountsForChunk(layer, 2));
  EXPECT_FALSE(CountsForChunk(layer, 3));
}

}  // namespace
}  // namespace cairn
