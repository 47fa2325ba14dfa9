// Strong hashes of stored blocks, on this disk or on another member (rule C15).
#pragma once

#include <string>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/core/block_range.h"
#include "chunkserver/replication/core/group_row.h"
#include "chunkserver/replication/disk/own_disk.h"
#include "rpc/channel.h"

namespace cairn {

inline constexpr uint32_t kBlocksPerHashRequest = kMaxTransferBytes / kBlockSize;

// The SHA-256 of each block of a range. An absent block counts as zeros. The hash is empty if the
// block is damaged or the chunk is missing.
using BlockHashes = std::vector<std::string>;

// REQUIRES of all: the range has at most kBlocksPerHashRequest blocks.
Result<BlockHashes> LoadHashes(OwnDisk& disk, ChunkId id, BlockRange range);
BlockHashes HashesOf(const BlockCheck& check, BlockRange range);

v1::FetchBlocksRequest MakeHashRequest(const GroupRow& group, ChunkId id, BlockRange range);
Result<v1::FetchBlocksResponse> AnswerHashRequest(OwnDisk& disk,
                                                  const v1::FetchBlocksRequest& request);
// A member of release 0.3 or older replies with the bytes, which are then hashed here.
Result<BlockHashes> ParseHashReply(const Result<RawReply>& reply, BlockRange range);

}  // namespace cairn
