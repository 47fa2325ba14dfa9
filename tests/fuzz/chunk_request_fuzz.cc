// Requests to a chunkserver whose numbers become offsets and sizes: the first byte says which one,
// two more how much payload came with it.
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/service/request_checks.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

constexpr uint32_t kMaxBlocks = kMaxChunkSize / kBlockSize;

template <typename Request>
std::optional<Request> Parse(std::string_view bytes) {
  Request request;
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return std::nullopt;
  return request;
}

void CheckInside(const v1::ChunkAddress& chunk, uint64_t offset, uint64_t length) {
  CAIRN_CHECK(chunk.chunk_size() <= kMaxChunkSize && length > 0);
  CAIRN_CHECK(offset <= chunk.chunk_size() && length <= chunk.chunk_size() - offset);
}

void TryRead(std::string_view bytes) {
  const auto request = Parse<v1::ReadChunkRequest>(bytes);
  if (!request || !CheckRequest(*request).ok()) return;
  CheckInside(request->chunk(), request->offset(), request->length());
  CAIRN_CHECK(request->length() <= kMaxTransferBytes);
}

void TryWrite(std::string_view bytes, const Payload& payload) {
  const auto request = Parse<v1::WriteChunkRequest>(bytes);
  if (!request || !CheckRequest(*request, payload).ok()) return;
  const uint64_t length = request->has_copy() ? request->length() : LengthOf(*request, payload);
  CheckInside(request->chunk(), request->offset(), length);
  const std::vector<uint32_t> crcs = ToVector(request->crcs());
  (void)CrcsMatch(request->offset(), payload.bytes(), crcs);
  const ChunkWrite write = StoreWriteOf(*request, payload, crcs);
  CAIRN_CHECK(write.file.chunk_size == request->chunk().chunk_size());
}

void TryInstall(std::string_view bytes, const Payload& payload) {
  const auto request = Parse<v1::InstallBlocksRequest>(bytes);
  if (!request || !CheckRequest(*request, payload).ok() || request->remove()) return;
  const uint64_t size_bytes = static_cast<uint64_t>(request->crcs_size()) * kBlockSize;
  CAIRN_CHECK(payload.size() == (request->source() == 0 ? size_bytes : 0));
  CAIRN_CHECK(uint64_t{request->first_block()} * kBlockSize + size_bytes <= request->chunk_size());
  const size_t blocks = request->absent_blocks().size() * 8;
  CAIRN_CHECK(blocks <= kMaxBlocks);
  CAIRN_CHECK(PackBits(UnpackBits(request->absent_blocks(), blocks)) == request->absent_blocks());
}

void TryBatch(std::string_view bytes, const Payload& payload) {
  const auto request = Parse<v1::InstallChunksRequest>(bytes);
  if (!request || !CheckRequest(*request, payload).ok()) return;
  uint64_t blocks = 0;
  for (const v1::WholeChunk& chunk : request->chunks()) {
    const auto count = static_cast<uint64_t>(chunk.crcs_size());
    CAIRN_CHECK((chunk.first_block() + count) * kBlockSize <= chunk.summary().chunk_size());
    blocks += count;
  }
  CAIRN_CHECK(blocks * kBlockSize == payload.size());
}

void TryFetch(std::string_view bytes) {
  const auto request = Parse<v1::FetchBlocksRequest>(bytes);
  if (!request || !CheckRequest(*request).ok()) return;
  CAIRN_CHECK(request->first_block() < kMaxBlocks);
  CAIRN_CHECK(uint64_t{request->block_count()} * kBlockSize <= kMaxTransferBytes);
}

}  // namespace

CAIRN_FUZZ_TARGET(chunk_request, std::string_view bytes) {
  const unsigned char which = TakeByte(bytes);
  const size_t payload_bytes = size_t{TakeByte(bytes)} * kBlockSize + size_t{TakeByte(bytes)} * 16;
  static const Payload zeros = Payload::CopyOf(std::string(size_t{2} * kMaxTransferBytes, '\0'));
  const Payload payload = zeros.Slice(0, payload_bytes);
  switch (which % 5) {
    case 0:
      return TryRead(bytes);
    case 1:
      return TryWrite(bytes, payload);
    case 2:
      return TryInstall(bytes, payload);
    case 4:
      return TryBatch(bytes, payload);
    default:
      return TryFetch(bytes);
  }
}

}  // namespace cairn
