// The file system as a library, through which a mount or a program uses a cluster. It depends on
// neither FUSE nor the kernel. Every call blocks until it completes or the mount's timeout expires.
// The library waits for unreachable servers and reconnects automatically.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/mount_location.h"
#include "common/mount_request.h"
#include "common/status.h"
#include "namespace/limits.h"
#include "rpc/address.h"
#include "rpc/payload.h"
#include "rpc/tls.h"

namespace cairn {

namespace v1 {
class ClientHandover;
class CrashState;
class InterruptedWork;
class MountReport;
}  // namespace v1
class RecordStore;

// Identifies the caller. Its groups are fetched only where they can matter.
struct Identity {
  uint32_t uid = 0;
  uint32_t gid = 0;
  std::vector<uint32_t> groups;
  uint32_t umask = 0;  // This applies to new inodes, unless the directory has a default ACL.
  // If set, it may refuse a change or an open for writing. It is asked again if the session is lost
  // before the change has run (rule L14).
  std::function<Status()> check_change = nullptr;
  bool keeps_access_time = false;  // It lists a directory that it has opened with O_NOATIME.
  std::optional<v1::Deletion> deletion{};  // For calls that may remove a name.
  bool is_unprivileged = false;  // User 0 without capabilities. Set only for calls of Files.
};

// Decides when a read updates st_atime.
enum class AccessTimeRule {
  kNever,
  // Like relatime, this updates it if it is a day old or not later than the last change.
  kRelative,
  kAlways,
};

struct TransportOptions {
  std::shared_ptr<const TlsContext> tls;
  bool allow_unix = true;
  bool local_reads = true;  // This applies to chunkservers that are reached by a UNIX socket.
  bool clones = true;       // A copy of a large file shares its chunks, so that no bytes travel.
  // If set, calls wait through any outage. The timeout then limits only mounting, unmounting and
  // the requests of `cairn` (decision 0056).
  bool hard = false;
  std::string rack;  // Reads prefer the copies in it.
  // So many threads read the replies with bulk data. If unset, that follows the host's cores.
  std::optional<size_t> io_threads;
};

// How old the contents of a mount's caches may be. With a weaker level the mount only reads.
struct Consistency {
  enum Level { kStrong, kBounded, kEventual };
  Level level = kStrong;
  Duration bound{};  // A kBounded mount shows nothing older.
};

struct BufferLimits {
  uint64_t write_behind_file_bytes = 64u << 20;
  uint64_t write_behind_bytes = 256u << 20;
  // If these two are unset, they follow what the mount measures. The window is what one file may
  // have in flight to one placement group.
  std::optional<uint64_t> read_ahead_bytes;
  std::optional<uint64_t> write_window_bytes;
  // A recall waits this long for the rest of an append that the kernel may have split. The rest
  // normally follows at once, but if there is none the whole time is lost.
  Duration rest_of_append = std::chrono::milliseconds(200);
  // If set, the mount takes directories that no other mount uses. It answers changes there by
  // itself and commits them in batches, each of which waits this long to fill.
  bool queue_changes = true;
  Duration batch_delay = std::chrono::milliseconds(100);
  // It returns them after this time without a change, so that nobody waits for it if it dies later.
  Duration idle_delegation = std::chrono::seconds(2);
  // The mount syncs closed files in the background after this time, when their servers have done
  // the work already. It syncs the oldest ones earlier if there are more than so many.
  Duration unsynced_age = 2 * timing::kSealIdle;
  size_t unsynced_files = 1u << 16;
  // This bounds all that the mount keeps for each file that is not open: attributes, names, tokens
  // and the versions of the kernel's pages. If unset, it follows the host's memory.
  std::optional<uint64_t> metadata_cache_bytes;
  Consistency consistency;
};

struct MountOptions {
  std::vector<Address> metaservers;
  TransportOptions transport;
  std::string cluster_id;  // If this is empty, the mount accepts the id that the cluster reports.
  std::string client_id;   // A label for the log. It does not select a session.
  MountLocation place;
  Duration timeout = timing::kMountTimeout;
  bool sync_close = false;  // If set, close(2) waits for the servers.
  bool read_only = false;
  AccessTimeRule access_times = AccessTimeRule::kRelative;
  BufferLimits buffers;
  // The mount renews the tokens of all open files at this interval. A token is valid for an hour,
  // and can be renewed for two more.
  Duration token_renewal = std::chrono::minutes(20);
  // This measures for how long no metaserver has heard the mount. Null means the system's clock.
  const Clock* silence_clock = nullptr;
};

// A mount calls this every second, and tells the leader if anything has happened.
using ActivitySource = std::function<v1::ActivityReport()>;

struct Entry {
  struct stat attributes{};
  bool keep_cache = false;  // Open and Create set this if the kernel's cached pages are valid.
  WallTime birth_time{};
  // Lookup and GetAttributes set how long the attributes may be cached. A call to KernelCache can
  // invalidate them earlier.
  Duration valid{};
  // Lookup sets this for a name that needs no lease. Nothing invalidates it, or the attributes.
  // The FUSE client also sets it on a leased entry; there a recall does invalidate both.
  Duration name_valid{};
  bool is_frozen = false;      // The leader has said so of this directory.
  bool is_incomplete = false;  // The file has lost writes (decision 0062).
  // GetAttributes sets this if the invalidations after missed recalls may overtake the reply.
  bool may_be_discarded = false;
};

// Where a transaction comes from.
struct TransactionOrigin {
  InodeId directory;
  uint64_t owner = 0;  // It holds the locks that the transaction takes.
  uint32_t pid = 0;
  bool may_change = false;
  std::vector<uint64_t> barriers{};  // No path may lead to these inodes.
};

// Where any other call of the service Files comes from.
struct CallOrigin {
  InodeId inode;
  bool may_change = false;
  // It returns the inodes to which no path of the request may lead.
  std::function<Result<std::vector<uint64_t>>()> find_barriers;
  // Returns those of the barriers that no mount of the caller shows.
  std::function<Result<std::vector<uint64_t>>()> find_hidden = nullptr;
  // It is called if the call only waits for changes, so that repeating it does no harm.
  std::function<void()> on_waiting = nullptr;
};

// One open file. Released by MountedFileSystem::Release. It outlasts a session that ended because
// the mount was silent, unless something that it relies on was lost (rule L1).
class OpenFile;
using OpenFilePtr = std::shared_ptr<OpenFile>;

struct AttributeChanges {
  std::optional<uint32_t> mode, uid, gid;
  std::optional<uint64_t> size;
  std::optional<WallTime> access_time, modify_time;
  bool access_time_now = false, modify_time_now = false;
  bool by_open_handle = false;   // An open handle proves the right to change the size.
  OpenFilePtr handle = nullptr;  // If set, the change fails when writes through it would.
};

// Keeps an inode usable for one system call, although it may lose its last name (decision 0055).
// A regular file is held open. The methods replace those of MountedFileSystem that have returned
// kStaleHandle, and answer as of the lookup. Thread-safe. It must not outlive the file system.
class PinnedInode {
 public:
  virtual ~PinnedInode() = default;
  virtual const Entry& entry() const = 0;
  virtual Result<std::string> ReadSymlink() const = 0;
  virtual Status CheckAccess(const Identity& who, uint32_t mask) const = 0;
  virtual Result<std::string> GetXattr(const Identity& who, std::string_view name) const = 0;
  virtual Result<std::vector<std::string>> ListXattrs(const Identity& who) const = 0;
  // A permitted change is ordered just before the removal, so nothing remains to be stored.
  virtual Result<Entry> SetAttributes(const Identity& who,
                                      const AttributeChanges& change) const = 0;
  virtual Status ChangeXattr(const Identity& who, std::string_view name, int flags) const = 0;
};
using PinnedInodePtr = std::shared_ptr<const PinnedInode>;

struct DirectoryItem {
  std::string name;
  uint64_t cookie = 0;  // Pass this to ReadDirectory to continue after this entry.
  // These are complete if the caller requested them and may search the directory. Otherwise only
  // st_ino and the type in st_mode are set, and st_nlink is 0.
  struct stat attributes{};
  bool last = false;  // No entry follows this one.
};

// Write takes this as its flags when the kernel writes back a page changed through mmap(2).
inline constexpr int kOfPage = -1;

struct FileSystemSpace {
  uint64_t total_bytes = 0;
  uint64_t available_bytes = 0;
  uint64_t inodes = 0;
  uint64_t available_inodes = uint64_t{1} << 40;  // Only a quota limits them.
};

// Files and directories whose writes or queued changes the mount has lost.
struct LostFiles {
  uint64_t count = 0;
  Status error;                    // This is the cause of the first loss.
  std::vector<std::string> paths;  // These name the first few, and are printable.
};

// The mount's losses are numbered from 1.
struct WrittenFiles {
  std::vector<InodeId> inodes;  // Sorted.
  uint64_t last_earlier_loss = 0;
  bool includes_all = false;     // It stands for all files of the mount.
  bool has_trees = false;        // Some inodes are directories, and stand for the files below them.
  std::vector<InodeId> moved{};  // Only renamed or linked here.
  std::vector<InodeId> moved_recent{};  // Those that another mount may not have synced.
};

// Writers sync older files by themselves. A move sets the change time, so ask before it.
inline bool MayHaveUnsyncedChunks(const struct stat& file) {
  constexpr int64_t kRecentSeconds = 180;
  return S_ISREG(file.st_mode) && std::cmp_greater(file.st_size, kMaxInlineBytes) &&
         file.st_ctim.tv_sec >= SystemClock().WallNow().seconds - kRecentSeconds;
}

// Who syncs a directory. The functions read /proc, and are called only when it matters.
struct DirectorySyncer {
  uint32_t uid = 0;
  std::function<bool()> covers_all_users = [] { return true; };
  std::function<uint64_t()> program = [] { return 0; };
};

class FileLocks;

// Invalidates the kernel's cached attributes and pages when other mounts change a file.
class KernelCache {
 public:
  virtual ~KernelCache() = default;
  // Invalidates the attributes that the kernel requested before this call. It waits only for a
  // thread that is applying a listing with this inode, and for a second at most.
  virtual void ForgetAttributes(InodeId inode) = 0;
  // Returns the thread whose request the calling thread serves, or 0 if that is not known.
  virtual uint32_t Requester() { return 0; }
  // That request has changed the directory. The kernel drops what changes by itself when it gets
  // the reply, so the attributes are invalidated only if it gets an error or nothing.
  virtual void ForgetAttributesUnlessReplied(InodeId directory) { ForgetAttributes(directory); }
  // Invalidates all pages of the file that were read before. It may wait for calls in flight.
  virtual void ForgetPages(InodeId inode) = 0;
  // Invalidates only [begin, end). The kernel first writes back changes made there through mmap(2).
  virtual void ForgetPages(InodeId inode, uint64_t begin, uint64_t end) = 0;
  // Waits until the pages whose write-back had begun before they were invalidated have been
  // written too. It waits for no page lock. Returns false at the deadline.
  virtual bool AwaitPageWrites(InodeId /*inode*/, Deadline /*deadline*/) { return true; }
  // Makes the file at least this long for the kernel, which never discards that. It may wait for
  // calls in flight.
  virtual void RaiseSize(InodeId inode, uint64_t size) = 0;
  // Keeps later system calls from using the cached names in the inode and of it, or any names for
  // 0. It does not block.
  virtual void RevokeNames(InodeId /*inode*/) {}
};

// Thread-safe.
class MountedFileSystem {
 public:
  // Opens the session. A kUnavailable or kDeadlineExceeded error names the unresponsive server.
  // `records`, if given, get what Recover() needs, and must outlive the mount.
  static Result<std::unique_ptr<MountedFileSystem>> Mount(MountOptions options,
                                                          ActivitySource activity = nullptr,
                                                          RecordStore* records = nullptr);
  // Flushes what is buffered, waiting at most the timeout, and closes the session.
  virtual ~MountedFileSystem() = default;

