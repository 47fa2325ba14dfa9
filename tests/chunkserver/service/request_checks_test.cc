#include "chunkserver/service/request_checks.h"

#include <gtest/gtest.h>

#include "common/ids.h"
#include "rpc/chunk_token.h"

namespace cairn {
namespace {

v1::ChunkAddress GoodAddress() {
  v1::ChunkAddress address;
  address.set_inode(5);
  address.set_chunk_size(kMinChunkSize);
  return address;
}

v1::ReadChunkRequest GoodRead() {
  v1::ReadChunkRequest read;
  *read.mutable_chunk() = GoodAddress();
  read.set_length(kBlockSize);
  return read;
}

v1::WriteChunkRequest GoodWrite() {
  v1::WriteChunkRequest write;
  *write.mutable_chunk() = GoodAddress();
  write.add_crcs(1);
  return write;
}

TEST(RequestChecksTest, ChunkSizesArePowersOfTwoWithinTheLimits) {
  v1::ChunkAddress address = GoodAddress();
  EXPECT_TRUE(CheckRequest(address).ok());
  for (const uint32_t size : {0u, 4096u, kMinChunkSize + 1, kMaxChunkSize * 2, ~0u}) {
    address.set_chunk_size(size);
    EXPECT_EQ(CheckRequest(address).code(), ErrorCode::kInvalidArgument) << size;
  }
}

TEST(RequestChecksTest, ATokenIsAtMostAsLongAsTokensAre) {
  v1::ChunkAddress address = GoodAddress();
  address.set_token(std::string(kMaxTokenBytes, 't'));
  EXPECT_TRUE(CheckRequest(address).ok());
  address.set_token(std::string(kMaxTokenBytes + 1, 't'));
  EXPECT_EQ(CheckRequest(address).code(), ErrorCode::kTooLarge);
}

TEST(RequestChecksTest, OneToTenThousandStoredChunksAreListedAtOnce) {
  v1::ListStoredRequest list;
  for (const uint32_t limit : {0u, 10001u, ~0u}) {
    list.set_limit(limit);
    EXPECT_EQ(CheckRequest(list).code(), ErrorCode::kInvalidArgument) << limit;
  }
  for (const uint32_t limit : {1u, 10000u}) {
    list.set_limit(limit);
    EXPECT_TRUE(CheckRequest(list).ok()) << limit;
  }
}

TEST(RequestChecksTest, ChunksToSetAsideAreOfAnInodeAndNotTooMany) {
  v1::SetAsideRequest aside;
  aside.add_chunks()->set_inode(5);
  EXPECT_TRUE(CheckRequest(aside).ok());
  aside.add_chunks();
  EXPECT_EQ(CheckRequest(aside).code(), ErrorCode::kInvalidArgument);
  while (aside.chunks_size() <= 10000) aside.add_chunks()->set_inode(5);
  EXPECT_EQ(CheckRequest(aside).code(), ErrorCode::kTooLarge);
}

TEST(RequestChecksTest, AClientsSyncSaysOfEachChunkHowOldItsWritesAre) {
  v1::SyncChunksRequest sync;
  EXPECT_TRUE(CheckRequest(sync).ok());
  *sync.add_chunks() = GoodAddress();
  EXPECT_EQ(CheckRequest(sync).code(), ErrorCode::kInvalidArgument);
  EXPECT_TRUE(CheckReplicaRequest(sync).ok());
  sync.add_oldest_write_epochs(1);
  EXPECT_TRUE(CheckRequest(sync).ok());
  sync.add_oldest_write_epochs(1);
  EXPECT_EQ(CheckRequest(sync).code(), ErrorCode::kInvalidArgument);
}

TEST(RequestChecksTest, AtMost64Cuts) {
  v1::ChunkAddress address = GoodAddress();
  for (int i = 0; i < 64; ++i) address.add_cuts();
  EXPECT_TRUE(CheckRequest(address).ok());
  address.add_cuts();
  EXPECT_EQ(CheckRequest(address).code(), ErrorCode::kTooLarge);
}

TEST(RequestChecksTest, ReadsAreOfWholeBlocksInsideTheChunk) {
  v1::ReadChunkRequest read = GoodRead();
  EXPECT_TRUE(CheckRequest(read).ok());
  read.set_offset(1);
  EXPECT_FALSE(CheckRequest(read).ok());
  read = GoodRead();
  read.set_length(0);
  EXPECT_FALSE(CheckRequest(read).ok());
  read.set_length(2 * kMaxTransferBytes);
  EXPECT_EQ(CheckRequest(read).code(), ErrorCode::kTooLarge);
  read = GoodRead();
  read.set_offset(kMinChunkSize);
  EXPECT_FALSE(CheckRequest(read).ok());
  read.set_offset(0xfffff000);
  EXPECT_FALSE(CheckRequest(read).ok());
}

TEST(RequestChecksTest, WritesHaveOneCrcPerPiece) {
  const Payload bytes = Payload::CopyOf(std::string(kBlockSize, 'x'));
  v1::WriteChunkRequest write = GoodWrite();
  EXPECT_TRUE(CheckRequest(write, bytes).ok());
  write.set_offset(1);
  EXPECT_FALSE(CheckRequest(write, bytes).ok());
  write.add_crcs(2);
  EXPECT_TRUE(CheckRequest(write, bytes).ok());
  EXPECT_FALSE(CheckRequest(write, Payload()).ok());
  write.set_offset(kMinChunkSize - 1);
  EXPECT_FALSE(CheckRequest(write, bytes).ok());
}

TEST(RequestChecksTest, FillsAreOfWholeBlocksAndBringNoBytes) {
  v1::WriteChunkRequest fill;
  *fill.mutable_chunk() = GoodAddress();
  fill.set_fill(v1::WriteChunkRequest::FILL_ZERO);
  fill.set_length(kMinChunkSize);
  EXPECT_TRUE(CheckRequest(fill, {}).ok());
  EXPECT_EQ(CheckRequest(fill, Payload::CopyOf("x")).code(), ErrorCode::kInvalidArgument);
  fill.set_offset(kBlockSize);  // it ends outside of the chunk
  EXPECT_EQ(CheckRequest(fill, {}).code(), ErrorCode::kInvalidArgument);
  for (const uint32_t length : {0u, 100u}) {
    fill.set_length(length);
    EXPECT_EQ(CheckRequest(fill, {}).code(), ErrorCode::kInvalidArgument) << length;
  }
}

TEST(RequestChecksTest, ACopyNamesWholeBlocksOfAChunkAndMovesNoMoreThanARead) {
  v1::WriteChunkRequest write;
  *write.mutable_chunk() = GoodAddress();
  *write.mutable_copy()->mutable_chunk() = GoodAddress();
  write.set_length(kBlockSize);
  EXPECT_TRUE(CheckRequest(write, {}).ok());
  write.mutable_copy()->set_offset(5);
  EXPECT_EQ(CheckRequest(write, {}).code(), ErrorCode::kInvalidArgument);
  write.mutable_copy()->set_offset(0);
  write.mutable_copy()->mutable_chunk()->set_inode(0);
  EXPECT_EQ(CheckRequest(write, {}).code(), ErrorCode::kInvalidArgument);
}

TEST(RequestChecksTest, AReplicatedWriteHasAVersion) {
  const Payload bytes = Payload::CopyOf(std::string(kBlockSize, 'x'));
  v1::ReplicateRequest replicate;
  *replicate.mutable_write() = GoodWrite();
  EXPECT_FALSE(CheckRequest(replicate, bytes).ok());
  replicate.set_version_counter(1);
  EXPECT_TRUE(CheckRequest(replicate, bytes).ok());
}

TEST(RequestChecksTest, InstalledBlocksLieInsideTheChunk) {
  const Payload bytes = Payload::CopyOf(std::string(kBlockSize, 'x'));
  v1::InstallBlocksRequest install;
  install.mutable_summary()->set_inode(5);
  install.set_chunk_size(kMinChunkSize);
  install.add_crcs(1);
  EXPECT_TRUE(CheckRequest(install, bytes).ok());
  install.set_first_block(kMinChunkSize / kBlockSize);
  EXPECT_FALSE(CheckRequest(install, bytes).ok());
  install.set_first_block(~0u);
  EXPECT_FALSE(CheckRequest(install, bytes).ok());
}

TEST(RequestChecksTest, BlocksFromASourceComeWithCrcsAndWithoutBytes) {
  v1::InstallBlocksRequest install;
  install.mutable_summary()->set_inode(5);
  install.set_chunk_size(kMinChunkSize);
  install.set_source(2);
  EXPECT_FALSE(CheckRequest(install, {}).ok());
  install.add_crcs(1);
  EXPECT_TRUE(CheckRequest(install, {}).ok());
  EXPECT_FALSE(CheckRequest(install, Payload::CopyOf(std::string(kBlockSize, 'x'))).ok());
  install.set_first_block(kMinChunkSize / kBlockSize);
  EXPECT_FALSE(CheckRequest(install, {}).ok());
}

TEST(RequestChecksTest, TheChunksOfABatchAreSortedAndShareOutItsBytes) {
  const Payload bytes = Payload::CopyOf(std::string(size_t{2} * kBlockSize, 'x'));
  v1::InstallChunksRequest batch;
  for (const uint64_t inode : {5, 6}) {
    EXPECT_FALSE(CheckRequest(batch, bytes).ok());
    v1::WholeChunk& chunk = *batch.add_chunks();
    chunk.mutable_summary()->set_inode(inode);
    chunk.mutable_summary()->set_chunk_size(kMinChunkSize);
    chunk.add_crcs(1);
  }
  EXPECT_TRUE(CheckRequest(batch, bytes).ok());
  batch.mutable_chunks(1)->set_first_block(kMinChunkSize / kBlockSize);
  EXPECT_FALSE(CheckRequest(batch, bytes).ok());
  *batch.mutable_chunks(1) = batch.chunks(0);
  EXPECT_FALSE(CheckRequest(batch, bytes).ok());
}

TEST(LayerRequestChecksTest, TheRunsOfAWriteAscendAndFitItsBytes) {
  v1::WriteLayerRequest request;
  request.mutable_chunk()->set_inode(5);
  request.mutable_chunk()->set_chunk_size(kMinChunkSize);
  request.add_crcs(0);
  for (const uint32_t first : {2u, 3u}) {
    v1::WriteLayerRequest::Run& run = *request.add_runs();
    run.set_first_block(first);
    run.set_block_count(1);
    run.set_is_hole(first == 3);
  }
  const Payload block = Payload::CopyOf(std::string(kBlockSize, 'a'));
  EXPECT_TRUE(CheckRequest(request, block).ok());
  EXPECT_FALSE(CheckRequest(request, Payload()).ok());
  for (const uint32_t first : {2u, kMinChunkSize / kBlockSize, UINT32_MAX}) {
    request.mutable_runs(1)->set_first_block(first);
    EXPECT_FALSE(CheckRequest(request, block).ok()) << first;
  }
}

TEST(LayerRequestChecksTest, AReadFitsOneTransferAndTheLargestChunk) {
  v1::ReadLayerRequest request;
  request.mutable_chunk()->set_inode(5);
  for (const uint32_t count : {0u, UINT32_MAX, 1u}) {
    request.set_block_count(count);
    EXPECT_EQ(CheckRequest(request).ok(), count == 1) << count;
  }
  request.set_first_block(UINT32_MAX);
  EXPECT_FALSE(CheckRequest(request).ok());
}

}  // namespace
}  // namespace cairn
