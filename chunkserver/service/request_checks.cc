#include "chunkserver/service/request_checks.h"

#include <bit>
#include <utility>

#include "common/code_geometry.h"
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
  if (length == 0) return Invalid("the length must not be zero");
  if (length > most_bytes) {
    return Status::Error(ErrorCode::kTooLarge, "transfer too large: {} bytes (maximum {})", length,
                         most_bytes);
  }
  if (offset + length > chunk.chunk_size()) {
    return Invalid("offset {} and length {} exceed the chunk size {}", offset, length,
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
  return Invalid("invalid range: {} bytes at block {}", size_bytes, first_block);
}

template <typename Request>
Status CheckChunks(const Request& request) {
  if (request.chunks_size() > kMaxChunksPerRequest) {
    return Status::Error(ErrorCode::kTooLarge, "too many chunks: {} (maximum {})",
                         request.chunks_size(), kMaxChunksPerRequest);
  }
  for (const v1::ChunkAddress& chunk : request.chunks()) RETURN_IF_ERROR(CheckRequest(chunk));
  return OkStatus();
}

// A fill costs little however long it is, so it may be of the whole chunk.
Status CheckWithoutBytes(const v1::WriteChunkRequest& request, const Payload& payload) {
  const bool copies = request.has_copy();
  if (copies && request.fill() != v1::WriteChunkRequest::FILL_NONE) {
    return Invalid("a write cannot be both a copy and a fill");
  }
  if (!v1::WriteChunkRequest::Fill_IsValid(request.fill())) {
    return Invalid("invalid fill type {}", static_cast<int>(request.fill()));
  }
  if (!payload.empty() || request.crcs_size() > 0)
    return Invalid("a copy or fill must not carry data");
  if (request.offset() % kBlockSize != 0 || request.length() % kBlockSize != 0 ||
      request.length() == 0) {
    return Invalid("{} bytes at offset {} are not block-aligned", request.length(),
                   request.offset());
  }
  if (uint64_t{request.offset()} + request.length() > request.chunk().chunk_size()) {
    return Invalid("offset {} and length {} exceed the chunk size {}", request.offset(),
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
    return Invalid("wrong number of checksums: {} for {} pieces", request.crcs_size(), pieces);
  }
  return OkStatus();
}

Status CheckMove(const v1::MoveOrder& order) {
  RETURN_IF_ERROR(CheckRequestedChunkSize(order.layout().chunk_size()));
  if (order.layer() == 0 || order.sources().empty() || order.sources_size() > kMaxFolds) {
    return Invalid("a move needs a layer and 1 to {} sources", kMaxFolds);
  }
  if (order.epochs_size() > 1 && order.index() >= kMaxCodedChunks) {
    return Invalid("chunk {} lies beyond the last one that can be coded", order.index());
  }
  for (const v1::BaseLayer& source : order.sources()) {
    if (source.id() == 0 || source.id() == order.layer() || source.cuts_size() > kMaxCuts + 1) {
      return Invalid("layer {} is an invalid source of layer {}", source.id(), order.layer());
    }
  }
  return OkStatus();
}

}  // namespace

Status CheckRequest(const v1::ChunkAddress& address) {
  if (address.inode() == 0) return Invalid("the chunk has no inode number");
  RETURN_IF_ERROR(CheckRequestedChunkSize(address.chunk_size()));
  if (address.token().size() > kMaxTokenBytes) {
    return Status::Error(ErrorCode::kTooLarge, "token too large: {} bytes", address.token().size());
  }
  if (address.cuts_size() > kMaxCuts) {
    return Status::Error(ErrorCode::kTooLarge, "too many truncations: {} (maximum {})",
                         address.cuts_size(), kMaxCuts);
  }
  return OkStatus();
}

Status CheckRequest(const v1::ReadChunkRequest& request) {
  RETURN_IF_ERROR(CheckRequest(request.chunk()));
  if (request.offset() % kBlockSize != 0 || request.length() % kBlockSize != 0) {
    return Invalid("a read of {} bytes at offset {} is not block-aligned", request.length(),
                   request.offset());
  }
  return CheckInside(request.chunk(), request.offset(), request.length());
}

Status CheckRequest(const v1::WriteChunkRequest& request, const Payload& payload) {
  RETURN_IF_ERROR(CheckWriteRequest(request, payload, kMaxTransferBytes));
  if (!request.has_append()) return OkStatus();
  const v1::ChunkAddress& chunk = request.chunk();
  const v1::AppendRecord& append = request.append();
  const uint64_t begin = uint64_t{chunk.index()} * chunk.chunk_size() + request.offset();
  const bool matches = !payload.empty() && append.size() == begin + payload.size() &&
                       append.session() == chunk.session() &&
                       append.generation() == chunk.generation();
  return matches ? OkStatus() : Invalid("the append record does not match its write");
}

Status CheckRequest(const v1::ReplicateRequest& request, const Payload& payload) {
  if (request.version_counter() == 0) return Invalid("the replicated write has no version");
  // The primary may have completed the first and the last block from a lower layer.
  return CheckWriteRequest(request.write(), payload, kMaxTransferBytes + kBlockSize);
}

Status CheckRequest(const v1::SyncChunksRequest& request) {
  RETURN_IF_ERROR(CheckChunks(request));
  if (request.oldest_write_epochs_size() == request.chunks_size()) return OkStatus();
  return Invalid("wrong number of oldest-write epochs: {} for {} chunks",
                 request.oldest_write_epochs_size(), request.chunks_size());
}

Status CheckReplicaRequest(const v1::SyncChunksRequest& request) { return CheckChunks(request); }

Status CheckRequest(const v1::RemoveChunksRequest& request) { return CheckChunks(request); }

Status CheckRequest(const v1::FoldChunksRequest& request) {
  if (request.folds_size() > kMaxFolds) {
    return Status::Error(ErrorCode::kTooLarge, "too many merges: {} (maximum {})",
                         request.folds_size(), kMaxFolds);
  }
  if (request.has_move()) RETURN_IF_ERROR(CheckMove(request.move()));
  for (const v1::FoldChunksRequest::Fold& fold : request.folds()) {
    RETURN_IF_ERROR(CheckRequest(fold.chunk()));
    if (fold.has_layout() && !request.only_count()) {
      return Invalid("layer {} cannot be changed in place", fold.chunk().inode());
    }
    if (fold.upper().id() == fold.chunk().inode()) {
      return Invalid("cannot merge layer {} into itself", fold.upper().id());
    }
    if (request.prune() && !request.only_count() && fold.viewers().empty()) {
      return Invalid("cannot prune layer {} without a list of the layers that use it",
                     fold.chunk().inode());
    }
  }
  return OkStatus();
}

Status CheckRequest(const v1::ReadLayerRequest& request) {
  if (!v1::ReadLayerRequest::Action_IsValid(request.action())) return Invalid("unknown action");
  if (request.action() == v1::ReadLayerRequest::LIST) return OkStatus();
  if (request.chunk().inode() == 0) return Invalid("the chunk has no inode number");
  if (request.chunk().chunk_size() != 0 || request.action() == v1::ReadLayerRequest::DIGEST) {
    RETURN_IF_ERROR(CheckRequestedChunkSize(request.chunk().chunk_size()));
  }
  if (request.action() != v1::ReadLayerRequest::READ) return OkStatus();
  if (request.block_count() == 0 || request.block_count() > kMaxTransferBlocks) {
    return Invalid("invalid number of blocks: {}", request.block_count());
  }
  return CheckRun(kMaxChunkSize, request.first_block(), static_cast<int>(request.block_count()));
}

Status CheckRequest(const v1::WriteLayerRequest& request, const Payload& payload) {
  RETURN_IF_ERROR(CheckRequest(request.chunk()));
  uint64_t next = 0;
  uint64_t stored = 0;
  for (const v1::WriteLayerRequest::Run& run : request.runs()) {
    if (run.first_block() < next || run.block_count() == 0 ||
        run.block_count() > kMaxTransferBlocks) {
      return Invalid("the run at block {} is out of order or has an invalid length",
                     run.first_block());
    }
    RETURN_IF_ERROR(CheckRun(request.chunk().chunk_size(), run.first_block(),
                             static_cast<int>(run.block_count())));
    next = uint64_t{run.first_block()} + run.block_count();
    stored += run.is_hole() ? 0 : run.block_count();
  }
  if (stored * kBlockSize == payload.size() &&
      BytesOfBlocks(request.crcs_size()) == payload.size()) {
    return OkStatus();
  }
  return Invalid("the runs have {} blocks, but there are {} checksums and {} bytes", stored,
                 request.crcs_size(), payload.size());
}

Status CheckRequest(const v1::ListStoredRequest& request) {
  if (request.limit() >= 1 && request.limit() <= kMaxChunksPerRequest) return OkStatus();
  return Invalid("invalid limit of {} chunks (must be 1 to {})", request.limit(),
                 kMaxChunksPerRequest);
}

Status CheckRequest(const v1::SetAsideRequest& request) {
  if (request.chunks_size() > kMaxChunksPerRequest) {
    return Status::Error(ErrorCode::kTooLarge, "too many chunks: {} (maximum {})",
                         request.chunks_size(), kMaxChunksPerRequest);
  }
  for (const v1::StoredChunk& chunk : request.chunks()) {
    if (chunk.inode() == 0) return Invalid("the chunk has no inode number");
  }
  return OkStatus();
}

Status CheckRequest(const v1::DivergenceRequest& request) {
  const v1::DivergedPiece& piece = request.piece();
  if (!v1::DivergenceRequest::Action_IsValid(request.action())) return Invalid("unknown action");
  if (piece.inode() == 0) return Invalid("the chunk has no inode number");
  uint32_t next = 0;
  for (const v1::DivergedPiece::Block& block : piece.blocks()) {
    const uint32_t number = block.number();
    if (number < next || number >= kMaxBlocks || number / kMaxTransferBlocks != piece.number()) {
      return Invalid("block {} is out of order or outside piece {}", number, piece.number());
    }
    if (!block.data().empty() && block.data().size() != kBlockSize) {
      return Invalid("invalid block size: {} bytes", block.data().size());
    }
    next = number + 1;
  }
  return OkStatus();
}

Status CheckRequest(const v1::ListBlocksRequest& request) {
  if (request.inode() == 0) return Invalid("the chunk has no inode number");
  return OkStatus();
}

Status CheckRequest(const v1::FetchBlocksRequest& request) {
  if (request.inode() == 0) return Invalid("the chunk has no inode number");
  if (request.block_count() == 0 || request.block_count() > kMaxTransferBlocks ||
      request.first_block() >= kMaxBlocks) {
    return Invalid("invalid block range (first {}, count {})", request.first_block(),
                   request.block_count());
  }
  return OkStatus();
}

Status CheckRequest(const v1::InstallBlocksRequest& request, const Payload& payload) {
  if (request.summary().inode() == 0) return Invalid("the chunk has no inode number");
  const bool has_source = request.source() != 0;
  if (has_source &&
      (request.remove() || request.only_mend() || !payload.empty() || request.crcs().empty())) {
    return Invalid("a source is valid only when installing blocks that are not in the request");
  }
  if (request.link_from() != 0) {
    if (request.link_from() == request.summary().inode())
      return Invalid("cannot link a chunk to itself");
    const bool has_blocks = !payload.empty() || !request.crcs().empty() ||
                            request.first_block() != 0 || !request.absent_blocks().empty();
    return has_blocks || request.remove() ? Invalid("a link cannot be combined with another change")
                                          : OkStatus();
  }
  if (request.remove()) return OkStatus();
  RETURN_IF_ERROR(CheckRun(request.chunk_size(), request.first_block(), request.crcs_size()));
  if (!has_source && payload.size() != BytesOfBlocks(request.crcs_size())) {
    return Invalid("wrong number of checksums: {} for {} bytes", request.crcs_size(),
                   payload.size());
  }
  if (request.absent_blocks().size() > kMaxBlocks / 8) return Invalid("too many absent blocks");
  return OkStatus();
}

Status CheckRequest(const v1::InstallChunksRequest& request, const Payload& payload) {
  if (request.chunks_size() > kMaxWholeChunks || payload.size() > kMaxTransferBytes) {
    return Status::Error(ErrorCode::kTooLarge, "request too large: {} chunks with {} bytes",
                         request.chunks_size(), payload.size());
  }
  uint64_t size_bytes = 0;
  ChunkId last;
  for (const v1::WholeChunk& chunk : request.chunks()) {
    const ChunkId id{InodeId(chunk.summary().inode()), chunk.summary().index()};
    if (id.inode.value == 0) return Invalid("the chunk has no inode number");
    if (id <= std::exchange(last, id)) return Invalid("chunk {} is out of order", id);
    RETURN_IF_ERROR(CheckRun(chunk.summary().chunk_size(), chunk.first_block(), chunk.crcs_size()));
    size_bytes += BytesOfBlocks(chunk.crcs_size());
  }
  if (size_bytes == payload.size()) return OkStatus();
  return Invalid("the checksums cover {} bytes, but the payload has {} bytes", size_bytes,
                 payload.size());
}

}  // namespace cairn