  // Handovers to another program (decision 0072).

  // Brings all accepted writes and changes to disk, and gives up what a successor cannot use. It
  // does not wait for the kernel. The mount stays usable.
  virtual Status SettleForHandover(Deadline /*deadline*/) { return OkStatus(); }
  // Describes the mount with these open files. Returns kBusy if it has not settled.
  // REQUIRES: no call is running, except those that wait for a lock or for changes.
  virtual Status SaveForHandover(const std::vector<OpenFilePtr>& /*files*/,
                                 v1::ClientHandover& /*saved*/) {
    return {ErrorCode::kUnimplemented, "this file system cannot be handed over"};
  }
  struct Inherited {
    std::unique_ptr<MountedFileSystem> file_system;
    std::vector<OpenFilePtr> files;  // In the order in which they were saved.
  };
  // Rebuilds that mount, and asks no server. ContinueInherited() must precede all other calls but
  // SetKernelCache(), and until then the predecessor may take the mount back.
  static Result<Inherited> Inherit(MountOptions options, ActivitySource activity,
                                   const v1::ClientHandover& saved, RecordStore* records = nullptr);
  virtual void ContinueInherited() {}
  virtual std::string ClusterId() const { return ""; }

  // Crashes (decision 0073).

  // Records a file that `request` has opened under this handle, which is not 0, until Release().
  virtual void RecordOpen(uint64_t /*handle*/, const OpenFilePtr& /*file*/, uint64_t /*request*/) {}
  // Rebuilds a mount from its records, and reports what was lost. It waits at most the timeout for
  // a leader. RecordOpen() must follow for each file, and ContinueInherited() as after Inherit().
  static Result<Inherited> Recover(MountOptions options, ActivitySource activity,
                                   const v1::CrashState& state, const v1::InterruptedWork& work,
                                   RecordStore* records);

