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

TEST(StoredBytesTest, ALateAnswerDoesNotBringAnOlderCountBack) {
  NewestBlockCounts counts;
  EXPECT_EQ(counts.Note(0, {Epoch(2), 1}, 7), 7u);
  EXPECT_EQ(counts.Note(0, {Epoch(1), 9}, 3), 7u);
  EXPECT_EQ(counts.Note(1, {Epoch(1), 9}, 3), 3u);
  EXPECT_EQ(counts.Note(0, {Epoch(2), 2}, 0), 0u) << "a hole may make it smaller";
  EXPECT_EQ(counts.Note(0, {}, 5), 5u) << "a server of release 0.2 tells no version";
}

}  // namespace
}  // namespace cairn::client
