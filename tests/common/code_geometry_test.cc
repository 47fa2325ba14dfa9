#include "common/code_geometry.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(CodeGeometryTest, RuleE5BlocksAndPartsHaveFixedPlaces) {
  constexpr CodeGeometry kCode{4, 2};
  const auto place = [&](uint32_t block) {
    return std::pair(kCode.PartOfBlock(block), kCode.RowOfBlock(block));
  };
  EXPECT_EQ(place(63), std::pair(0u, 63u));
  EXPECT_EQ(place(64), std::pair(1u, 0u));
  EXPECT_EQ(place(256), std::pair(0u, 64u));
  EXPECT_EQ(place(4095), std::pair(3u, 1023u));
  EXPECT_EQ(kCode.CountRows(16u << 20), 1024u);
  EXPECT_EQ((CodeGeometry{6, 2}.CountRows(16u << 20)), 704u);
  EXPECT_EQ(kCode.StoredIndex(7, 5), 47u);
  EXPECT_EQ(kCode.ChunkOfStored(47), 7u);
  EXPECT_EQ(kCode.PartOfStored(47), 5u);
  EXPECT_EQ((CodeGeometry{12, 4}.StoredIndex(kMaxCodedChunks - 1, 15)), UINT32_MAX);
}

TEST(CodeGeometryTest, EveryBlockHasItsOwnPlaceBeforeTheManifest) {
  for (uint32_t data_parts = kMinDataParts; data_parts <= kMaxDataParts; ++data_parts) {
    const CodeGeometry code{data_parts, 1};
    for (uint32_t block = 0; block < kDefaultChunkSize / kBlockSize; ++block) {
      ASSERT_EQ(code.BlockAt(code.PartOfBlock(block), code.RowOfBlock(block)), block);
      ASSERT_LT(code.RowOfBlock(block), code.CountRows(kDefaultChunkSize));
    }
  }
}

TEST(CodeGeometryTest, OnlySomeCodesAreValid) {
  for (const CodeGeometry code : {CodeGeometry{2, 1}, {12, 4}}) EXPECT_TRUE(code.IsValid());
  for (const CodeGeometry code : {CodeGeometry{}, {4, 0}, {1, 2}, {13, 1}, {4, 5}}) {
    EXPECT_FALSE(code.IsValid());
  }
}

}  // namespace
}  // namespace cairn
