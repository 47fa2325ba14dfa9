#include "chunkserver/replication/peers/block_hashes.h"

#include <utility>

#include "chunkserver/replication/core/wire.h"
#include "common/sha256.h"

namespace cairn {
namespace {

BlockHashes HashEachBlock(std::span<const std::byte> bytes) {
  BlockHashes hashes;
  for (; bytes.size() >= kBlockSize; bytes = bytes.subspan(kBlockSize)) {
    hashes.push_back(Sha256(bytes.first(kBlockSize)));
  }
  return hashes;
}

bool IsUnreadable(const Status& status) {
  return status.code() == ErrorCode::kCorruption || status.code() == ErrorCode::kChunkMissing;
}

}  // namespace

Result<BlockHashes> LoadHashes(OwnDisk& disk, ChunkId id, BlockRange range) {
  Result<ChunkRead> read = disk.store().FetchBlocks(id, range.first, range.count());
  if (read) return HashEachBlock(read->data.bytes());
  BlockHashes hashes(range.count());
  for (uint32_t i = 0; i < range.count(); ++i) {
    read = disk.store().FetchBlocks(id, range.first + i, 1);
    disk.StopIfFailed(read);
    if (!read && !IsUnreadable(read.error())) return Fail(read.error());
    if (read) hashes[i] = Sha256(read->data.bytes());
  }
  return hashes;
}

BlockHashes HashesOf(const BlockCheck& check, BlockRange range) {
  BlockHashes hashes = HashEachBlock(check.bytes);
  hashes.resize(range.count());
  for (const uint32_t block : check.bad_blocks) hashes[block - range.first].clear();
  return hashes;
}

v1::FetchBlocksRequest MakeHashRequest(const GroupRow& group, ChunkId id, BlockRange range) {
  v1::FetchBlocksRequest request;
  request.set_group(group.id.value);
  request.set_epoch(group.epoch.value);
  request.set_inode(id.inode.value);
  request.set_index(id.index);
  request.set_first_block(range.first);
  request.set_block_count(range.count());
  request.set_only_hashes(true);
  return request;
}

Result<v1::FetchBlocksResponse> AnswerHashRequest(OwnDisk& disk,
                                                  const v1::FetchBlocksRequest& request) {
  const ChunkId id{InodeId(request.inode()), request.index()};
  const BlockRange range{request.first_block(), request.first_block() + request.block_count()};
  BlockHashes hashes;
  if (request.uncached()) {
    disk.queue().YieldToClients();
    const Result<BlockCheck> check = disk.store().Check(id, range.first, range.count());
    disk.StopIfFailed(check);
    RETURN_IF_ERROR(check);
    hashes = HashesOf(*check, range);
  } else {
    ASSIGN_OR_RETURN(hashes, LoadHashes(disk, id, range));
  }
  v1::FetchBlocksResponse response;
  for (std::string& hash : hashes) response.add_hashes(std::move(hash));
  return response;
}

Result<BlockHashes> ParseHashReply(const Result<RawReply>& reply, BlockRange range) {
  if (!reply && IsUnreadable(reply.error())) return BlockHashes(range.count());
  RETURN_IF_ERROR(reply);
  ASSIGN_OR_RETURN(const auto response, reply->Parse<v1::FetchBlocksResponse>());
  BlockHashes hashes(response.hashes().begin(), response.hashes().end());
  if (hashes.empty() && CrcsMatch(0, reply->payload.bytes(), ToVector(response.crcs()))) {
    hashes = HashEachBlock(reply->payload.bytes());
  }
  if (hashes.size() == range.count()) return hashes;
  return Fail(ErrorCode::kUnavailable, "received {} hashes for {} blocks", hashes.size(),
              range.count());
}

}  // namespace cairn
