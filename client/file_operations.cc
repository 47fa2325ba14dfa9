#include "client/file_operations.h"

#include <fcntl.h>

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "client/metadata/conversions.h"
#include "client/read/hole_finder.h"
#include "common/backoff.h"
#include "common/cluster_version.h"
#include "common/logging.h"
#include "namespace/open_flags.h"
#include "permissions/access.h"

namespace cairn::client {

namespace {

constexpr int kMaxRefetches = 3;
constexpr int kReadLeaseTries = 3;
// Without a metaserver, an open file is read from the chunkservers after this time.
constexpr Duration kReadLeaseTimeout = std::chrono::seconds(2);
constexpr Duration kReadLeasePause = std::chrono::seconds(5);
// This marks the opens of OpenForMount. No flag of open(2) has this bit, and no request carries it.
constexpr int kOpenForMount = 1 << 30;

bool Writes(int flags) {
  return (flags & O_ACCMODE) != O_RDONLY;
}

v1::CreateRequest MakeCreateRequest(const Identity& who, InodeId parent, std::string_view name,
                                    uint32_t mode, int flags) {
  v1::CreateRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_mode(mode);
  request.set_umask(who.umask);
  request.set_flags(RequestFlagsOf(flags));
  return request;
}

// If a write(2) begins inside a page that the kernel has not cached, the kernel sends the part in
// that page by itself. Nothing tells it from a write that happens to end with the page.
bool MayBeFirstPart(uint64_t offset, size_t length) {
  return offset % PageBytes() != 0 && offset % PageBytes() + length == PageBytes();
}

// A lost write is the more important error, so it goes before the status of a wait.
Status LossOr(FileHandle& handle, Status status) {
  RETURN_IF_ERROR(handle.TakeError());
  return status;
}

// Such bytes would read as zeros. An empty range stands for the whole file.
bool NeedsWriterToFlush(FileState& file, ByteRange bytes) {
  const std::optional<uint64_t> unconfirmed = file.writer().UnconfirmedFrom();
  return unconfirmed && (bytes.end == 0 || bytes.end > *unconfirmed);
}

// The mount knows only one name of a file with several links.
bool MayBeJob(const MountParts& mount, InodeId inode) {
  if (mount.session.names().IsJob(inode)) return true;
  const std::optional<v1::Attributes> known = mount.cache.FindAttributes(inode);
  return known && known->links() > 1 &&
         mount.session.cluster_version() >= kSharedHostsClusterVersion;
}

}  // namespace

// ---- Opening ----

Result<FileOperations::Opened> FileOperations::Create(const Identity& who, InodeId parent,
                                                      std::string_view name, uint32_t mode,
                                                      int flags) {
  const Deadline deadline = Deadline::After(mount_.options.timeout);
  for (;;) {
    Result<Opened> opened = CreateOnce(who, parent, name, mode, flags);
    if (opened || opened.error().code() != ErrorCode::kStaleHandle) return opened;
    // Only the kernel can follow a link or open a pipe. It does so after this error.
    const Result<Entry> found = names_.Lookup(who, parent, name);
    const bool may_succeed =
        found ? S_ISREG(found->attributes.st_mode) : found.error().code() == ErrorCode::kNotFound;
    if (!may_succeed || deadline.Passed()) return opened;
  }
}

Result<FileOperations::Opened> FileOperations::CreateOnce(const Identity& who, InodeId parent,
                                                          std::string_view name, uint32_t mode,
                                                          int flags) {
  RETURN_IF_ERROR(names_.CheckChange(parent, name));
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  OpenRegistry& opens = mount_.session.opens();
  const absl::Cleanup end = [&opens, number = opens.BeginCreate()] { opens.EndCreate(number); };
  const uint64_t round = opens.close_rounds();
  ASSIGN_OR_RETURN(auto reply,
                   admitted.ChangeInAnySession<v1::EntryResponse>(
                       v1::METADATA_CREATE, MakeCreateRequest(who, parent, name, mode, flags)));
  auto& [response, session] = reply;
  const InodeId inode(response.attributes().inode());
  names_.CacheName(response.also(), parent, name, inode);
  if (response.created()) return FinishOpen(std::move(response), session, who, flags);

  // The file existed. A Close that is due or was in flight may undo this open, so it is repeated.
  const bool raced_with_close =
      opens.MustEndIntent(inode) || round % 2 == 1 || round != opens.close_rounds();
  const FileStatePtr known = mount_.files.Find(inode);
  const bool was_open = known != nullptr && known->writer().HasHandles();
  Result<Opened> opened = raced_with_close ? Open(who, inode, flags & ~(O_TRUNC | O_CREAT | O_EXCL))
                                           : FinishOpen(std::move(response), session, who, flags);
  if (opened) opened->was_open = was_open;
  return opened;
}

Result<FileOperations::Opened> FileOperations::CreateUnnamed(const Identity& who, InodeId directory,
                                                             uint32_t mode, int flags) {
  RETURN_IF_ERROR(CheckNotInSnapshot(directory));
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  OpenRegistry& opens = mount_.session.opens();
  const absl::Cleanup end = [&opens, number = opens.BeginCreate()] { opens.EndCreate(number); };
  ASSIGN_OR_RETURN(auto reply, admitted.ChangeInAnySession<v1::EntryResponse>(
                                   v1::METADATA_CREATE,
                                   MakeCreateRequest(who, directory, "", mode, flags | O_TMPFILE)));
  return FinishOpen(std::move(reply.first), reply.second, who, flags);
}

Result<FileOperations::Opened> FileOperations::Open(const Identity& who, InodeId inode, int flags) {
  const bool changes = Writes(flags) || (flags & O_TRUNC) != 0;
  if (changes) RETURN_IF_ERROR(CheckNotInSnapshot(inode));
  ASSIGN_OR_RETURN(MetadataClient metadata,
                   changes ? mount_.Admit(who) : Result<MetadataClient>(mount_.metadata));
  const SessionId current = changes ? metadata.admitted_under() : mount_.session.Current();
  const bool will_write =
      (flags & O_TRUNC) != 0 || (flags & (O_ACCMODE | O_APPEND)) == (O_WRONLY | O_APPEND);
  if (!Writes(flags) || !will_write || !MayBeJob(mount_, inode))
    return OpenThrough(metadata, current, who, inode, flags);

  // The intent comes first, or a worker could finish the emptied job before its first new byte.
  ASSIGN_OR_RETURN(const Opened guard,
                   OpenThrough(metadata, current, who, inode, (flags & ~O_TRUNC) | kOpenForMount));
  FileHandle& handle = FileHandle::Of(guard.file);
  const absl::Cleanup release = [&] { Release(handle); };
  RETURN_IF_ERROR(handle.writer().BeginIntent());
  if (handle.writer().CommittedAttributes().links() == 0)
    return Fail(ErrorCode::kStaleHandle, "the job was removed");  // The kernel looks it up again.
  return OpenThrough(metadata, current, who, inode, flags);
}

Result<FileOperations::Opened> FileOperations::OpenForMount(const Identity& who, InodeId inode,
                                                            int flags, Deadline deadline) {
  MetadataClient metadata = mount_.metadata.WithTimeout(deadline.Left());
  Result<Opened> opened =
      OpenThrough(metadata, mount_.session.Current(), who, inode, flags | kOpenForMount);
  if (!opened || !Writes(flags) || mount_.cache.MayRead(inode)) return opened;
  // The open may have left the file's sharers alone, but the caller must see their writes (L1).
  FileHandle& handle = FileHandle::Of(opened->file);
  v1::GetAttributesRequest request;
  request.set_inode(inode.value);
  request.set_session(handle.session.value);
  request.set_to_read(true);
  const auto entry = metadata.Query<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request);
  if (!entry) {
    Release(handle);
    return Fail(entry.error());
  }
  handle.writer().Revalidate(*entry);
  return opened;
}

