#include "chunkserver/replication/read/block_map_path.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "chunkserver/replication/core/wire.h"
#include "tests/chunkserver/replication/replication_cluster.h"
#include "tests/common/equal_crcs.h"

namespace cairn {
namespace {

class BlockMapPathTest : public testing::Test {
 protected:
  BlockMapPathTest() {
    cluster_.SetGroup({{kA}, {kB}, {kC}}, 2);
    cluster_.WaitReady(kA);
  }
  // "x..x" with a letter for each block that is present.
  std::string Map(const v1::ChunkAddress& address, ServerId at = kA) {
    v1::MapChunkRequest request;
    *request.mutable_chunk() = address;
    const auto reply = cluster_.Call(at, v1::CHUNK_MAP, request)->Get();
    if (!reply.has_value()) return std::string(ErrorCodeName(reply.error().code()));
    const auto map = reply->Parse<v1::MapChunkResponse>();
    if (map->absent()) return "absent";
    std::string text;
    for (const bool present : UnpackBits(map->present(), 8)) text += present ? 'x' : '.';
    return text;
  }
  ReplicationCluster cluster_;
};

TEST_F(BlockMapPathTest, ShowsWhichBlocksHoldBytes) {
  EXPECT_EQ(Map(cluster_.Address(kChunk)), "absent");
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 3 * kBlockSize + 5, "y", 2)->code(), ErrorCode::kOk);
  EXPECT_EQ(Map(cluster_.Address(kChunk)), "x..x....");
}

TEST_F(BlockMapPathTest, RuleC9ShowsCutsThatTheChunkMissed) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x') + Block('y') + Block('z'), 1)->code(),
            ErrorCode::kOk);
  v1::ChunkAddress address = cluster_.Address(kChunk);
  address.set_generation(address.generation() + 1);
  address.add_cuts()->set_generation(address.generation());
  address.mutable_cuts(0)->set_length(kBlockSize + 1);
  EXPECT_EQ(Map(address), "xx......");
}

TEST_F(BlockMapPathTest, OnlyThePrimaryAnswers) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(Map(cluster_.Address(kChunk), kA), "x.......");
  for (const ServerId other : {kB, kC}) {
    EXPECT_EQ(Map(cluster_.Address(kChunk), other), ErrorCodeName(ErrorCode::kStaleEpoch));
  }
}

TEST_F(BlockMapPathTest, RuleC15OnlyRealZerosAreAHole) {
  const std::string bytes = Block(0) + EqualCrcBlock('x', CrcPattern::kCrcOfZeros) + Block(0);
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, bytes, 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(Map(cluster_.Address(kChunk)), ".x......");
}

}  // namespace
}  // namespace cairn
