// The data files of a store: where they lie, how they come and go. Open descriptors are kept by the
// chunks in use (ChunkTable), not here.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/store/chunk_format.h"
#include "chunkserver/store/written_file.h"
#include "common/file.h"
#include "common/file_presence.h"

namespace cairn {

// Thread-safe; about one chunk's file decide under that chunk's lock.
class ChunkFiles {
 public:
  ChunkFiles(FileSystem& files, std::string directory)
      : files_(files), directory_(std::move(directory)) {}

  // Makes the folders and puts them on disk, unless they are there. To be called before any chunk
  // is written: from here on SyncAll() hears of every write that fails.
  Status Prepare();
  static Result<bool> IsPrepared(FileSystem& files, const std::string& directory);
  std::string Path(ChunkId id) const;

  // Null when there is no file and `create` is false.
  Result<std::shared_ptr<WrittenFile>> Open(ChunkId id, bool create);
  // The chunk's file was closed before it was synced: only SyncAll() tells whether that is on disk.
  bool WasClosedUnsynced(ChunkId id) const;
  // See FileSystem::OpenToShare.
  Result<Descriptor> OpenToShare(ChunkId id) { return files_.OpenToShare(Path(id)); }
  // The file's directory entry is on disk on return.
  Status SyncEntry(ChunkId id);
  // Everything of this disk is on disk on return. REQUIRES: Prepare() has succeeded.
  Status SyncAll();

  // Absent is ok. A file that cannot be removed is doomed: it must not serve a chunk to come.
  Status Remove(ChunkId id);
  // If a file of this name was removed, that is on disk on return. To be called before one is
  // created anew: after a power cut the old one would stand under the rows of the new one.
  Status SyncRemoval(ChunkId id);
  // Files removed whose removal is not known to be on disk.
  size_t RemovedCount() const;
  // For a chunk whose seal may still be on disk: should a power cut bring the seal back, the bytes
  // must be there too. The file is removed by RemoveDoomed, after its rows' removal is on disk.
  void Doom(ChunkId id);
  bool IsDoomed(ChunkId id) const;
  size_t DoomedCount() const;
  std::vector<ChunkId> Doomed() const;  // in order
  // REQUIRES: the chunk's lock is held and the removal of its rows is on disk. Nothing happens
  // unless the file is doomed.
  Status RemoveDoomed(ChunkId id);

  Status Link(ChunkId from, ChunkId to) { return files_.Link(Path(from), Path(to)); }
  Result<bool> HasOtherLinks(ChunkId id) { return files_.HasOtherLinks(Path(id)); }
  std::optional<uint64_t> AllocatedBytes(ChunkId id) { return files_.AllocatedBytes(Path(id)); }

  Result<bool> Exists(ChunkId id) { return HasFile(files_, Path(id)); }
  // The chunk's file becomes the file set aside, or the other way round. False: there was none.
  // Neither name is on disk before SyncMove.
  Result<bool> MoveAside(const AsideFile& aside) { return Move(Path(aside.id), AsidePath(aside)); }
  Result<bool> MoveBack(const AsideFile& aside) { return Move(AsidePath(aside), Path(aside.id)); }
  Result<bool> Exists(const AsideFile& aside) { return HasFile(files_, AsidePath(aside)); }
  // The new name first: a power cut leaves at least one of the two.
  Status SyncMoveAside(ChunkId id);
  Status SyncMoveBack(ChunkId id);
  Result<std::vector<AsideFile>> ListAside();  // of one chunk the oldest first
  Status RemoveAside(const AsideFile& aside) { return files_.Remove(AsidePath(aside)); }
  Result<std::unique_ptr<File>> CreateAside(const AsideFile& aside) {
    return files_.Open(AsidePath(aside), OpenMode::kCreateExclusive);
  }
  Result<std::unique_ptr<File>> OpenAside(const AsideFile& aside) {
    return files_.Open(AsidePath(aside), OpenMode::kRead);
  }
  // The chunk's file was moved away and that was not synced. It counts as removed.
  void NoteMovedAway(ChunkId id);

  // The chunks that have a file in this folder.
  Result<std::vector<ChunkId>> List(uint32_t folder);
  Result<DiskSpace> Space() { return files_.Space(directory_); }

 private:
  Status PrepareAside();
  std::string AsidePath(const AsideFile& aside) const;
  Result<bool> Move(const std::string& from, const std::string& to);
  Status SyncAside() { return files_.SyncDirectory(directory_ + "/" + kAsideFolder); }

  bool MayComeBack(ChunkId id) const;
  uint64_t RemovalsSoFar() const;
  // Removals up to number `until` are on disk.
  void ForgetRemoved(uint32_t folder, uint64_t until) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  FileSystem& files_;
  const std::string directory_;
  std::unique_ptr<WholeDisk> whole_disk_;  // constant after Prepare()
  DiskChanges changes_;
  mutable absl::Mutex mu_;
  absl::flat_hash_set<ChunkId> doomed_ ABSL_GUARDED_BY(mu_);
  uint64_t removals_ ABSL_GUARDED_BY(mu_) = 0;
  // By folder: which removal it was.
  std::array<absl::flat_hash_map<ChunkId, uint64_t>, kChunkFolders> removed_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<ChunkId, uint64_t> closed_unsynced_ ABSL_GUARDED_BY(mu_);  // its last change
};

}  // namespace cairn