Result<FileOperations::Opened> FileOperations::OpenThrough(MetadataClient& metadata,
                                                           SessionId current, const Identity& who,
                                                           InodeId inode, int flags) {
  if (auto opened = OpenCached(current, who, inode, flags)) return *std::move(opened);
  const Deadline deadline = Deadline::After(metadata.timeout());
  ASSIGN_OR_RETURN(const SessionId session, mount_.session.Ensure(deadline));
  // This hold keeps a Close of the same inode from crossing the request.
  OpenRegistry& opens = mount_.session.opens();
  RETURN_IF_ERROR(Writes(flags) ? opens.Begin(inode, deadline)
                                : opens.BeginReading(inode, deadline));
  Result<Opened> opened = SendOpen(metadata, who, inode, flags);
  if (!Writes(flags)) opens.EndReading(session, inode);
  mount_.session.Release(session, inode);
  return opened;
}

std::optional<FileOperations::Opened> FileOperations::OpenCached(SessionId session,
                                                                 const Identity& who, InodeId inode,
                                                                 int flags) {
  if ((flags & O_TRUNC) != 0) return std::nullopt;
  std::optional<v1::EntryResponse> cached = mount_.cache.Find(inode);
  if (!cached || !cached->has_file() || cached->attributes().links() == 0) return std::nullopt;
  v1::InodeRecord record;
  *record.mutable_attributes() = cached->attributes();
  // A refusal is left to the metaserver.
  if (!CheckOpen(record, ToCaller(who), static_cast<uint32_t>(flags)).ok()) return std::nullopt;
  FileStatePtr file = mount_.files.Reopen(inode, session, flags);
  if (file == nullptr && !Writes(flags) && (flags & kOpenForMount) == 0) {
    file = OpenUnderLease(session, who, *cached);
  }
  if (file == nullptr) return std::nullopt;
  return MakeHandle(file, *std::move(cached), who, flags);
}

