// The file layer: everything the servers keep on disk goes through it, so that a test can stand a
// failing disk in its place (FaultyFileSystem). Paths are absolute or relative to the process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/descriptor.h"
#include "common/status.h"

namespace cairn {

struct DiskSpace {
  uint64_t total_bytes = 0;
  uint64_t available_bytes = 0;  // to an unprivileged writer
  uint64_t total_inodes = 0;     // 0: the file system makes as many as it needs
  uint64_t available_inodes = 0;
  bool copies_on_write = false;  // An overwrite needs new room, as on btrfs and ZFS.
};

// One open regular file. Thread-safe as pread and pwrite are. Closes on destruction.
class File {
 public:
  virtual ~File() = default;

  // Reads up to out.size() bytes at `offset`; fewer only at the end of the file.
  virtual Result<size_t> Read(uint64_t offset, std::span<std::byte> out) = 0;
  // Does the same if that needs no wait for the disk. Returns nothing if it would, or if it fails.
  virtual std::optional<size_t> ReadCached(uint64_t /*offset*/, std::span<std::byte> /*out*/) {
    return std::nullopt;
  }
  // Writes all bytes. On return they are in the page cache: they survive this process, not a power
  // cut. kNoSpace: the disk is full; some of the bytes may have been written.
  virtual Status Write(uint64_t offset, std::span<const std::byte> data) = 0;
  // Data and size are on disk on return (fdatasync). After a failure the file's pages are in an
  // unknown state and the disk must not be trusted again. Of a write that failed before this object
  // was made, and that somebody else was told of, this does not tell: see WholeDisk.
  virtual Status Sync() = 0;
  virtual Status Truncate(uint64_t size_bytes) = 0;
  // Makes [offset, offset + length) read as zeros and gives its room back; the size stays.
  virtual Status PunchHole(uint64_t offset, uint64_t length) = 0;
  // Reserves room up to `size_bytes` and extends the size to it, so that later appends change no
  // metadata. The new bytes read as zeros.
  virtual Status Preallocate(uint64_t size_bytes) = 0;
  virtual Result<uint64_t> Size() = 0;
  // Returns true only if the range is known to be all zeros without reading it.
  virtual bool IsHole(uint64_t /*offset*/, uint64_t /*length*/) { return false; }
  // What of the range is clean leaves the page cache, so that the next read shows what the disk
  // holds. A hint: where it is not followed, nothing is wrong.
  virtual void DropCached(uint64_t /*offset*/, uint64_t /*length*/) {}
  // Begins to write the range out, so that a later Sync() finds little left to do. A hint too.
  virtual void StartWriteOut(uint64_t /*offset*/, uint64_t /*length*/) {}
};

// One file system as a whole, kept open. Thread-safe.
class WholeDisk {
 public:
  virtual ~WholeDisk() = default;
  // Everything written to it is on disk on return (syncfs). Tells also of what could not be written
  // since this object was made, whichever file it belonged to, and whoever was told before. After a
  // failure the disk must not be trusted again.
  virtual Status Sync() = 0;
};

enum class OpenMode {
  kRead,             // must exist
  kReadWrite,        // must exist
  kCreate,           // created when absent
  kCreateExclusive,  // kExists when present
};

// Thread-safe.
class FileSystem {
 public:
  virtual ~FileSystem() = default;

  virtual Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) = 0;
  // A read-only descriptor for somebody who reads past this layer, another process for one.
  // kNotSupported: these files are not the system's, or what the layer has to do with their reads
  // would be lost.
  virtual Result<Descriptor> OpenToShare(const std::string& path) {
    return Fail(ErrorCode::kNotSupported, "{} is not shared", path);
  }
  virtual Status MakeDirectory(const std::string& path) = 0;  // parents too; present is ok
  virtual Status Remove(const std::string& path) = 0;
  virtual Status Rename(const std::string& from, const std::string& to) = 0;
  // Creates a hard link. kNotSupported: the file system has none.
  virtual Status Link(const std::string& /*from*/, const std::string& to) {
    return Status::Error(ErrorCode::kNotSupported, "{} cannot be a hard link", to);
  }
  // Returns false for an absent file.
  virtual Result<bool> HasOtherLinks(const std::string& /*path*/) { return false; }
  // Returns the space that the file occupies, or nothing if it is absent or that is unknown.
  virtual std::optional<uint64_t> AllocatedBytes(const std::string& /*path*/) {
    return std::nullopt;
  }
  virtual Result<std::vector<std::string>> List(const std::string& directory) = 0;  // sorted names
  // Also true if memory was too short to look, so that nothing is taken for lost because of that.
  virtual bool Exists(const std::string& path) = 0;
  // Entries created, renamed or removed in `directory` are on disk on return.
  virtual Status SyncDirectory(const std::string& directory) = 0;
  // Everything written to the file system that holds `path` is on disk on return (syncfs).
  virtual Status SyncAll(const std::string& path) = 0;
  // That file system, to be synced more than once. Whoever writes to it makes the object before.
  // Where nothing fails behind a caller's back, which is the default, it is SyncAll.
  virtual Result<std::unique_ptr<WholeDisk>> OpenWholeDisk(const std::string& path);
  virtual Result<DiskSpace> Space(const std::string& path) = 0;
};

// The operating system's files. The returned object lives as long as the process.
FileSystem& PosixFiles();

Result<std::string> LoadFile(FileSystem& files, const std::string& path);
// Replaces `path` so that a crash leaves the old or the new contents, both whole: written aside,
// synced, renamed, directory synced. Durable on return.
Status ReplaceFile(FileSystem& files, const std::string& path, std::string_view contents);

// Holds an exclusive lock on `directory`/lock until destroyed, so that two processes never share a
// data directory. kInUse names the holder's pid.
class DirectoryLock {
 public:
  static Result<std::unique_ptr<DirectoryLock>> Acquire(const std::string& directory);
  ~DirectoryLock();

  // kStaleHandle: the path leads to another directory now, as when a disk was mounted over it.
  Status CheckInPlace() const;

 private:
  DirectoryLock(int descriptor, std::string directory)
      : descriptor_(descriptor), directory_(std::move(directory)) {}
  int descriptor_;
  std::string directory_;
};

}  // namespace cairn
