#include "chunkserver/replication/core/chunk_manifest.h"

#include <gtest/gtest.h>

#include "common/crc32c.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

using namespace std::string_literals;

class ChunkManifestTest : public testing::Test {
 protected:
  using Kind = ChunkManifest::Block;
  static constexpr ChunkId kId{InodeId(9), 2};

  ChunkManifestTest() {
    manifest_.Set(0, Kind::kData, 0x04030201);
    manifest_.Set(2, Kind::kZeros, CrcOfZeroBlock());
    manifest_.Set(9, Kind::kData, 0x08070605);
  }
  static ErrorCode Parse(std::string_view bytes, ChunkId id = kId) {
    return ErrorOf(ChunkManifest::Parse(id, std::as_bytes(std::span(bytes)))).code();
  }

  ChunkManifest manifest_{kId, kMinChunkSize, 7};
  const std::string stored_ =
      "\x1b\0\0\0\x08\x09\x10\x02\x18\x80\x80\x40\x22\x02\x05\x02\x2a\x01\x04"
      "\x32\x08\x01\x02\x03\x04\x05\x06\x07\x08\x38\x07"s;
};

TEST_F(ChunkManifestTest, RuleE5ItsBytesAreFixed) {
  EXPECT_EQ(manifest_.Serialize().view(), stored_ + std::string(kBlockSize - stored_.size(), '\0'));
}

TEST_F(ChunkManifestTest, SurvivesARoundTripUpToTheLargestChunk) {
  ChunkManifest full(kId, kMaxChunkSize, 1);
  for (uint32_t block = 0; block < kMaxChunkSize / kBlockSize; ++block) {
    full.Set(block, Kind::kData, block);
  }
  for (const ChunkManifest& manifest : {manifest_, full, ChunkManifest(kId, kMinChunkSize, 0)}) {
    const ChunkManifest parsed = ValueOf(ChunkManifest::Parse(kId, manifest.Serialize().bytes()));
    EXPECT_EQ(parsed.chunk_size, manifest.chunk_size);
    EXPECT_EQ(parsed.generation, manifest.generation);
    EXPECT_EQ(parsed.blocks, manifest.blocks);
    EXPECT_EQ(parsed.crcs, manifest.crcs);
  }
}

TEST_F(ChunkManifestTest, RefusesCorruptInput) {
  EXPECT_EQ(Parse(stored_), ErrorCode::kOk);
  EXPECT_EQ(Parse(stored_, {InodeId(9), 3}), ErrorCode::kCorruption);
  EXPECT_EQ(Parse(std::string(kBlockSize, '\0')), ErrorCode::kCorruption);
  for (size_t size = 0; size < stored_.size(); ++size) {
    EXPECT_EQ(Parse(stored_.substr(0, size)), ErrorCode::kCorruption) << size;
  }
  // The length, the layer, the chunk size, and one CRC too few or too many.
  for (const auto& [at, byte] : std::vector<std::pair<size_t, char>>{
           {3, 0x7f}, {5, 0x0a}, {11, 0x41}, {11, 0x20}, {14, 0x07}, {14, 0x04}}) {
    EXPECT_EQ(Parse(std::string(stored_).replace(at, 1, 1, byte)), ErrorCode::kCorruption) << at;
  }
  manifest_.Set(kMinChunkSize / kBlockSize, Kind::kData, 1);
  EXPECT_EQ(Parse(manifest_.Serialize().view()), ErrorCode::kCorruption);
}

TEST_F(ChunkManifestTest, KnowsWhatEachPartHas) {
  constexpr CodeGeometry kCode{4, 2};
  const Payload bytes = Payload::CopyOf(std::string(kBlockSize, 'a'));
  manifest_.Set(kCellBlocks + 20, Kind::kData, Crc32c(bytes.bytes()));
  EXPECT_EQ(manifest_.InPart(kCode, 0, 2), Kind::kZeros);
  EXPECT_EQ(manifest_.InPart(kCode, 4, 2), Kind::kAbsent);
  EXPECT_EQ(manifest_.InPart(kCode, 5, 20), Kind::kData);
  const BlockRange rows = manifest_.DataRows(kCode, 4, {1, kCellBlocks});
  EXPECT_EQ(std::pair(rows.first, rows.end), std::pair(9u, 21u));
  EXPECT_EQ(manifest_.DataRows(kCode, 2, {0, kCellBlocks}).count(), 0u);
  EXPECT_TRUE(manifest_.Matches(kCode, 1, 20, bytes.bytes()));
  EXPECT_FALSE(manifest_.Matches(kCode, 1, 21, bytes.bytes()));
}

}  // namespace
}  // namespace cairn