FileStatePtr FileOperations::OpenUnderLease(SessionId session, const Identity& who,
                                            const v1::EntryResponse& cached) {
  const InodeId inode(cached.attributes().inode());
  if (cached.token().empty() || !cached.file().has_layout()) return nullptr;
  if (mount_.metadata.delegation().AnswersAtOnce(inode)) return nullptr;
  if (!mount_.session.opens().BeginUnderLease(session, inode, cached.token())) return nullptr;
  const absl::Cleanup release = [&] { mount_.session.Release(session, inode); };
  // The lease is checked after the hold is taken, so whatever ends it later finds the hold.
  if (!mount_.cache.MayRead(inode, cached.attributes().version())) return nullptr;
  if (!mount_.session.may_open_under_lease()) return nullptr;
  const Result<FileStatePtr> file = mount_.files.Acquire(cached, session);
  if (!file) return nullptr;
  (*file)->writer().tokens().Learn(cached.token(), O_RDONLY, ToCaller(who));
  return *file;
}

Result<FileOperations::Opened> FileOperations::SendOpen(MetadataClient& metadata,
                                                        const Identity& who, InodeId inode,
                                                        int flags) {
  v1::OpenRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_flags(RequestFlagsOf(flags));
  const FileStatePtr truncated = (flags & O_TRUNC) != 0 ? mount_.files.Find(inode) : nullptr;
  const uint64_t ticket = mount_.cache.Ticket();
  std::pair<v1::EntryResponse, SessionId> reply;
  const auto send = [&]() -> Status {
    const bool frees = (flags & O_TRUNC) != 0 && mount_.MayHaveBlocksPast(inode, 0);
    ASSIGN_OR_RETURN(reply,
                     metadata.ChangeInAnySession<v1::EntryResponse>(v1::METADATA_OPEN, request));
    if (frees) mount_.near_full.NoteRelease();
    if ((flags & O_TRUNC) != 0) mount_.files.OnEmptied(inode);
    if (truncated == nullptr) return OkStatus();
    truncated->writer().OnEmptied();
    truncated->writer().LearnOwnChange(reply.first);
    truncated->pages()->AwaitRaisedSize();
    return OkStatus();
  };
  RETURN_IF_ERROR(truncated != nullptr ? truncated->writer().WithWritesPaused(send) : send());
  // A token that only reads lets the next open do without the leader.
  if (!Writes(flags) && (flags & O_TRUNC) == 0 && reply.first.token() != kDeferredToken &&
      mount_.session.may_open_under_lease()) {
    mount_.cache.Learn(ticket, reply.first);
  }
  return FinishOpen(std::move(reply.first), reply.second, who, flags);
}

