// The file system as a library: what a mount, or a program, does with a cluster. No FUSE types, no
// kernel. Everything blocks until done or until the mount's timeout; servers that are gone are
// waited for and met again by themselves.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "rpc/address.h"
#include "rpc/payload.h"
#include "rpc/tls.h"

namespace cairn {

// Who makes a call; groups are fetched only where they can matter.
struct Identity {
  uint32_t uid = 0;
  uint32_t gid = 0;
  std::vector<uint32_t> groups;
  uint32_t umask = 0;  // of what it makes; a directory's default ACL goes before it
};

// When reading changes st_atime.
enum class AccessTimeRule {
  kNever,
  kRelative,  // as with the mount option relatime: if not later than the last change, or a day old
  kAlways,
};

struct TransportOptions {
  std::shared_ptr<const TlsContext> tls;
  bool allow_unix = true;
  bool local_reads = true;  // This applies to chunkservers that are reached by a UNIX socket.
};

struct BufferLimits {
  uint64_t write_behind_file_bytes = 64u << 20;
  uint64_t write_behind_bytes = 256u << 20;
  uint32_t read_ahead_bytes = 32u << 20;
};

struct MountOptions {
  std::vector<Address> metaservers;
  TransportOptions transport;
  std::string cluster_id;   // empty: take the cluster's word
  std::string client_id;    // of this mount, for its whole life; random when empty
  std::string mount_point;  // for operators only
  Duration timeout = timing::kMountTimeout;
  bool sync_close = false;  // close waits for the servers
  bool read_only = false;
  AccessTimeRule access_times = AccessTimeRule::kRelative;
  // Attributes, names and bytes are kept under leases. Without, every call asks, and what two
  // mounts write to one file at once is seen when the file is opened.
  bool leases = true;
  BufferLimits buffers;
  // So often the tokens of all open files are renewed. They live for an hour, and can be renewed
  // for two more.
  Duration token_renewal = std::chrono::minutes(20);
};

struct Entry {
  struct stat attributes {};
  bool keep_cache = false;  // Open, Create: the kernel's pages of this inode are still right
  WallTime birth_time{};
  // Lookup, GetAttributes: they may be used so long, unless KernelCache is told otherwise.
  Duration valid{};
};

struct AttributeChanges {
  std::optional<uint32_t> mode, uid, gid;
  std::optional<uint64_t> size;
  std::optional<WallTime> access_time, modify_time;
  bool access_time_now = false, modify_time_now = false;
  bool by_open_handle = false;  // size: an open handle vouches for the right to write
};

struct DirectoryItem {
  std::string name;
  uint64_t cookie = 0;  // go on after this entry by passing it to ReadDirectory
  // Complete when asked for by one who may search the directory; else st_ino, the type in st_mode,
  // and st_nlink is 0.
  struct stat attributes {};
  bool last = false;  // none follows
};

// Instead of the flags of a write(2): of a page that was stored in through mmap(2).
inline constexpr int kOfPage = -1;

struct FileSystemSpace {
  uint64_t total_bytes = 0;
  uint64_t available_bytes = 0;
  uint64_t inodes = 0;
};

// One open file. Released by MountedFileSystem::Release.
class OpenFile;
using OpenFilePtr = std::shared_ptr<OpenFile>;

class FileLocks;

// What the kernel keeps of files, and should forget when others change them.
class KernelCache {
 public:
  virtual ~KernelCache() = default;
  // Attributes that were asked for before this are not used any more. Does not wait.
  virtual void ForgetAttributes(InodeId inode) = 0;
  // On return no page of the file is used that was read before. May wait for calls under way.
  virtual void ForgetPages(InodeId inode) = 0;
  // Of bytes [begin, end) only. What was stored there by mmap(2) it writes first.
  virtual void ForgetPages(InodeId inode, uint64_t begin, uint64_t end) = 0;
};

// Thread-safe.
class MountedFileSystem {
 public:
  // Opens the session; kUnavailable or kDeadlineExceeded names who did not answer.
  static Result<std::unique_ptr<MountedFileSystem>> Mount(MountOptions options);
  // Flushes what is buffered, waiting at most the timeout, and closes the session.
  virtual ~MountedFileSystem() = default;

  virtual Result<Entry> Lookup(const Identity& who, InodeId parent, std::string_view name) = 0;
  virtual Result<Entry> GetAttributes(InodeId inode) = 0;
  virtual Result<Entry> SetAttributesOf(const Identity& who, InodeId inode,
                                        const AttributeChanges& change) = 0;
  virtual Status CheckAccess(const Identity& who, InodeId inode, uint32_t mask) = 0;

