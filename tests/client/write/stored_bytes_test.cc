#include "client/write/stored_bytes.h"

#include <gtest/gtest.h>

#include "common/ids.h"

namespace cairn::client {
namespace {

constexpr uint32_t kChunk = 1 << 20;

TEST(StoredBytesTest, AFullFileTakesItsBlocks) {
  RunSet runs;
  runs.AddRange(0, 2);
  EXPECT_EQ(StoredBytes(runs, {}, kChunk, kChunk + 1), kChunk + kBlockSize);
  EXPECT_EQ(StoredBytes({}, {}, kChunk, 5 * kChunk), 0u);
}

TEST(StoredBytesTest, ListedChunksTakeWhatTheyHoldAlsoBehindTheEnd) {
  RunSet runs;
  runs.AddRange(0, 4);
  EXPECT_EQ(StoredBytes(runs, {{0, 3}, {3, 10}}, kChunk, 2 * kChunk), kChunk + 13 * kBlockSize);
}

}  // namespace
}  // namespace cairn::client