Result<FileOperations::Opened> FileOperations::FinishOpen(v1::EntryResponse response,
                                                          SessionId session, const Identity& who,
                                                          int flags) {
  const InodeId inode(response.attributes().inode());
  const std::string token = response.token();
  Result<FileStatePtr> file = mount_.files.Acquire(response, session);
  for (int i = 0; i < kMaxRefetches && !file && file.error().code() == ErrorCode::kBusy; ++i) {
    ASSIGN_OR_RETURN(response, names_.FetchAttributes(inode));
    file = mount_.files.Acquire(response, session);
  }
  RETURN_IF_ERROR(file);
  mount_.session.opens().OnOpened(session, inode);
  FileWriter& writer = (*file)->writer();
  // The intent is set before the token, which lets other threads open the file from the cache.
  if (response.created() && Writes(flags)) writer.OnCreated(token != kDeferredToken);
  if (Writes(flags)) writer.SetDirectory(DirectoryOf(response));
  if (mount_.session.opens().IsTainted(session, inode)) writer.InheritTaintedIntent();
  // The mount has checked such an open, and the mode may forbid it by the time the token is needed.
  // So it asks as root then, if it may.
  const bool asks_as_root = token == kDeferredToken && !mount_.metadata.delegation().IsConfined();
  writer.tokens().Learn(token, flags, asks_as_root ? v1::Caller() : ToCaller(who));
  return MakeHandle(*file, std::move(response), who, flags);
}

FileOperations::Opened FileOperations::MakeHandle(const FileStatePtr& file,
                                                  v1::EntryResponse response, const Identity& who,
                                                  int flags) {
  auto handle = std::make_shared<FileHandle>(file, who, flags);
  if ((flags & O_ACCMODE) == O_RDONLY) file->writer().MakeHandleReader();
  if ((flags & O_ACCMODE) == O_RDWR) file->OnOpenForMapping();
  // Without a lease the version may not show what sharers write, and nobody would recall the pages.
  const bool knows_version = mount_.cache.MayRead(file->id());
  const bool keep_cache = (flags & kOpenForMount) == 0 &&
                          file->pages()->OnOpen(response.attributes().version()) && knows_version;
  if (!keep_cache) file->reader().Invalidate();
  const bool is_new = response.created();
  Entry entry = names_.ToEntry(std::move(response));
  entry.keep_cache = keep_cache;
  return {.entry = entry, .file = std::move(handle), .is_new = is_new};
}

// ---- Reading ----

Result<std::vector<Payload>> FileOperations::Read(FileHandle& handle, uint64_t offset,
                                                  size_t length) {
  if (length == 0) return std::vector<Payload>{};
  FileState& file = handle.file();
  RETURN_IF_ERROR(mount_.session.CheckAlive(file.session(), file.id()));
  const ByteRange wanted{offset, offset + length};
  RETURN_IF_ERROR(PrepareRead(file, wanted));
  file.OnFilled(wanted);
  const bool leased = mount_.cache.MayRead(file.id());
  NoteRead(handle);
  if (!Writes(handle.flags) && handle.MarkRead()) {
    // This mount's own writes recall nothing. They are either uncommitted or in a newer version.
    readahead_.OnFirstRead(handle.opener(), handle, file.reader(), [&](uint64_t version) {
      return file.writer().IsClean() && file.writer().CommittedAttributes().version() == version;
    });
  }
  Result<std::vector<Payload>> bytes = file.reader().Read(handle.readahead(), offset, length);
  // While no metaserver answers, the kernel keeps such pages. They go when one answers again.
  if (!leased && mount_.cache.IsRenewed()) mount_.kernel.OnPagesWithoutLease(file.pages());
  return bytes;
}

void FileOperations::NoteRead(FileHandle& handle) {
  if ((handle.flags & O_NOATIME) != 0) return;
  mount_.access_times.NoteRead(handle.inode, handle.writer().Times());
}

Status FileOperations::PrepareRead(FileState& file, ByteRange locked) {
  // With an outdated size the read would be short, and the kernel would cut its pages there.
  if (!NeedsWriterToFlush(file, locked)) {
    if (mount_.cache.MayRead(file.id(), file.writer().ContentsVersion())) return OkStatus();
    if (!mount_.cache.IsRenewed() && SystemClock().Now() < skip_leases_until_.load()) {
      return OkStatus();
    }
  }
  Backoff backoff;
  const KernelPages::LeaseWait wait(*file.pages(), locked);
  for (int tries = 1;; ++tries) {
    ASSIGN_OR_RETURN(const bool answered, RequestReadLease(file, locked));
    const bool refused = answered && !mount_.cache.MayRead(file.id());
    if (!refused || tries == kReadLeaseTries) return OkStatus();
    backoff.Sleep(Deadline::After(mount_.options.timeout));
  }
}

