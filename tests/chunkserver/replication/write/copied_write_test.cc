#include "chunkserver/replication/write/copied_write.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

constexpr ChunkId kTarget{InodeId(6), 0};

class CopiedWriteTest : public testing::Test {
 protected:
  CopiedWriteTest() {
    cluster_.SetGroup({{kA}, {kB}, {kC}}, 2);
    cluster_.WaitReady(kA);
  }
  AnswerPtr Copy(uint32_t from_block, uint32_t to_block, uint32_t blocks, bool must_exist = true) {
    v1::WriteChunkRequest request;
    *request.mutable_chunk() = cluster_.Address(kTarget);
    request.set_offset(to_block * kBlockSize);
    request.set_length(blocks * kBlockSize);
    request.set_sequence(++sequence_);
    *request.mutable_copy()->mutable_chunk() = cluster_.Address(kChunk);
    request.mutable_copy()->set_offset(from_block * kBlockSize);
    request.mutable_copy()->set_must_exist(must_exist);
    return cluster_.Call(kA, v1::CHUNK_WRITE, request);
  }
  ReplicationCluster cluster_;
  uint64_t sequence_ = 100;
};

TEST_F(CopiedWriteTest, ItsBytesComeFromTheSourceToAllMembers) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x') + Block('y'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(Copy(1, 0, 1)->code(), ErrorCode::kOk);
  for (const ServerId server : {kA, kB, kC}) {
    EXPECT_EQ(cluster_.store(server).Bytes(kTarget), Block('y'));
  }
}

TEST_F(CopiedWriteTest, OfNothingIsAHole) {
  ASSERT_EQ(cluster_.Write(kA, kTarget, 0, Block('x') + Block('y'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(Copy(0, 0, 1, /*must_exist=*/false)->code(), ErrorCode::kOk);
  EXPECT_EQ(*cluster_.store(kB).PresentBlocks(kTarget), 1u);
}

TEST_F(CopiedWriteTest, IsLeftToTheClientWhenTheSourceCannotBeRead) {
  EXPECT_EQ(Copy(0, 0, 1, /*must_exist=*/true)->code(), ErrorCode::kNotSupported);
  EXPECT_FALSE(cluster_.store(kA).Has(kTarget));
}

}  // namespace
}  // namespace cairn
