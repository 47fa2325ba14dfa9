// What a start does for chunk files when the index has lost synced rows. Such a file may hold the
// only copy of synced bytes, so it goes into the folder salvaged/, from which the server never
// deletes anything (decision 0025).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "chunkserver/store/chunk_format.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

// The files that salvaged/ held at one moment. Thread-safe after Load().
class SalvagedFiles {
 public:
  // `options.files` must outlive the object.
  explicit SalvagedFiles(const ChunkStoreOptions& options);

  Status Load();
  std::vector<std::string> PathsOf(ChunkId id) const;
  // It looks at the disk, because the operator may delete a file at any time.
  Result<bool> Has(ChunkId id) const;

 private:
  FileSystem& files_;
  const std::string folder_;
  std::vector<AsideFile> names_;  // They are sorted by chunk.
};

// Lives for one start. Confined to one thread.
class Salvage {
 public:
  // `options` must outlive the object.
  explicit Salvage(const ChunkStoreOptions& options);

  // Finds out whether an earlier start was interrupted in a salvage. To be called first.
  Status Load();
  // Tells the store's owner of the damage, and then notes on disk that a salvage is under way.
  // The index may be cut when this has succeeded.
  Status Begin(const Status& cause);
  // Begin has succeeded, in this start or in one that was interrupted.
  bool is_under_way() const { return is_under_way_; }

  // Both take the path of the chunk's file. Nothing of them is on disk on return. Copy does
  // nothing if an earlier start has saved the same bytes.
  Status Move(ChunkId id, const std::string& path);
  Status Copy(ChunkId id, const std::string& path);

  // REQUIRES: all that was moved or copied is on disk.
  Status Finish();

 private:
  Result<std::string> FreePath(ChunkId id) const;
  Result<bool> IsSaved(ChunkId id, File& file);

  const ChunkStoreOptions& options_;
  FileSystem& files_;
  const std::string folder_;
  const std::string marker_;
  bool is_under_way_ = false;
  bool was_reported_ = false;
  size_t file_count_ = 0;
  std::optional<SalvagedFiles> saved_;  // listed when first needed
};

}  // namespace cairn
