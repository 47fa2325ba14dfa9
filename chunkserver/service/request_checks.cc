#include "chunkserver/service/request_checks.h"

#include <bit>
#include <utility>

#include "common/ids.h"
#include "rpc/chunk_token.h"

namespace cairn {
namespace {

constexpr int kMaxCuts = 64;
constexpr int kMaxFolds = 1000;
constexpr int kMaxWholeChunks = 256;
constexpr uint32_t kMaxBlocks = kMaxChunkSize / kBlockSize;
constexpr uint32_t kMaxTransferBlocks = kMaxTransferBytes / kBlockSize;

template <typename... Args>
Status Invalid(fmt::format_string<Args...> format, Args&&... args) {
  return Status::Error(ErrorCode::kInvalidArgument, format, std::forward<Args>(args)...);
}

Status CheckRequestedChunkSize(uint32_t size) {
  if (std::has_single_bit(size) && size >= kMinChunkSize && size <= kMaxChunkSize) {
    return OkStatus();
  }
  return Invalid("chunk size {} is not a power of two from {} to {}", size, kMinChunkSize,
                 kMaxChunkSize);
}

Status CheckInside(const v1::ChunkAddress& chunk, uint32_t offset, uint64_t length,
                   uint32_t most_bytes = kMaxTransferBytes) {
  if (length == 0) return Invalid("no bytes");
  if (length > most_bytes) {
    return Status::Error(ErrorCode::kTooLarge, "{} bytes, at most {} are moved at once", length,
                         most_bytes);
  }
  if (offset + length > chunk.chunk_size()) {
    return Invalid("bytes {} + {} are outside of a chunk of {}", offset, length,
                   chunk.chunk_size());
  }
  return OkStatus();
}

uint64_t BytesOfBlocks(int count) {
  return static_cast<uint64_t>(count) * kBlockSize;
}

Status CheckRun(uint32_t chunk_size, uint32_t first_block, int count) {
  RETURN_IF_ERROR(CheckRequestedChunkSize(chunk_size));
  const uint64_t size_bytes = BytesOfBlocks(count);
  if (size_bytes <= kMaxTransferBytes &&
      (uint64_t{first_block} * kBlockSize) + size_bytes <= chunk_size) {
    return OkStatus();
  }
  return Invalid("{} bytes at block {}", size_bytes, first_block);
}

template <typename Request>
Status CheckChunks(const Request& request) {
  if (request.chunks_size() > kMaxChunksPerRequest) {
    return Status::Error(ErrorCode::kTooLarge, "{} chunks, at most {}", request.chunks_size(),
                         kMaxChunksPerRequest);
  }
  for (const v1::ChunkAddress& chunk : request.chunks()) RETURN_IF_ERROR(CheckRequest(chunk));
  return OkStatus();
}

// A fill costs little however long it is, so it may be of the whole chunk.
Status CheckWithoutBytes(const v1::WriteChunkRequest& request, const Payload& payload) {
  const bool copies = request.has_copy();
  if (copies && request.fill() != v1::WriteChunkRequest::FILL_NONE) {
    return Invalid("a copy that fills");
  }
  if (!v1::WriteChunkRequest::Fill_IsValid(request.fill())) {
    return Invalid("a fill of kind {}", static_cast<int>(request.fill()));
  }
  if (!payload.empty() || request.crcs_size() > 0) return Invalid("bytes beside a copy or fill");
  if (request.offset() % kBlockSize != 0 || request.length() % kBlockSize != 0 ||
      request.length() == 0) {
    return Invalid("{} bytes at {} are not whole blocks", request.length(), request.offset());
  }
  if (uint64_t{request.offset()} + request.length() > request.chunk().chunk_size()) {
    return Invalid("bytes {} + {} are outside of a chunk of {}", request.offset(),
                   request.length(), request.chunk().chunk_size());
  }
  if (!copies) return OkStatus();
  v1::ReadChunkRequest source;
  *source.mutable_chunk() = request.copy().chunk();
  source.set_offset(request.copy().offset());
  source.set_length(request.length());
  return CheckRequest(source);
}

Status CheckWriteRequest(const v1::WriteChunkRequest& request, const Payload& payload,
                         uint32_t most_bytes) {
  RETURN_IF_ERROR(CheckRequest(request.chunk()));
  if (request.has_copy() || request.fill() != v1::WriteChunkRequest::FILL_NONE) {
    return CheckWithoutBytes(request, payload);
  }
  RETURN_IF_ERROR(CheckInside(request.chunk(), request.offset(), payload.size(), most_bytes));
  const uint64_t end = request.offset() + payload.size();
  const uint64_t pieces = (end + kBlockSize - 1) / kBlockSize - request.offset() / kBlockSize;
  if (static_cast<uint64_t>(request.crcs_size()) != pieces) {
    return Invalid("{} CRCs for {} pieces", request.crcs_size(), pieces);
  }
  return OkStatus();
}

}  // namespace

Status CheckRequest(const v1::ChunkAddress& address) {
  if (address.inode() == 0) return Invalid("a chunk of no inode");
  RETURN_IF_ERROR(CheckRequestedChunkSize(address.chunk_size()));
  if (address.token().size() > kMaxTokenBytes) {
    return Status::Error(ErrorCode::kTooLarge, "a token of {} bytes", address.token().size());
  }
  if (address.cuts_size() > kMaxCuts) {
    return Status::Error(ErrorCode::kTooLarge, "{} cuts, at most {}", address.cuts_size(),
                         kMaxCuts);
  }
  return OkStatus();
}

Status CheckRequest(const v1::ReadChunkRequest& request) {
  RETURN_IF_ERROR(CheckRequest(request.chunk()));
  if (request.offset() % kBlockSize != 0 || request.length() % kBlockSize != 0) {
    return Invalid("a read of {} bytes at {} is not of whole blocks", request.length(),
                   request.offset());
  }
  return CheckInside(request.chunk(), request.offset(), request.length());
}

Status CheckRequest(const v1::WriteChunkRequest& request, const Payload& payload) {
  return CheckWriteRequest(request, payload, kMaxTransferBytes);
}

Status CheckRequest(const v1::ReplicateRequest& request, const Payload& payload) {
  if (request.version_counter() == 0) return Invalid("a replicated write without a version");
  // The primary may have completed the first and the last block from a lower layer.
  return CheckWriteRequest(request.write(), payload, kMaxTransferBytes + kBlockSize);
}

Status CheckRequest(const v1::SyncChunksRequest& request) {
  RETURN_IF_ERROR(CheckChunks(request));
  if (request.oldest_write_epochs_size() == request.chunks_size()) return OkStatus();
  return Invalid("{} epochs of oldest writes for {} chunks", request.oldest_write_epochs_size(),
                 request.chunks_size());
}

Status CheckReplicaRequest(const v1::SyncChunksRequest& request) { return CheckChunks(request); }

Status CheckRequest(const v1::RemoveChunksRequest& request) { return CheckChunks(request); }

Status CheckRequest(const v1::FoldChunksRequest& request) {
  if (request.folds_size() > kMaxFolds) {
    return Status::Error(ErrorCode::kTooLarge, "{} folds, at most {}", request.folds_size(),
                         kMaxFolds);
  }
  for (const v1::FoldChunksRequest::Fold& fold : request.folds()) {
    RETURN_IF_ERROR(CheckRequest(fold.chunk()));
    if (fold.upper().id() == fold.chunk().inode()) {
      return Invalid("a fold of layer {} into itself", fold.upper().id());
    }
    if (request.prune() && !request.only_count() && fold.viewers().empty()) {
      return Invalid("a prune of layer {} without viewers", fold.chunk().inode());
    }
  }
  return OkStatus();
}

Status CheckRequest(const v1::ListStoredRequest& request) {
  if (request.limit() >= 1 && request.limit() <= kMaxChunksPerRequest) return OkStatus();
  return Invalid("a limit of {} chunks, 1 to {} are listed at once", request.limit(),
                 kMaxChunksPerRequest);
}

Status CheckRequest(const v1::SetAsideRequest& request) {
  if (request.chunks_size() > kMaxChunksPerRequest) {
    return Status::Error(ErrorCode::kTooLarge, "{} chunks, at most {}", request.chunks_size(),
                         kMaxChunksPerRequest);
  }
  for (const v1::StoredChunk& chunk : request.chunks()) {
    if (chunk.inode() == 0) return Invalid("a chunk of no inode");
  }
  return OkStatus();
}

Status CheckRequest(const v1::DivergenceRequest& request) {
  const v1::DivergedPiece& piece = request.piece();
  if (!v1::DivergenceRequest::Action_IsValid(request.action())) return Invalid("unknown action");
  if (piece.inode() == 0) return Invalid("a chunk of no inode");
  uint32_t next = 0;
  for (const v1::DivergedPiece::Block& block : piece.blocks()) {
    const uint32_t number = block.number();
    if (number < next || number >= kMaxBlocks || number / kMaxTransferBlocks != piece.number()) {
      return Invalid("block {} is out of order or outside piece {}", number, piece.number());
    }
    if (!block.data().empty() && block.data().size() != kBlockSize) {
      return Invalid("a block of {} bytes", block.data().size());
    }
    next = number + 1;
  }
  return OkStatus();
}

Status CheckRequest(const v1::ListBlocksRequest& request) {
  if (request.inode() == 0) return Invalid("a chunk of no inode");
  return OkStatus();
}

Status CheckRequest(const v1::FetchBlocksRequest& request) {
  if (request.inode() == 0) return Invalid("a chunk of no inode");
  if (request.block_count() == 0 || request.block_count() > kMaxTransferBlocks ||
      request.first_block() >= kMaxBlocks) {
    return Invalid("blocks {} + {}", request.first_block(), request.block_count());
  }
  return OkStatus();
}

Status CheckRequest(const v1::InstallBlocksRequest& request, const Payload& payload) {
  if (request.summary().inode() == 0) return Invalid("a chunk of no inode");
  const bool has_source = request.source() != 0;
  if (has_source &&
      (request.remove() || request.only_mend() || !payload.empty() || request.crcs().empty())) {
    return Invalid("a source for something else than blocks that are not sent");
  }
  if (request.link_from() != 0) {
    if (request.link_from() == request.summary().inode()) return Invalid("a link to itself");
    const bool has_blocks = !payload.empty() || !request.crcs().empty() ||
                            request.first_block() != 0 || !request.absent_blocks().empty();
    return has_blocks || request.remove() ? Invalid("a link with another change") : OkStatus();
  }
  if (request.remove()) return OkStatus();
  RETURN_IF_ERROR(CheckRun(request.chunk_size(), request.first_block(), request.crcs_size()));
  if (!has_source && payload.size() != BytesOfBlocks(request.crcs_size())) {
    return Invalid("{} CRCs for {} bytes", request.crcs_size(), payload.size());
  }
  if (request.absent_blocks().size() > kMaxBlocks / 8) return Invalid("too many absent blocks");
  return OkStatus();
}

Status CheckRequest(const v1::InstallChunksRequest& request, const Payload& payload) {
  if (request.chunks_size() > kMaxWholeChunks || payload.size() > kMaxTransferBytes) {
    return Status::Error(ErrorCode::kTooLarge, "{} chunks with {} bytes", request.chunks_size(),
                         payload.size());
  }
  uint64_t size_bytes = 0;
  ChunkId last;
  for (const v1::WholeChunk& chunk : request.chunks()) {
    const ChunkId id{InodeId(chunk.summary().inode()), chunk.summary().index()};
    if (id.inode.value == 0) return Invalid("a chunk of no inode");
    if (id <= std::exchange(last, id)) return Invalid("chunk {} is out of order", id);
    RETURN_IF_ERROR(CheckRun(chunk.summary().chunk_size(), chunk.first_block(), chunk.crcs_size()));
    size_bytes += BytesOfBlocks(chunk.crcs_size());
  }
  if (size_bytes == payload.size()) return OkStatus();
  return Invalid("CRCs of {} bytes for {} bytes", size_bytes, payload.size());
}

}  // namespace cairn
