#include "chunkserver/replication/core/chunk_manifest.h"

#include <algorithm>
#include <array>
#include <bit>
#include <string>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/core/wire.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

constexpr size_t kManifestLengthBytes = 4;

}  // namespace

uint32_t CrcOfZeroBlock() {
  static const uint32_t crc = Crc32c(std::array<std::byte, kBlockSize>{});
  return crc;
}

ChunkManifest::ChunkManifest(ChunkId chunk, uint32_t size_bytes, uint64_t layer_generation)
    : id(chunk), chunk_size(size_bytes), generation(layer_generation) {}

void ChunkManifest::Set(uint32_t block, Block kind, uint32_t crc) {
  if (block >= blocks.size()) {
    blocks.resize(block + 1);
    crcs.resize(block + 1);
  }
  blocks[block] = kind;
  crcs[block] = crc;
}

Payload ChunkManifest::Serialize() const {
  v1::ChunkManifest message;
  message.set_layer(id.inode.value);
  message.set_index(id.index);
  message.set_chunk_size(chunk_size);
  message.set_generation(generation);
  std::vector<bool> present;
  std::vector<bool> zeros;
  for (uint32_t block = 0; block < blocks.size(); ++block) {
    if (blocks[block] == Block::kAbsent) continue;
    present.resize(block + 1);
    present[block] = true;
    if (blocks[block] == Block::kData) {
      message.add_crcs(crcs[block]);
    } else {
      zeros.resize(block + 1);
      zeros[block] = true;
    }
  }
  message.set_present(PackBits(present));
  message.set_zeros(PackBits(zeros));

  const size_t length = message.ByteSizeLong();
  Payload bytes =
      Payload::Allocate(size_t{BlocksOf(0, kManifestLengthBytes + length).end} * kBlockSize);
  const std::span<std::byte> out = bytes.writable();
  std::ranges::fill(out, std::byte{0});
  for (size_t i = 0; i < kManifestLengthBytes; ++i)
    out[i] = static_cast<std::byte>(length >> 8 * i);
  message.SerializeToArray(&out[kManifestLengthBytes], static_cast<int>(length));
  return bytes;
}

Result<ChunkManifest> ChunkManifest::Parse(ChunkId chunk, std::span<const std::byte> bytes) {
  const auto corrupt = [&] {
    return Fail(ErrorCode::kCorruption, "the manifest of coded chunk {} is corrupt", chunk);
  };
  if (bytes.size() < kManifestLengthBytes || bytes.size() > kMaxTransferBytes) return corrupt();
  size_t length = 0;
  for (size_t i = 0; i < kManifestLengthBytes; ++i)
    length |= static_cast<size_t>(bytes[i]) << 8 * i;
  bytes = bytes.subspan(kManifestLengthBytes);
  v1::ChunkManifest message;
  if (length > bytes.size() || !message.ParseFromArray(bytes.data(), static_cast<int>(length))) {
    return corrupt();
  }
  const uint32_t size = message.chunk_size();
  if (ChunkId{InodeId(message.layer()), message.index()} != chunk || !std::has_single_bit(size) ||
      size < kMinChunkSize || size > kMaxChunkSize ||
      message.present().size() * 8 > size / kBlockSize) {
    return corrupt();
  }

  ChunkManifest manifest(chunk, size, message.generation());
  const std::vector<bool> present = UnpackBits(message.present(), message.present().size() * 8);
  const std::vector<bool> zeros = UnpackBits(message.zeros(), present.size());
  int used = 0;
  for (uint32_t block = 0; block < present.size(); ++block) {
    if (!present[block]) continue;
    if (zeros[block]) {
      manifest.Set(block, Block::kZeros, CrcOfZeroBlock());
    } else if (used < message.crcs_size()) {
      manifest.Set(block, Block::kData, message.crcs(used++));
    } else {
      return corrupt();
    }
  }
  if (used != message.crcs_size()) return corrupt();
  return manifest;
}

ChunkManifest::Block ChunkManifest::InPart(const CodeGeometry& code, uint32_t part,
                                           uint32_t row) const {
  if (part < code.data_parts) return Get(code.BlockAt(part, row));
  for (uint32_t data = 0; data < code.data_parts; ++data) {
    if (Get(code.BlockAt(data, row)) == Block::kData) return Block::kData;
  }
  return Block::kAbsent;
}

BlockRange ChunkManifest::DataRows(const CodeGeometry& code, uint32_t part, BlockRange rows) const {
  while (rows.count() > 0 && InPart(code, part, rows.first) != Block::kData) ++rows.first;
  while (rows.count() > 0 && InPart(code, part, rows.end - 1) != Block::kData) --rows.end;
  return rows;
}

bool ChunkManifest::Matches(const CodeGeometry& code, uint32_t part, uint32_t first_row,
                            std::span<const std::byte> bytes) const {
  for (uint32_t row = first_row; !bytes.empty(); ++row, bytes = bytes.subspan(kBlockSize)) {
    if (Crc32c(bytes.first(kBlockSize)) != CrcOf(code.BlockAt(part, row))) return false;
  }
  return true;
}

}  // namespace cairn
