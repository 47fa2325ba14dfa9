// The calls on open files: open, read, write, close and fsync. file_system.h describes them.
#pragma once

#include <atomic>
#include <optional>
#include <span>
#include <vector>

#include "client/metadata_operations.h"

namespace cairn::client {

// Thread-safe.
class FileOperations {
 public:
  using Opened = MountedFileSystem::Opened;

  FileOperations(const MountParts& mount, MetadataOperations& names, DirectoryReadahead& readahead)
      : mount_(mount), names_(names), readahead_(readahead) {}

  Result<Opened> Create(const Identity& who, InodeId parent, std::string_view name, uint32_t mode,
                        int flags);
  Result<Opened> CreateUnnamed(const Identity& who, InodeId directory, uint32_t mode, int flags);
  Result<Opened> Open(const Identity& who, InodeId inode, int flags);
  // Opens a file for the mount itself, which changes nothing. A halted mount may do that too. The
  // kernel hears nothing of it, so its pages do not count as checked.
  Result<Opened> OpenForMount(const Identity& who, InodeId inode, int flags, Deadline deadline);
  Result<std::vector<Payload>> Read(FileHandle& handle, uint64_t offset, size_t length);
  Status Write(uint32_t uid, FileHandle& handle, uint64_t offset, std::span<const std::byte> data,
               int flags);
  // The kernel drops a page that it could not write back. If that page is of a lost session, the
  // mount halts (rule L13).
  void OnPageRefused(FileHandle& handle, const Status& cause);
  Status Flush(FileHandle& handle);
  Status Fsync(FileHandle& handle, SyncScope scope);
  void Release(FileHandle& handle);

  // Records the writes that the session takes with it, and halts the mount if any (rule L13).
  void BeforeSessionLoss(SessionId session);

  // Acquires the read lease, so that what other mounts wrote is committed and known here. A read
  // goes on without the lease if that is refused or no metaserver answers, unless it reaches bytes
  // that another mount may still buffer. The kernel may have the pages of `locked` locked
  // meanwhile.
  Status PrepareRead(FileState& file, ByteRange locked = {});
  // Updates the access time.
  void NoteRead(FileHandle& handle);

 private:
  // Returns kStaleHandle if it finds a file that is removed before it is open.
  Result<Opened> CreateOnce(const Identity& who, InodeId parent, std::string_view name,
                            uint32_t mode, int flags);
  // Waits as long as the timeout of `metadata`.
  Result<Opened> OpenThrough(MetadataClient& metadata, SessionId current, const Identity& who,
                             InodeId inode, int flags);
  // Opens a file without a round trip, if its cached attributes allow it and it is open already or
  // can be opened under its lease.
  std::optional<Opened> OpenCached(SessionId session, const Identity& who, InodeId inode,
                                   int flags);
  // Opens a file for reading with the token of its cached entry, and leaves it to the session to
  // tell the leader (decision 0037). Returns null if the leader must be asked.
  FileStatePtr OpenUnderLease(SessionId session, const Identity& who,
                              const v1::EntryResponse& cached);
  Result<Opened> SendOpen(MetadataClient& metadata, const Identity& who, InodeId inode, int flags);
  Result<Opened> FinishOpen(v1::EntryResponse response, SessionId session, const Identity& who,
                            int flags);
  Opened MakeHandle(const FileStatePtr& file, v1::EntryResponse response, const Identity& who,
                    int flags);
  // Returns false if no metaserver answers.
  Result<bool> RequestReadLease(FileState& file, ByteRange bytes);

  const MountParts mount_;
  MetadataOperations& names_;
  DirectoryReadahead& readahead_;
  // Until then reads do not ask for leases, because no metaserver has answered.
  std::atomic<BootTime> skip_leases_until_{};
};

}  // namespace cairn::client