Result<bool> FileOperations::RequestReadLease(FileState& file, ByteRange bytes) {
  v1::GetAttributesRequest request;
  request.set_inode(file.id().value);
  request.set_session(file.session().value);
  request.set_to_read(true);
  Deadline deadline = Deadline::After(mount_.options.timeout);
  // While a metaserver renews the leases, a slow reply means that it waits for the file's writer.
  do {
    const auto entry = mount_.metadata.Query<v1::EntryResponse>(
        v1::METADATA_GET_ATTRIBUTES, request, Earlier(deadline, kReadLeaseTimeout));
    if (entry.has_value()) {
      skip_leases_until_ = BootTime{};
      file.writer().Revalidate(*entry);
      return true;
    }
    if (mount_.session.AwaitsBacklog()) deadline = Deadline::After(mount_.options.timeout);
    if (!IsTransient(entry.error().code()) || deadline.Passed()) return Fail(entry.error());
  } while (mount_.cache.IsRenewed() || NeedsWriterToFlush(file, bytes));
  skip_leases_until_ = SystemClock().Now() + kReadLeasePause;
  return false;
}

// ---- Writing and closing ----

// A writer notices the loss only when its request ends. An open under the next session may have
// taken its place by then, and no sync would wait for it.
void FileOperations::BeforeSessionLoss(SessionId session) {
  const Status dropped(ErrorCode::kIoError, "buffered writes were lost with the session");
  bool loses_writes = false;
  for (const std::shared_ptr<FileWriter>& file : mount_.files.Dirty()) {
    if (file->session() != session || !file->HasVolatileWrites()) continue;
    loses_writes = true;
    file->OnBufferDropped(v1::MountLoss::CAUSE_SESSION_LOST, dropped);
  }
  if (loses_writes) mount_.metadata.delegation().OnWritesLost(session);
}

void FileOperations::OnPageRefused(FileHandle& handle, const Status& cause) {
  // SQLite keeps only locks and an index there, and builds those anew after its session is lost.
  const bool is_dead = handle.session != mount_.session.Current();
  if (is_dead && mount_.session.names().OnlyPlaceOf(handle.inode).second.ends_with("-shm")) {
    LOG_WARN("a page of a database's shared memory is dropped inode={}", handle.inode);
    return;
  }
  if (handle.session == kBeforeCrash) {
    mount_.session.halted_users().OnLoss(handle.opener().uid);
  } else if (is_dead) {
    mount_.metadata.delegation().OnWritesLost(handle.session);
  }
  handle.writer().OnPageRefused(cause);
}

