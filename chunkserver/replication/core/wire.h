// Converts between the messages of cairn.v1.Chunk and the store's values.
#pragma once

#include <string>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/store/chunk_store.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

inline ChunkId IdOf(const v1::ChunkAddress& address) {
  return {InodeId(address.inode()), address.index()};
}
FileState FileOf(const v1::ChunkAddress& address);
v1::ChunkAddress AddressOf(const FileState& file);  // what it says of the file

// What a write covers, whether its bytes came with it or not.
inline uint64_t LengthOf(const v1::WriteChunkRequest& request, const Payload& payload) {
  return request.fill() == v1::WriteChunkRequest::FILL_NONE ? payload.size() : request.length();
}
FillKind FillOf(const v1::WriteChunkRequest& request);
// The store's write; version and `ordered` are left open. Bytes and `crcs` stay the caller's.
ChunkWrite StoreWriteOf(const v1::WriteChunkRequest& request, const Payload& payload,
                        const std::vector<uint32_t>& crcs);

v1::ChunkSummary SummaryOf(const ChunkInfo& info);
ChunkInfo InfoOf(const v1::ChunkSummary& summary);

// A time in a message is microseconds. One that is read is cut down to a day.
uint64_t MicrosecondsOf(Duration time);
Duration TimeOfMicroseconds(uint64_t microseconds);

// A bit per block, little-endian.
std::string PackBits(const std::vector<bool>& bits);
std::vector<bool> UnpackBits(const std::string& bytes, size_t count);

// The bytes of `data` at chunk offset `offset` match `crcs`, one per piece cut at block boundaries.
bool CrcsMatch(uint32_t offset, std::span<const std::byte> data, std::span<const uint32_t> crcs);

// Returns whether the store has refused a sound write with `status`, because the write covers a
// part of a block whose other part is damaged.
bool MetDamagedBlock(const Status& status, const v1::WriteChunkRequest& request,
                     const Payload& payload);

template <typename Repeated>
std::vector<uint32_t> ToVector(const Repeated& values) {
  return std::vector<uint32_t>(values.begin(), values.end());
}

}  // namespace cairn