  virtual Result<Entry> MakeNode(const Identity& who, InodeId parent, std::string_view name,
                                 uint32_t mode, uint64_t device) = 0;
  virtual Result<Entry> MakeDirectory(const Identity& who, InodeId parent, std::string_view name,
                                      uint32_t mode) = 0;
  virtual Result<Entry> MakeSymlink(const Identity& who, InodeId parent, std::string_view name,
                                    std::string_view target) = 0;
  virtual Result<Entry> Link(const Identity& who, InodeId inode, InodeId new_parent,
                             std::string_view new_name) = 0;
  virtual Status Unlink(const Identity& who, InodeId parent, std::string_view name) = 0;
  virtual Status RemoveDirectory(const Identity& who, InodeId parent, std::string_view name) = 0;
  virtual Status Rename(const Identity& who, InodeId parent, std::string_view name,
                        InodeId new_parent, std::string_view new_name, uint32_t flags) = 0;
  virtual Result<std::string> ReadSymlink(InodeId inode) = 0;

  // Extended attributes and ACLs, with the errors of xattr(7). kNoData: there is none of this name.
  virtual Result<std::string> GetXattr(const Identity& who, InodeId inode,
                                       std::string_view name) = 0;
  virtual Result<std::vector<std::string>> ListXattrs(const Identity& who, InodeId inode) = 0;
  // flags: XATTR_CREATE, XATTR_REPLACE.
  virtual Status SetXattr(const Identity& who, InodeId inode, std::string_view name,
                          std::string_view value, int flags) = 0;
  virtual Status RemoveXattr(const Identity& who, InodeId inode, std::string_view name) = 0;

  // Of a directory that `who` was allowed to read when it was opened (CheckAccess).
  // Entries after `cookie` (0: from the start, without "." and ".."), about `limit` of them; an
  // empty answer is the end.
  virtual Result<std::vector<DirectoryItem>> ReadDirectory(const Identity& who, InodeId inode,
                                                           uint64_t cookie, uint32_t limit,
                                                           bool attributes) = 0;

  struct Opened {
    Entry entry;
    OpenFilePtr file;
    bool was_open = false;  // Create: the file was there, and this mount had it open already
  };
  // flags: O_ACCMODE, O_TRUNC, O_EXCL as open(2) has them.
  virtual Result<Opened> Create(const Identity& who, InodeId parent, std::string_view name,
                                uint32_t mode, int flags) = 0;
  // open(2) with O_TMPFILE: a file without a name, that goes when it is closed unless Link gave it
  // one, which O_EXCL forbids.
  virtual Result<Opened> CreateUnnamed(const Identity& who, InodeId directory, uint32_t mode,
                                       int flags) = 0;
  virtual Result<Opened> Open(const Identity& who, InodeId inode, int flags) = 0;

  // Up to `length` bytes, fewer at the end of the file; slices to be read in order, not copied.
  virtual Result<std::vector<Payload>> Read(const OpenFilePtr& file, uint64_t offset,
                                            size_t length) = 0;
  // Buffered on return. `flags` are those of this one write, for fcntl(2) changes a descriptor's:
  // with O_SYNC or O_DSYNC it is on disk of every copy, with O_APPEND `offset` is ignored. The
  // set-id bits go unless `uid` is root's.
  virtual Status Write(uint32_t uid, const OpenFilePtr& file, uint64_t offset,
                       std::span<const std::byte> data, int flags) = 0;
  // fallocate(2): allocate, FALLOC_FL_KEEP_SIZE, _PUNCH_HOLE, _ZERO_RANGE; kNotSupported: others.
  virtual Status Allocate(uint32_t uid, const OpenFilePtr& file, int mode, uint64_t offset,
                          uint64_t length) = 0;
  // lseek(2) with SEEK_DATA or SEEK_HOLE. kBeyondEnd: none follows, or `offset` is not in the file.
  virtual Result<uint64_t> Seek(const OpenFilePtr& file, uint64_t offset, int whence) = 0;
  struct FileRange {
    OpenFilePtr file;
    uint64_t offset = 0;
    uint64_t length = 0;
  };
  // copy_file_range(2): how many bytes were copied, fewer than asked at the end of the source or
  // when it takes long. Whole blocks go from server to server.
  virtual Result<uint64_t> CopyRange(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                                     uint64_t offset) = 0;
  // close(2): starts the flush; an error of an earlier flush is told here to one who may write,
  // once.
  virtual Status Flush(const OpenFilePtr& file) = 0;
  // Data on disk on every active copy, size and directory entry committed.
  virtual Status Fsync(const OpenFilePtr& file) = 0;
  virtual Status FsyncDirectory(InodeId inode) = 0;
  virtual void Release(OpenFilePtr file) = 0;

  // Null: it serves no more. It is not called after this returns.
  virtual void SetKernelCache(KernelCache* kernel) = 0;
  virtual FileLocks& locks() = 0;

  // What the metaservers confine this mount to; nullopt: nothing.
  virtual std::optional<v1::Export> GetExport() const { return std::nullopt; }

  virtual Result<FileSystemSpace> Space() = 0;
  // Flushes every open file's buffers; for unmount.
  virtual Status FlushAll(Deadline deadline) = 0;
};

}  // namespace cairn