  virtual Result<Entry> Lookup(const Identity& who, InodeId parent, std::string_view name) = 0;
  // Like Lookup, but costs further round trips. A lagging mount bypasses its cache.
  virtual Result<PinnedInodePtr> LookupAndPin(const Identity& who, InodeId parent,
                                              std::string_view name) = 0;
  // Returns whether `name` stands for `child` under a lease. No other mount can change that name
  // before KernelCache::RevokeNames has been called for `parent`.
  virtual bool IsNameLeased(InodeId /*parent*/, std::string_view /*name*/, InodeId /*child*/) {
    return false;
  }
  // Returns what Lookup would, if leases cover both the name and `child`, and no program here has
  // the file open. It asks no server and checks no permission.
  virtual std::optional<Entry> FindLeasedEntry(InodeId /*parent*/, std::string_view /*name*/,
                                               InodeId /*child*/) {
    return std::nullopt;
  }
  // Returns what GetAttributes would for a file that was just created, if a lease covers it.
  virtual std::optional<Entry> FindLeasedNewFile(InodeId /*inode*/) { return std::nullopt; }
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

  // These handle extended attributes and ACLs, with the errors of xattr(7). kNoData means that no
  // attribute has this name.
  virtual Result<std::string> GetXattr(const Identity& who, InodeId inode,
                                       std::string_view name) = 0;
  virtual Result<std::vector<std::string>> ListXattrs(const Identity& who, InodeId inode) = 0;
  // `flags` may contain XATTR_CREATE or XATTR_REPLACE.
  virtual Status SetXattr(const Identity& who, InodeId inode, std::string_view name,
                          std::string_view value, int flags) = 0;
  virtual Status RemoveXattr(const Identity& who, InodeId inode, std::string_view name) = 0;

