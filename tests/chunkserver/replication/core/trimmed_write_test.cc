#include "chunkserver/replication/core/trimmed_write.h"

#include <gtest/gtest.h>

#include "chunkserver/replication/core/wire.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

TEST(TrimmedWriteTest, OnlyCutsThatTheWriterDidNotKnowEndItsChunk) {
  const FileState trim{kMinChunkSize, 3, {{2, kMinChunkSize + 10}, {3, kMinChunkSize + 500}}};
  ChunkWrite write;
  write.id.index = 1;
  write.file.generation = 1;
  EXPECT_EQ(EndAfterTrim(trim, write), 10u);
  write.file.generation = 2;
  EXPECT_EQ(EndAfterTrim(trim, write), 500u);
  write.id.index = 0;
  EXPECT_EQ(EndAfterTrim(trim, write), kMinChunkSize);
  write.id.index = 2;
  EXPECT_EQ(EndAfterTrim(trim, write), 0u);
}

TEST(TrimmedWriteTest, WhatIsLeftMatchesItsCrcsWhereverTheCutFalls) {
  const std::vector<std::byte> bytes(2 * size_t{kBlockSize}, std::byte{7});
  const std::span data(bytes);
  const std::vector<uint32_t> crcs = {Crc32c(data.first(kBlockSize - 100)),
                                      Crc32c(data.first(kBlockSize)), Crc32c(data.first(100))};
  ChunkWrite write;
  write.offset = 100;
  write.data = data;
  write.crcs = crcs;
  for (const uint32_t end : {101u, kBlockSize, kBlockSize + 1, 2 * kBlockSize, kMinChunkSize}) {
    std::vector<uint32_t> left_crcs;
    const ChunkWrite left = ClipWrite(write, end, left_crcs);
    EXPECT_EQ(left.data.size(), std::min<size_t>(end - 100, bytes.size()));
    EXPECT_TRUE(CrcsMatch(left.offset, left.data, left.crcs)) << end;
  }
}

TEST(TrimmedWriteTest, AFillKeepsTheBlockInWhichTheCutFalls) {
  ChunkWrite write;
  write.fill = FillKind::kZero;
  write.fill_bytes = 4 * kBlockSize;
  std::vector<uint32_t> crcs;
  EXPECT_EQ(ClipWrite(write, kBlockSize + 1, crcs).fill_bytes, 2 * kBlockSize);
}

}  // namespace
}  // namespace cairn
