// The folder diverged/: this disk's version of blocks in which replicas were found to differ. Its
// files are independent of the chunks, so no backfill, move or repair discards a version. The
// server never deletes them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "common/file.h"
#include "common/ids.h"

namespace cairn {

inline constexpr uint32_t kBlocksPerDivergedPiece = kMaxTransferBytes / kBlockSize;

inline ChunkId IdOf(const v1::DivergedPiece& piece) {
  return {InodeId(piece.inode()), piece.index()};
}

// Thread-safe, but Save and Archive require that the caller holds the chunk.
class DivergedPieces {
 public:
  DivergedPieces(FileSystem& files, const std::string& store_directory)
      : files_(files), parent_(store_directory), directory_(store_directory + "/diverged") {}

  // Lists the folder. Call it first.
  Status Open();
  // Durably adds the blocks. One that is saved already is replaced only if it was written since,
  // which means that the new data is none of its variants.
  Status Save(v1::DivergedPiece piece);
  // Returns the chunk's first piece from `number` on. kCorruption: its file is damaged.
  Result<std::optional<v1::DivergedPiece>> Load(ChunkId id, uint32_t number) const;
  // Renames the chunk's files, so that they are no longer listed.
  Status Archive(ChunkId id);

  bool Contains(ChunkId id) const { return !Find(id).numbers.empty(); }
  // Returns the first 1000 chunks.
  std::map<ChunkId, PgId> List() const;

 private:
  struct Pieces {
    PgId group;
    std::set<uint32_t> numbers;
  };
  Pieces Find(ChunkId id) const;
  void Add(ChunkId id, PgId group, uint32_t number);
  std::string PathOf(ChunkId id, PgId group, uint32_t number) const;

  FileSystem& files_;
  const std::string parent_;
  const std::string directory_;
  mutable absl::Mutex mu_;
  std::map<ChunkId, Pieces> chunks_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