  // Returns about `limit` entries after `cookie`, without "." and "..". Cookie 0 starts the
  // listing, and an empty result ends it.
  // REQUIRES: CheckAccess allowed `who` to read the directory when it was opened.
  virtual Result<std::vector<DirectoryItem>> ReadDirectory(const Identity& who, InodeId inode,
                                                           uint64_t cookie, uint32_t limit,
                                                           bool attributes) = 0;

  struct Opened {
    Entry entry;
    OpenFilePtr file;
    bool was_open = false;  // Create sets this if the file existed and was open on this mount.
    bool is_new = false;
  };
  // O_ACCMODE, O_TRUNC and O_EXCL in `flags` have the same meaning as in open(2).
  virtual Result<Opened> Create(const Identity& who, InodeId parent, std::string_view name,
                                uint32_t mode, int flags) = 0;
  // Implements open(2) with O_TMPFILE. The file is deleted when it is closed, unless Link has given
  // it a name. O_EXCL forbids such a link.
  virtual Result<Opened> CreateUnnamed(const Identity& who, InodeId directory, uint32_t mode,
                                       int flags) = 0;
  virtual Result<Opened> Open(const Identity& who, InodeId inode, int flags) = 0;

  // Returns `length` bytes, or fewer at the end of the file, as ordered slices without copying.
  virtual Result<std::vector<Payload>> Read(const OpenFilePtr& file, uint64_t offset,
                                            size_t length) = 0;
  // Buffers the data. Each write passes its own `flags`, because fcntl(2) can change those of a
  // descriptor. With O_SYNC or O_DSYNC the data is on disk on every copy on return. With O_APPEND
  // `offset` is ignored. The write clears the set-id bits unless `uid` is root.
  virtual Status Write(uint32_t uid, const OpenFilePtr& file, uint64_t offset,
                       std::span<const std::byte> data, int flags) = 0;
  // Implements fallocate(2) for plain allocation, FALLOC_FL_KEEP_SIZE, _PUNCH_HOLE and _ZERO_RANGE.
  // Returns kNotSupported for other modes.
  virtual Status Allocate(uint32_t uid, const OpenFilePtr& file, int mode, uint64_t offset,
                          uint64_t length) = 0;
  // Implements lseek(2) with SEEK_DATA or SEEK_HOLE. Returns kBeyondEnd if no match follows or
  // `offset` is outside the file.
  virtual Result<uint64_t> Seek(const OpenFilePtr& file, uint64_t offset, int whence) = 0;
  // Answers kOriginsRequest (common/mount_request.h).
  virtual Status FindOrigins(const OpenFilePtr& /*file*/, FileOrigins& /*origins*/) {
    return {ErrorCode::kNotSupported, "the file has no frozen layers"};
  }
  struct FileRange {
    OpenFilePtr file;
    uint64_t offset = 0;
    uint64_t length = 0;
  };
  // Implements copy_file_range(2) and returns the number of bytes copied. The count is short at the
  // end of the source or if the copy would take long. Whole blocks go from server to server,
  // unless the target can become a clone (docs/operations/snapshots.md).
  virtual Result<uint64_t> CopyRange(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                                     uint64_t offset) = 0;
  // Starts the flush for close(2). It reports an earlier flush error once to a writable handle, and
  // waits for the servers while some are known to be away.
  virtual Status Flush(const OpenFilePtr& file) = 0;
  // Waits until every active copy has the data on disk, and the size and name are committed.
  virtual Status Fsync(const OpenFilePtr& file) = 0;
  // Does the same, but does not wait for a commit that would change only times.
  virtual Status Fdatasync(const OpenFilePtr& file) { return Fsync(file); }
  // Waits until all changes of names and attributes so far are committed, and until the files below
  // the directory that were written and closed are on disk. Reports a loss among these files once.
  virtual Status FsyncDirectory(InodeId inode) = 0;
  // Reports the loss once to each program.
  virtual Status FsyncDirectoryFor(InodeId inode, const DirectorySyncer& /*syncer*/) {
    return FsyncDirectory(inode);
  }
  virtual void Release(OpenFilePtr file) = 0;