Status FileOperations::Write(uint32_t uid, FileHandle& handle, uint64_t offset,
                             std::span<const std::byte> data, int flags) {
  const bool writeback = flags == kOfPage;
  // The program has stored into a page already, so even a halted mount takes it if it can.
  if (!writeback) RETURN_IF_ERROR(mount_.CheckWritableBy(handle.opener().uid));
  // The kernel drops a page that is refused, so an earlier error is left for the program's calls.
  if (!writeback) RETURN_IF_ERROR(handle.TakeError());
  FileWriter& writer = handle.writer();
  // A page has its own offset, whatever the flags of the descriptor are.
  if (writeback) flags = 0;
  const bool append = (flags & O_APPEND) != 0;
  WriteKind kind{.append = append,
                 .clear_set_id = uid != 0,
                 .writeback = writeback,
                 .may_continue = append && MayBeFirstPart(offset, data.size()),
                 .is_awaited = !writeback && mount_.near_full.Now()};
  // Another thread may take the handle's error.
  WriteErrors::Cursor own_errors = kind.is_awaited ? writer.ErrorCursorForNewHandle() : 0;
  if (append) writer.BeginAppend();
  const absl::Cleanup end_append = [&] {
    if (append) writer.EndAppend();
  };
  FileState& file = handle.file();
  const ByteRange bytes{offset, offset + data.size()};
  const auto write = [&] {
    Status written = writer.Write(offset, kind, data);
    if (written.code() != ErrorCode::kQuotaExceeded || append) return written;
    // Only its chunkservers know which blocks a sparse chunk has.
    const HoleFinder holes(&mount_.chunks, mount_.options.timeout, /*zeros_are_data=*/true);
    kind.overwrites = holes.NextHole(writer, offset, bytes.end).value_or(0) >= bytes.end;
    return kind.overwrites ? writer.Write(offset, kind, data) : written;
  };
  RETURN_IF_ERROR(writeback ? file.WithWritebackLease(std::cref(write), bytes)
                  : append  ? file.WithWriteLease(std::cref(write), bytes)
                            : file.WithRangeLease(std::cref(write), bytes));
  if (!writeback) {
    file.OnFilled(bytes);
    mount_.kernel.OnWritten(file.pages(), data.size());
  }
  // Nobody may run the changed program with its owner's rights, not even for a second.
  if (uid != 0 && writer.HasSetId()) RETURN_IF_ERROR(writer.Flush());
  if ((flags & O_DSYNC) != 0) {
    const bool with_times = (flags & O_SYNC) == O_SYNC;
    RETURN_IF_ERROR(Fsync(handle, with_times ? SyncScope::kDataAndTimes : SyncScope::kData));
  } else if (kind.is_awaited || (!writeback && mount_.near_full.Now())) {
    // Near a full disk, each write waits for the chunkservers, so that it gets its own ENOSPC.
    RETURN_IF_ERROR(LossOr(handle, writer.AwaitStored(writer.StartFlush())));
  }
  return kind.is_awaited ? writer.TakeError(own_errors) : OkStatus();
}

Status FileOperations::Flush(FileHandle& handle) {
  FileWriter& writer = handle.writer();
  Delegation& delegation = mount_.metadata.delegation();
  const bool waits = mount_.options.sync_close || (Writes(handle.flags) && writer.ServersAreAway());
  // Only the release shows that no descriptor is left, and the feed must not tell of the file as
  // written before. A commit in the queue can still be amended then. Any other waits for it,
  // and so does that of a job, which a worker could otherwise take after a rename.
  const bool awaits_release = Writes(handle.flags) &&
                              mount_.session.cluster_version() >= kBooksClusterVersion &&
                              (waits || !delegation.AnswersAtOnce(handle.inode) ||
                               mount_.session.names().IsJob(handle.inode));
  const bool is_small = writer.OnClose(/*may_end_intent=*/!awaits_release);
  const uint64_t newest = awaits_release && is_small && !waits ? 0 : writer.StartFlush();
  Status committed = waits ? writer.AwaitCommitted(newest) : OkStatus();
  if (committed.ok() && Writes(handle.flags)) {
    committed = mount_.options.sync_close ? names_.SyncChanges(handle.inode, handle.session)
                                          : delegation.CheckLoss(handle.inode, handle.session);
  }
  // Readers do not check close(2), so they must not use up an error that a writer has to see.
  // Nor must the exit of a child that has inherited the descriptor, so fsync still reports it.
  if (Writes(handle.flags)) RETURN_IF_ERROR(handle.ShowError());
  return committed;
}

Status FileOperations::Fsync(FileHandle& handle, SyncScope scope) {
  mount_.commits.SendAndAwait();
  FileWriter& writer = handle.writer();
  const uint64_t newest = writer.WriteCount();
  const Result<uint64_t> to_commit = writer.StoreForSync(scope);
  if (!to_commit.has_value()) return LossOr(handle, to_commit.error());
  mount_.metadata.delegation().StartSync(handle.inode);
  const Status synced = writer.Sync();  // The commit is in flight meanwhile.
  Status committed = writer.AwaitCommitted(*to_commit);
  if (committed.ok()) committed = names_.SyncChanges(handle.inode, handle.session);
  RETURN_IF_ERROR(LossOr(handle, committed.ok() ? synced : committed));
  writer.OnFsynced(newest);
  return OkStatus();
}

void FileOperations::Release(FileHandle& handle) {
  handle.file().reader().Release(handle.readahead());
  const bool is_reader = (handle.flags & O_ACCMODE) == O_RDONLY;
  is_reader ? handle.writer().RemoveReader() : handle.writer().RemoveHandle();
  mount_.commits.Flush(handle.writer());
}

}  // namespace cairn::client
