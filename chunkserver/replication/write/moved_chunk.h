// Turns the blocks of one moved chunk into the writes that store it: as they are for a replicated
// pool, or as data and parity parts for a coded one. No I/O.
#pragma once

#include <string>
#include <vector>

#include "chunkserver/replication/core/chunk_digest.h"
#include "chunkserver/replication/core/chunk_manifest.h"
#include "chunkserver/replication/layers/layer_calls.h"

namespace cairn {

// The requests have no address and no era. Thread-compatible.
class MovedChunk {
 public:
  // What the new layer has in a block.
  enum class Use : uint8_t { kAbsent, kHole, kStored };
  // Adjacent blocks of the chunk.
  struct Piece {
    std::vector<Use> uses;
    ChunkRead read;  // It is empty if no block is stored.
  };
  struct PartWrite {
    uint32_t part = 0;
    LayerCalls::Write write;
  };

  static constexpr uint32_t kPieceBlocks = kMaxTransferBytes / kBlockSize;

  MovedChunk(ChunkId id, uint32_t chunk_size, uint64_t generation, CodeGeometry code,
             std::string_view digest_key);

  uint32_t pieces_per_batch() const { return code_.is_coded() ? code_.data_parts : 1; }
  // Returns an empty write for each data part of a code. It may come before the first batch.
  std::vector<PartWrite> CreateDataParts();
  // Takes the next pieces, of which only the chunk's last batch may have fewer.
  // kInternal: the parity does not decode to the same bytes (rule E3).
  Result<std::vector<PartWrite>> AddBatch(const std::vector<Piece>& pieces);
  // Returns the last writes: the manifests, and the parts that have no blocks.
  std::vector<PartWrite> Finish();
  // Returns what the part's disk must find when it reads it back. REQUIRES: Finish() was called.
  Result<std::string> TakeDigest(uint32_t part) { return digests_[part].Finish(); }
  uint32_t stored_blocks() const { return stored_blocks_; }

 private:
  std::vector<Piece> SplitIntoParts(const std::vector<Piece>& pieces);
  Status AddParity(std::vector<Piece>& parts) const;
  void AddWrite(uint32_t part, uint32_t first_row, Piece piece, std::vector<PartWrite>& writes);

  const CodeGeometry code_;
  ChunkManifest manifest_;
  std::vector<ChunkDigest> digests_;
  std::vector<bool> is_created_;
  uint32_t next_row_ = 0;
  uint32_t stored_blocks_ = 0;
};

}  // namespace cairn