  // Sets the cache to invalidate. Null detaches it, and it is not called after this returns.
  virtual void SetKernelCache(KernelCache* kernel) = 0;
  virtual FileLocks& locks() = 0;

  // Returns the export that the metaservers confine this mount to, or nullopt if there is none.
  virtual std::optional<v1::Export> GetExport() const { return std::nullopt; }

  // Below a directory with a quota, this shows that quota.
  virtual Result<FileSystemSpace> Space(InodeId inode) = 0;
  // Flushes the buffers of every open file, and the queued changes. It syncs no chunk.
  virtual Status FlushAll(Deadline deadline) = 0;
  // Has the kernel write back the pages that programs have changed through mmap(2), before the
  // mount ends. A failure counts as a loss of every file that may be mapped.
  virtual Status WriteBackPages(Deadline /*deadline*/) { return OkStatus(); }
  // Waits until all that was written so far, those pages included, is on disk or lost. After a
  // failure the mount still has the rest. TakeLosses() must follow.
  virtual Status SyncAll(Deadline deadline) { return FlushAll(deadline); }
  // Waits while writes that are buffered now keep draining over a slow link. Returns the deadline
  // for syncing them, which is `timeout` after the last progress.
  virtual Deadline AwaitBacklog(Duration timeout) { return Deadline::After(timeout); }
  // Does both, but does not wait for other users' files outside `top`.
  virtual Status SyncAllFor(const Identity& /*who*/, InodeId /*top*/, Duration timeout) {
    return SyncAll(AwaitBacklog(timeout));
  }
  // Sends the batched closes of written files. If the mount died first, those files would count as
  // abandoned instead of complete.
  virtual Status ReportCloses(Deadline /*deadline*/) { return OkStatus(); }
  // Syncs the file that is about to get this name, if that makes it a job. Link() and Rename() do
  // so themselves.
  virtual Status SyncBeforeNaming(InodeId /*directory*/, std::string_view /*name*/,
                                  const std::function<Result<Entry>()>& /*look_up*/) {
    return OkStatus();
  }
  // Returns whether a chunkserver has acknowledged a write within this time.
  virtual bool HasWrittenWithin(Duration /*time*/) { return false; }
  // Returns what was lost at or below the inode since this user last asked about it.
  virtual LostFiles TakeLosses(uint32_t /*uid*/, InodeId /*inode*/) { return {}; }
  // Returns the same, and leaves it for the next call.
  virtual LostFiles PeekLosses(uint32_t /*uid*/, InodeId /*inode*/) { return {}; }
  // These two wait for no other files. The first returns all losses since the given one, to every
  // caller. The second returns the incomplete files, or else once the losses that have no mark.
  virtual Result<LostFiles> SyncWritten(const WrittenFiles& /*files*/, Duration /*timeout*/) {
    return LostFiles();
  }
  virtual Result<LostFiles> SyncAtOrBelow(const Identity& /*who*/, InodeId /*inode*/,
                                          Duration /*timeout*/) {
    return LostFiles();
  }
  // The count grows when all mounts have marked the files that a power loss has damaged.
  virtual uint64_t CountCheckedPowerLosses() { return 0; }
  virtual bool HasLostPowerSince(uint64_t /*checked*/) { return false; }
  virtual Status AwaitPowerLossChecks() { return OkStatus(); }
  virtual Status MarkIncomplete(const std::vector<InodeId>& /*files*/) { return OkStatus(); }
  // Clears the mark of an incomplete file.
  virtual Status AcceptIncomplete(const Identity& /*who*/, InodeId /*inode*/) { return OkStatus(); }
  // Returns whether bytes that were just read may lack writes of this mount. It syncs the file only
  // if their placement group has changed since the write, or if the bytes were copied instead.
  virtual Result<LostFiles> CheckReadBack(const FileRange& /*range*/, bool /*is_copy*/,
                                          uint64_t /*last_earlier_loss*/) {
    return LostFiles();
  }
  // Syncs the files of a job that has not. After an outage, the lock of `subject` waits for that.
  virtual void OnJobInterrupted(InodeId /*subject*/, const std::vector<InodeId>& /*files*/,
                                BootTime /*began*/) {}
  // Sets kHistoryAttribute in the background, as soon as a leader answers.
  virtual void StoreHistorySoon(const Identity& /*who*/, InodeId /*lock*/,
                                const std::string& /*history*/) {}
  // Lists those of the files that are not on disk or have lost writes.
  virtual std::vector<InodeId> ListUnconfirmed(const WrittenFiles& /*files*/) { return {}; }
  // Returns the printable path in the cluster, as far as the mount knows it.
  virtual std::string DescribePath(InodeId /*inode*/) { return ""; }
  struct Observation {
    Duration interval{};
    bool probes_servers = false;
    std::function<void()> on_begin;
    // Runs when the interval ends, and returns the files whose lock holders are wanted.
    std::function<std::vector<InodeId>()> on_end;
  };
  // Watches the connections, and then asks the leader. Takes at most 5 s longer than the interval.
  virtual void ObserveServers(const Observation& /*observation*/, v1::MountReport& /*report*/) {}
  struct DirtyFile {
    InodeId inode;
    uint32_t writer_uid = 0;
    uint64_t bytes = 0;
  };
  virtual std::vector<DirtyFile> ListDirtyFiles() { return {}; }
  virtual uint64_t LastLoss() { return 0; }
  // Returns whether the file is closed and on disk, and has lost nothing.
  virtual bool IsSettled(InodeId /*inode*/) { return true; }
  // Returns the handles of RecordOpen() that have the file open with O_RDWR, and that stay with a
  // lost session.
  virtual std::vector<uint64_t> ListDeadMappableHandles(InodeId /*inode*/) { return {}; }
  // Returns kQuotaExceeded if the range has holes that a mapping could not fill within the quotas.
  // `may_be_fault` is called only if that is in question, and nothing is checked if it says no.
  virtual Status AdmitMappedPages(const FileRange& /*range*/,
                                  const std::function<bool()>& /*may_be_fault*/) {
    return OkStatus();
  }
  // Reports what is not written by now as lost, and closes the session. It takes some seconds at
  // most, even while other calls wait, and every later call fails.
  virtual void End() {}
  // From now on, every change of names and attributes is committed before its call returns.
  virtual Status StopQueueingChanges() { return OkStatus(); }
  // Once a lost session has dropped changes or writes, every change and fsync fails with kIoError
  // until this is called (rule L13). Returns whether they did.
  virtual bool ResumeChanges() { return false; }
  virtual bool IsHalted() { return false; }
  // A crash halts only the users whom its losses concern, and each of those may resume.
  virtual bool IsHaltedFor(uint32_t /*uid*/) { return IsHalted(); }
  virtual bool ResumeChangesOf(uint32_t /*uid*/) { return false; }
  // Returns whether the mount knows, without asking, that the user owns the inode.
  virtual bool IsKnownOwner(uint32_t /*uid*/, InodeId /*inode*/) { return false; }
  // Makes a call of the service Files about the inode, as client/metadata/file_calls.h says.
  virtual void CallFiles(const Identity& /*who*/, const CallOrigin& /*origin*/, uint32_t /*method*/,
                         std::string_view /*request*/,
                         const std::function<void(Result<std::string>)>& done) {
    done(Fail(ErrorCode::kUnimplemented, "this file system does not support commands"));
  }
  // Runs a serialized v1::TransactRequest, as client/metadata/transactions.h says.
  virtual Result<std::string> Transact(const Identity& /*who*/, const TransactionOrigin& /*origin*/,
                                       std::string_view /*request*/) {
    return Fail(ErrorCode::kUnimplemented, "this file system does not support transactions");
  }
  // Ends the locks that the owner's transactions have taken. It does not wait.
  virtual void EndTransactions(uint64_t /*owner*/) {}
  virtual bool MayLag() const { return false; }
  // Returns how old what the mount shows of the inode may be.
  virtual Result<Duration> AgeOf(InodeId /*inode*/) { return Duration::zero(); }
};

}  // namespace cairn
