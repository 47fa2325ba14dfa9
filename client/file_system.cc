// Builds a mount from its parts, passes each call to the part that serves it, and shuts it down.
#include "client/file_system.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <mutex>
#include <utility>

#include "cairn/v1/mirrors.pb.h"
#include "client/chunks/own_host.h"
#include "client/chunks/token_renewal.h"
#include "client/file_operations.h"
#include "client/file_reopener.h"
#include "client/handover.h"
#include "client/inline_journals.h"
#include "client/inode_pins.h"
#include "client/interrupted_jobs.h"
#include "client/locks/lock_manager.h"
#include "client/mapped_holes.h"
#include "client/metadata/conversions.h"
#include "client/metadata/event_listener.h"
#include "client/metadata/file_calls.h"
#include "client/metadata/quota_calls.h"
#include "client/metadata/transactions.h"
#include "client/metadata_operations.h"
#include "client/range_operations.h"
#include "client/selective_sync.h"
#include "client/server_observer.h"
#include "client/unleased/feed_lag.h"
#include "client/unleased/unleased_names.h"
#include "client/unleased/unleased_opens.h"
#include "client/write_back.h"
#include "common/cancellation.h"
#include "common/cluster_version.h"
#include "common/hash.h"
#include "common/host_memory.h"
#include "common/logging.h"
#include "common/printable.h"
#include "namespace/snapshot_ids.h"

namespace cairn {

namespace client {
namespace {

constexpr int kFlushThreads = 4;  // Many small files are committed side by side.
constexpr Duration kTokenRenewalTimeout = std::chrono::seconds(10);
constexpr Duration kReportOpenTimeout = std::chrono::seconds(1);  // Then the recall is repeated.
constexpr Duration kSyncAfterHandover = std::chrono::seconds(1);
// An unmount spends at most so long on each of these.
constexpr Duration kAccessTimesTimeout = std::chrono::seconds(2);
constexpr Duration kLastMarksTimeout = std::chrono::seconds(1);
constexpr Duration kCloseSessionTimeout = std::chrono::seconds(5);

// The snapshots of a mirror's backup commands all have one name (decision 0069).
bool ReusesSnapshotName(uint32_t method, std::string_view bytes) {
  v1::AdvanceMirrorRequest request;
  return method == v1::FILES_ADVANCE_MIRROR &&
         request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
         request.has_take() && request.take().suffix().empty();
}

bool Lags(const MountOptions& options) {
  return options.buffers.consistency.level != Consistency::kStrong;
}

MountOptions WithTimeoutOfCalls(MountOptions options) {
  if (options.transport.hard) options.timeout = kForever;
  return options;
}

bool HasLocalMetaservers(const MountOptions& options) {
  return std::ranges::all_of(options.metaservers, [](const Address& address) {
    return !address.unix_path.empty() || IsLoopbackHost(address.host);
  });
}

std::string HostName() {
  char name[256] = {};
  return gethostname(name, sizeof(name) - 1) == 0 ? name : "unknown";
}

ChannelOptions ChannelOptionsFor(const MountOptions& options, ConnectFailures& troubles,
                                 ChunkClient* chunks) {
  ChannelOptions channel;
  channel.hello.set_role(v1::ROLE_CLIENT);
  channel.hello.set_features(v1::FEATURE_INLINE_JOURNALS);
  channel.hello.set_min_version(1);
  channel.hello.set_max_version(1);
  channel.hello.set_cluster_id(options.cluster_id);
  channel.tls = options.transport.tls;
  channel.is_link_busy = [chunks] { return chunks->IsLinkBusy(); };
  channel.connects_in_background = true;
  channel.on_connect = [&troubles](const Address& address, const Status& outcome, BootTime began) {
    troubles.Note(address, outcome, began);
  };
  return channel;
}

SessionOptions SessionOptionsFor(const MountOptions& options, NearFull* near_full,
                                 const ConnectFailures* troubles, ActivitySource activity,
                                 ChunkClient* chunks, std::string client_id) {
  SessionOptions session;
  session.write_delay = [chunks] {
    if (chunks->IsLinkBusy()) return WriteDelay::kDrainsBacklog;
    const bool waits = chunks->kept().Any() || chunks->scheduler().IsDraining();
    return waits ? WriteDelay::kWaitsForServers : WriteDelay::kNone;
  };
  session.troubles = troubles;
  session.report_activity = std::move(activity);
  session.tls = options.transport.tls.get();
  session.near_full = near_full;
  session.silence_clock = options.silence_clock;
  session.client_id = std::move(client_id);
  session.host = HostName();
  session.place = options.place;
  session.hard = options.transport.hard;
  session.takes_leases = !Lags(options);
  // Such a mount has no Listen, by which a leader would hear it and it would find the next leader.
  if (!session.takes_leases) session.renew_interval = std::chrono::seconds(3);
  return session;
}

class Mount final : public MountedFileSystem {
 public:
  // The same client id resumes a session. Only who has its buffers and locks may do that.
  Mount(MountOptions options, const CacheLimits& limits, ActivitySource activity,
        std::string client_id);
  ~Mount() override;
  Status Start();

  Status SettleForHandover(Deadline deadline) override { return handover_.Settle(deadline); }
  Status SaveForHandover(const std::vector<OpenFilePtr>& files,
                         v1::ClientHandover& saved) override {
    return handover_.Save(files, saved);
  }
  Result<std::vector<OpenFilePtr>> Restore(const v1::ClientHandover& saved);
  void ContinueInherited() override;
  std::string ClusterId() const override { return session_.cluster_id(); }

  Result<Entry> Lookup(const Identity& who, InodeId parent, std::string_view name) override;
  Result<PinnedInodePtr> LookupAndPin(const Identity& who, InodeId parent,
                                      std::string_view name) override;
  bool IsNameLeased(InodeId parent, std::string_view name, InodeId child) override {
    // With the leader's own margin, this leaves a thread a second to take its reply.
    constexpr Duration kMinLeaseLeft = timing::kMountLeaseEnded - timing::kMountLease;
    return cache_.FindName(parent, name) == child && cache_.IsRenewedFor(kMinLeaseLeft);
  }
  std::optional<Entry> FindLeasedEntry(InodeId parent, std::string_view name,
                                       InodeId child) override {
    if (peeked_.Covers(parent) || unleased_opens_.IsOpen(child)) return std::nullopt;
    if (!IsNameLeased(parent, name, child)) return std::nullopt;
    const std::optional<Entry> entry = metadata_operations_.FindCacheable(child);
    if (entry) NoteName(parent, name, entry->attributes);
    return entry;
  }
  Result<Entry> GetAttributes(InodeId inode) override;
  Result<Entry> SetAttributesOf(const Identity& who, InodeId inode,
                                const AttributeChanges& change) override {
    if (change.handle == nullptr) return metadata_operations_.SetAttributesOf(who, inode, change);
    return RunLeased(change.handle,
                     [&](FileHandle& handle) { return SetAttributesThrough(who, handle, change); });
  }
  Status CheckAccess(const Identity& who, InodeId inode, uint32_t mask) override {
    return Either(
        inode, [&] { return unleased_names_.CheckAccess(who, inode, mask); },
        [&] { return metadata_operations_.CheckAccess(who, inode, mask); });
  }
  Result<Entry> MakeNode(const Identity& who, InodeId parent, std::string_view name, uint32_t mode,
                         uint64_t device) override {
    return Noted(parent, name, metadata_operations_.MakeNode(who, parent, name, mode, device));
  }
  Result<Entry> MakeDirectory(const Identity& who, InodeId parent, std::string_view name,
                              uint32_t mode) override {
    return Noted(parent, name, metadata_operations_.MakeDirectory(who, parent, name, mode));
  }
  Result<Entry> MakeSymlink(const Identity& who, InodeId parent, std::string_view name,
                            std::string_view target) override {
    return Noted(parent, name, metadata_operations_.MakeSymlink(who, parent, name, target));
  }
  Result<Entry> Link(const Identity& who, InodeId inode, InodeId new_parent,
                     std::string_view new_name) override {
    commits_.SendNow();
    RETURN_IF_ERROR(
        selective_.SyncBeforeNaming(new_parent, new_name, [&] { return GetAttributes(inode); }));
    return Noted(new_parent, new_name, metadata_operations_.Link(who, inode, new_parent, new_name));
  }
  Status Unlink(const Identity& who, InodeId parent, std::string_view name) override {
    commits_.SendNow();
    RETURN_IF_ERROR(metadata_operations_.Unlink(who, parent, name));
    journals_.OnUnlinked(parent, name);
    return OkStatus();
  }
  Status RemoveDirectory(const Identity& who, InodeId parent, std::string_view name) override {
    return metadata_operations_.RemoveDirectory(who, parent, name);
  }
  Status Rename(const Identity& who, InodeId parent, std::string_view name, InodeId new_parent,
                std::string_view new_name, uint32_t flags) override {
    commits_.SendNow();
    const bool exchanges = (flags & RENAME_EXCHANGE) != 0;
    const auto source = [&] { return Lookup(who, parent, name); };
    const auto target = [&] { return Lookup(who, new_parent, new_name); };
    RETURN_IF_ERROR(selective_.SyncBeforeNaming(new_parent, new_name, source));
    if (exchanges) RETURN_IF_ERROR(selective_.SyncBeforeNaming(parent, name, target));
    RETURN_IF_ERROR(metadata_operations_.Rename(who, parent, name, new_parent, new_name, flags));
    session_.names().NoteRename(parent, name, new_parent, new_name, exchanges);
    return OkStatus();
  }
  Result<std::string> ReadSymlink(InodeId inode) override {
    return Either(
        inode, [&] { return unleased_names_.ReadSymlink(inode); },
        [&] { return metadata_operations_.ReadSymlink(inode); });
  }
  Result<std::vector<DirectoryItem>> ReadDirectory(const Identity& who, InodeId inode,
                                                   uint64_t cookie, uint32_t limit,
                                                   bool attributes) override {
    auto items = Either(
        inode, [&] { return unleased_names_.ReadDirectory(who, inode, cookie, limit); },
        [&] { return metadata_operations_.ReadDirectory(who, inode, cookie, limit, attributes); });
    if (items) readahead_.OnListed(inode, cookie, *items);
    return items;
  }
  Result<std::string> GetXattr(const Identity& who, InodeId inode, std::string_view name) override {
    return Either(
        inode, [&] { return unleased_names_.GetXattr(who, inode, name); },
        [&] { return metadata_operations_.GetXattr(who, inode, name); });
  }
  Result<std::vector<std::string>> ListXattrs(const Identity& who, InodeId inode) override {
    return Either(
        inode, [&] { return unleased_names_.ListXattrs(who, inode); },
        [&] { return metadata_operations_.ListXattrs(who, inode); });
  }
  Status SetXattr(const Identity& who, InodeId inode, std::string_view name, std::string_view value,
                  int flags) override {
    v1::SetXattrRequest request;
    request.set_name(std::string(name));
    request.set_value(std::string(value));
    request.set_flags(static_cast<uint32_t>(flags));
    return metadata_operations_.ChangeInode(who, v1::METADATA_SET_XATTR, inode, std::move(request));
  }
  Status RemoveXattr(const Identity& who, InodeId inode, std::string_view name) override {
    v1::SetXattrRequest request;
    request.set_name(std::string(name));
    request.set_remove(true);
    return metadata_operations_.ChangeInode(who, v1::METADATA_SET_XATTR, inode, std::move(request));
  }
  Result<FileSystemSpace> Space(InodeId inode) override {
    if (IsInSnapshot(inode)) inode = InodeId();  // No quota counts a snapshot.
    if (peeked_.SurelyCovers(inode)) {
      if (const std::optional<FileSystemSpace> space = unleased_names_.Space(inode)) return *space;
    }
    return metadata_operations_.Space(inode);
  }

  Result<Opened> Create(const Identity& who, InodeId parent, std::string_view name, uint32_t mode,
                        int flags) override {
    Result<Opened> opened = file_operations_.Create(who, parent, name, mode, flags);
    if (opened) NoteName(parent, name, opened->entry.attributes);
    if (opened) journals_.OnCreated(who, parent, name, FileHandle::Of(opened->file).writer());
    return Added(who, std::move(opened));
  }
  Result<Opened> CreateUnnamed(const Identity& who, InodeId directory, uint32_t mode,
                               int flags) override {
    Result<Opened> opened = Added(who, file_operations_.CreateUnnamed(who, directory, mode, flags));
    // Without a place, its loss would count for every directory.
    if (opened) NoteName(directory, "<a temporary file>", opened->entry.attributes);
    return opened;
  }
  Result<Opened> Open(const Identity& who, InodeId inode, int flags) override;
  Result<std::vector<Payload>> Read(const OpenFilePtr& file, uint64_t offset,
                                    size_t length) override {
    if (file->session == kUnleased) {
      Result<std::vector<Payload>> bytes = unleased_opens_.Read(file, offset, length);
      if (bytes || !NeedsLease(bytes.error())) return bytes;
    }
    return RunLeased(
        file, [&](FileHandle& handle) { return file_operations_.Read(handle, offset, length); });
  }
  Status Write(uint32_t uid, const OpenFilePtr& file, uint64_t offset,
               std::span<const std::byte> data, int flags) override {
    if (file->session == kUnleased)
      return Status(ErrorCode::kReadOnly, "the file is open read-only");
    Status written = reopener_.Run(file, [&](FileHandle& handle) {
      if (flags == kOfPage)
        mapped_holes_.BeforePageWrite(handle.file(), {offset, offset + data.size()});
      return file_operations_.Write(uid, handle, offset, data, flags);
    });
    if (written.ok()) return written;
    const OpenFilePtr newest = reopener_.Newest(file);
    kernel_.OnWriteFailed(*FileHandle::Of(newest).file().pages());
    if (flags == kOfPage) file_operations_.OnPageRefused(FileHandle::Of(newest), written);
    return written;
  }
  Status Flush(const OpenFilePtr& file) override {
    if (file->session == kUnleased) return OkStatus();
    const OpenFilePtr handle = reopener_.Newest(file);
    const bool writes = (file->flags & O_ACCMODE) != O_RDONLY;
    const Status synced =
        writes ? selective_.SyncIfJob(FileHandle::Of(handle).writer()) : OkStatus();
    Status flushed = file_operations_.Flush(FileHandle::Of(handle));
    // The kernel releases the handle only after close(2) has returned.
    if (writes) unsynced_.Track(FileHandle::Of(handle).writer());
    return flushed.ok() ? synced : flushed;
  }
  Status Fsync(const OpenFilePtr& file) override { return Sync(file, SyncScope::kDataAndTimes); }
  Status Fdatasync(const OpenFilePtr& file) override { return Sync(file, SyncScope::kData); }
  void Release(OpenFilePtr file) override {
    file = unleased_opens_.Release(file);
    if (file == nullptr) return;
    const OpenFilePtr handle = reopener_.Remove(file);
    // A mapping may have been written after the close.
    if ((file->flags & O_ACCMODE) == O_RDWR) unsynced_.Track(FileHandle::Of(handle).writer());
    file_operations_.Release(FileHandle::Of(handle));
  }

  Status Allocate(uint32_t uid, const OpenFilePtr& file, int mode, uint64_t offset,
                  uint64_t length) override {
    return RunLeased(file, [&](FileHandle& handle) {
      return range_operations_.Allocate(uid, handle, mode, offset, length);
    });
  }
  Result<uint64_t> Seek(const OpenFilePtr& file, uint64_t offset, int whence) override {
    if (file->session == kUnleased) {
      Result<uint64_t> found = unleased_opens_.Seek(file, offset, whence);
      if (found || !NeedsLease(found.error())) return found;
    }
    return RunLeased(
        file, [&](FileHandle& handle) { return range_operations_.Seek(handle, offset, whence); });
  }
  Status FindOrigins(const OpenFilePtr& file, FileOrigins& origins) override {
    return RunLeased(
        file, [&](FileHandle& handle) { return range_operations_.FindOrigins(handle, origins); });
  }
  Result<uint64_t> CopyRange(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                             uint64_t offset) override {
    return RunLeased(from.file, [&](FileHandle& source) {
      return RunLeased(to, [&](FileHandle& target) {
        return range_operations_.CopyRange(uid, {source, from.offset, from.length}, target, offset);
      });
    });
  }

  Status FsyncDirectory(InodeId inode) override { return FsyncDirectoryFor(inode, {}); }
  Status FsyncDirectoryFor(InodeId inode, const DirectorySyncer& syncer) override;
  Status FlushAll(Deadline deadline) override;
  Status WriteBackPages(Deadline deadline) override { return write_back_.WriteLastPages(deadline); }
  Deadline AwaitBacklog(Duration timeout) override { return write_back_.AwaitBacklog(timeout); }
  bool HasWrittenWithin(Duration time) override {
    return clock_.Now() - chunks_.scheduler().last_acknowledged() < time;
  }
  Status SyncAll(Deadline deadline) override {
    RETURN_IF_ERROR(write_back_.SyncAll(deadline));
    (void)incomplete_.StoreMarks(deadline).ok();  // The caller reports the losses in any case.
    return OkStatus();
  }
  LostFiles TakeLosses(uint32_t uid, InodeId inode) override {
    return session_.losses().TakeBelow(uid, inode);
  }
  LostFiles PeekLosses(uint32_t uid, InodeId inode) override {
    return session_.losses().PeekBelow(uid, inode);
  }
  Result<LostFiles> SyncWritten(const WrittenFiles& files, Duration timeout) override {
    return selective_.SyncWritten(files, timeout);
  }
  Result<LostFiles> SyncAtOrBelow(const Identity& who, InodeId inode, Duration timeout) override {
    return selective_.SyncAtOrBelow(who, inode, timeout);
  }
  Status ReportCloses(Deadline deadline) override {
    return selective_.ReportCloses(EveryFile, deadline);
  }
  Status SyncBeforeNaming(InodeId directory, std::string_view name,
                          const std::function<Result<Entry>()>& look_up) override {
    return selective_.SyncBeforeNaming(directory, name, look_up);
  }
  Status SyncAllFor(const Identity& who, InodeId top, Duration timeout) override {
    return selective_.SyncAllFor(who, top, timeout);
  }
  uint64_t CountCheckedPowerLosses() override { return power_.checked_everywhere(); }
  bool HasLostPowerSince(uint64_t checked) override { return power_.known() > checked; }
  Status AwaitPowerLossChecks() override { return power_.AwaitAllMounts(); }
  Status MarkIncomplete(const std::vector<InodeId>& files) override {
    return incomplete_.Mark(files);
  }
  Status AcceptIncomplete(const Identity& who, InodeId inode) override {
    return incomplete_.Accept(ForClusterVersion(who), inode);
  }
  Result<LostFiles> CheckReadBack(const FileRange& range, bool is_copy,
                                  uint64_t last_earlier_loss) override {
    if (range.file->session == kUnleased) return LostFiles();
    const ByteRange bytes{range.offset, range.offset + range.length};
    return selective_.CheckReadBack(FileHandle::Of(reopener_.Newest(range.file)).writer(),
                                    is_copy ? std::nullopt : std::optional(bytes),
                                    last_earlier_loss);
  }
  void OnJobInterrupted(InodeId subject, const std::vector<InodeId>& files,
                        BootTime began) override {
    interrupted_.Add(subject, files, began);
  }
  void StoreHistorySoon(const Identity& who, InodeId lock, const std::string& history) override {
    incomplete_.StoreHistorySoon(ForClusterVersion(who), lock, history);
  }
  std::vector<InodeId> ListUnconfirmed(const WrittenFiles& files) override {
    return selective_.ListUnconfirmed(files);
  }
  std::string DescribePath(InodeId inode) override {
    return Printable(session_.names().PathOf(inode));
  }
  void ObserveServers(const Observation& observation, v1::MountReport& report) override {
    ServerObserver(parts_, *channels_, leader_).Run(observation, report);
  }
  std::vector<DirtyFile> ListDirtyFiles() override {
    std::vector<DirtyFile> dirty;
    for (const FileWriterPtr& file : files_.Dirty())
      dirty.push_back({file->id(), file->tokens().Writer().uid(), file->BufferedBytes()});
    return dirty;
  }
  uint64_t LastLoss() override { return session_.losses().newest(); }
  bool IsSettled(InodeId inode) override { return write_back_.IsSettled(inode); }
  Status AdmitMappedPages(const FileRange& range,
                          const std::function<bool()>& may_be_fault) override {
    if (!session_.allowances().any() || range.file->session == kUnleased) return OkStatus();
    if ((range.file->flags & O_ACCMODE) != O_RDWR && !mapped_holes_.has_overruns())
      return OkStatus();
    const OpenFilePtr handle = reopener_.Newest(range.file);
    return mapped_holes_.AdmitRead(FileHandle::Of(handle).file(),
                                   {range.offset, range.offset + range.length}, may_be_fault);
  }
  void End() override {
    std::call_once(end_once_, [this] { EndSession(); });
  }
  Status StopQueueingChanges() override {
    return delegation_.Disable(Deadline::After(command_timeout_));
  }
  bool IsKnownOwner(uint32_t uid, InodeId inode) override {
    const std::optional<v1::Attributes> leased = cache_.FindAttributes(inode);
    return leased && leased->uid() == uid;
  }
  void CallFiles(const Identity& who, const CallOrigin& origin, uint32_t method,
                 std::string_view request, const FileCalls::Done& done) override {
    if (MayLag() && ReusesSnapshotName(method, request)) {
      return done(Fail(ErrorCode::kInvalidArgument,
                       "backup commands require a mount with consistency=strong, because this one "
                       "could show them the previous snapshot"));
    }
    const auto admit = [&] { return internal::StatusOf(parts_.Admit(who)); };
    const auto finish = [this, method, done](Result<std::string> reply) {
      if (method == v1::FILES_REMOVE_SNAPSHOT) near_full_.NoteRelease();
      if (method == v1::FILES_READ_CHANGES && reply && MayLag()) {
        return pool_.RunAfter(feed_lag_.DelayOf(*reply), [done, reply] { done(reply); });
      }
      done(std::move(reply));
    };
    file_calls_.Call(*channels_, static_cast<v1::Method>(method), ToCaller(ForClusterVersion(who)),
                     origin, request, admit, finish);
  }
  Result<std::string> Transact(const Identity& who, const TransactionOrigin& origin,
                               std::string_view request) override {
    if (MayLag())
      return Fail(ErrorCode::kReadOnly, "transactions require a mount with consistency=strong");
    return transactions_.Run(ForClusterVersion(who), origin, request,
                             [&] { return internal::StatusOf(parts_.Admit(who)); });
  }
  void EndTransactions(uint64_t owner) override { transactions_.EndOwner(owner); }
  bool MayLag() const override { return peeked_.may_lag(); }
  Result<Duration> AgeOf(InodeId inode) override { return unleased_names_.AgeOf(inode); }
  bool ResumeChanges() override { return delegation_.Resume(); }
  bool IsHalted() override { return !delegation_.CheckNotHalted().ok(); }
  void SetKernelCache(KernelCache* kernel) override { kernel_.SetKernel(kernel); }
  FileLocks& locks() override { return locks_; }
  std::optional<v1::Export> GetExport() const override { return session_.export_rule(); }

 private:
  // Makes the first call if the inode is read without a lease, and otherwise the second.
  template <typename Unleased, typename Leased>
  std::invoke_result_t<Leased> Either(InodeId inode, const Unleased& unleased,
                                      const Leased& leased) {
    if (!peeked_.Covers(inode)) return leased();
    auto result = unleased();
    if (NeedsLease(internal::StatusOf(result))) return leased();
    return result;
  }
  template <typename Call>
  std::invoke_result_t<Call, FileHandle&> RunLeased(const OpenFilePtr& file, const Call& call) {
    ASSIGN_OR_RETURN(const OpenFilePtr leased, unleased_opens_.Leased(file));
    return reopener_.Run(leased, call);
  }
  Identity ForClusterVersion(Identity who) const {
    who.is_unprivileged &= session_.cluster_version() >= kSharedHostsClusterVersion;
    return who;
  }
  // The kernel is about to get these attributes, and with them uses the pages that it has.
  Result<Entry> Shown(Result<Entry> entry);
  Result<OpenFilePtr> OpenLeased(const Identity& who, InodeId inode, int flags, Deadline deadline);
  Result<std::shared_ptr<void>> Hold(const Identity& who, InodeId inode, int flags);
  std::optional<PrefetchTarget> FindPrefetchTarget(const Identity& who, const ListedFile& file,
                                                   Deadline deadline) {
    return peeked_.Covers(file.inode)
               ? unleased_opens_.FindPrefetchTarget(who, file.inode, deadline)
               : metadata_operations_.FindPrefetchTarget(who, file, deadline);
  }
  void NoteName(InodeId parent, std::string_view name, const struct stat& attributes);
  Result<Entry> Noted(InodeId parent, std::string_view name, Result<Entry> entry) {
    if (entry) NoteName(parent, name, entry->attributes);
    return entry;
  }
  Result<Opened> Added(const Identity& who, Result<Opened> opened) {
    if (opened) reopener_.Add(who, opened->file);
    return opened;
  }
  Result<Entry> SetAttributesThrough(const Identity& who, const FileHandle& handle,
                                     const AttributeChanges& change);
  Status Sync(const OpenFilePtr& file, SyncScope scope);
  void StartBackgroundWork();
  void EndSession();
  LockManager::Handles LockHandles();
  ActivitySource ActivityWithDisks();
  WriteContext MakeWriteContext();
  RecallHandler::Hooks RecallHooks();
  EventListener::Handlers EventHandlers();
  void OnAccessTimeCommitted(InodeId inode, uint64_t version, const v1::Time& time);
  void OnAllowancesRecalled(bool has_charges);
  // These two schedule their own next run.
  void RenewTokensOfOpenFiles();
  void CloseUnusedFiles();

  const Duration command_timeout_;  // The configured timeout, which a hard mount has too.
  const MountOptions options_;
  const CacheLimits limits_;
  const ActivitySource activity_;
  const std::string client_id_;
  const SystemClock clock_;
  std::atomic<bool> is_returning_allowances_{false};
  ThreadPool pool_{"client-flush", kFlushThreads};

  KernelInvalidator kernel_{clock_};
  MetadataCache cache_{clock_, &kernel_, limits_.metadata_bytes};

  NearFull near_full_{clock_};
  ConnectFailures connect_failures_{clock_};
  std::unique_ptr<ChannelPool> channels_ = std::make_unique<ChannelPool>(
      ChannelOptionsFor(options_, connect_failures_, &chunks_), "client-rpc",
      options_.transport.io_threads.value_or(DefaultBulkThreads()));
  std::unique_ptr<ChannelPool> event_channels_ = std::make_unique<ChannelPool>(
      ChannelOptionsFor(options_, connect_failures_, &chunks_), "client-news");
  LeaderChannel leader_{channels_.get(), options_.metaservers};
  Session session_{&leader_, &cache_, &delegation_,
                   SessionOptionsFor(options_, &near_full_, &connect_failures_, ActivityWithDisks(),
                                     &chunks_, client_id_)};
  Delegation delegation_{&leader_,
                         &session_,
                         &cache_,
                         {options_.buffers.batch_delay, options_.buffers.idle_delegation,
                          !HasLocalMetaservers(options_)}};
  MetadataClient metadata_{&leader_, &session_, options_.timeout, &cache_};
  AccessTimes access_times_;
  LockManager locks_{&metadata_, LockHandles()};

  ClusterMapCache map_{&metadata_, options_.transport.allow_unix, options_.transport.rack};
  LocalReads local_{options_.transport.allow_unix && options_.transport.local_reads, clock_};
  ChunkClient chunks_{channels_.get(),
                      &map_,
                      &metadata_,
                      &pool_,
                      &near_full_,
                      &local_,
                      options_.buffers.write_window_bytes};

  WriteBudget budget_{options_.buffers.write_behind_bytes, [this] { return chunks_.DirtyLimit(); }};
  const WriteContext write_context_ = MakeWriteContext();
  const ReadContext read_context_{&chunks_, options_.buffers.read_ahead_bytes, options_.timeout};
  UnsyncedFiles unsynced_{&session_, [this](size_t files) { write_back_.OnFileAdded(files); }};
  FileTable files_{write_context_, read_context_, &session_, &cache_, &unsynced_, limits_};
  CommitBatcher commits_{metadata_, pool_, options_.buffers.batch_delay};
  RecallHandler recalls_{&cache_, RecallHooks()};
  EventListener events_;

  const MountParts parts_{options_,      session_,   metadata_, cache_, kernel_,
                          access_times_, near_full_, chunks_,   files_, commits_};
  MetadataOperations metadata_operations_{parts_};
  DirectoryReadahead readahead_{read_context_, limits_.listing_bytes,
                                std::bind_front(&Mount::FindPrefetchTarget, this)};
  FileOperations file_operations_{parts_, metadata_operations_, readahead_};
  RangeOperations range_operations_{parts_, metadata_operations_, file_operations_};
  WriteBack write_back_{parts_, unsynced_, file_operations_};
  IncompleteFiles incomplete_{parts_, *this};
  PowerLossCheck power_{parts_, map_, unsynced_, write_back_, incomplete_};
  HeldJobs held_{parts_, file_operations_, write_back_};
  SelectiveSync selective_{parts_, *this, unsynced_, write_back_, incomplete_, map_, power_, held_};
  InterruptedJobs interrupted_{parts_, write_back_, incomplete_};
  MappedHoles mapped_holes_{parts_, pool_};
  InlineJournals journals_{parts_, file_operations_, pool_};
  FileReopener reopener_{parts_, file_operations_, locks_};
  Transactions transactions_{leader_, session_, pool_, command_timeout_,
                             std::bind_front(&InterruptedJobs::HoldsJob, &interrupted_)};
  FileCalls file_calls_{leader_, session_, delegation_, command_timeout_};

  ThreadPool unleased_pool_{"client-frozen", 2};  // Opens after a thaw must not delay a renewal.
  PeekedTree peeked_{{options_, *channels_, leader_, session_, cache_, unleased_pool_,
                      [this](InodeId inode) { return files_.Find(inode) != nullptr; }},
                     Lags(options_) ? limits_.metadata_bytes : limits_.metadata_bytes / 2,
                     [this] { unleased_opens_.LeaseAllThawed(); }};
  FeedLag feed_lag_{clock_, peeked_.MaxLag()};
  UnleasedNames unleased_names_{peeked_};
  UnleasedOpens unleased_opens_{{peeked_, map_, read_context_, readahead_, kernel_,
                                 std::bind_front(&Mount::OpenLeased, this)}};
  Handover handover_{{parts_, write_back_, held_, reopener_, unleased_opens_, locks_, transactions_,
                      power_, interrupted_}};
  std::once_flag end_once_;
};

Mount::Mount(MountOptions options, const CacheLimits& limits, ActivitySource activity,
             std::string client_id)
    : command_timeout_(options.timeout),
      options_(WithTimeoutOfCalls(std::move(options))),
      limits_(limits),
      activity_(std::move(activity)),
      client_id_(std::move(client_id)),
      access_times_(options_.access_times, &leader_, &session_, &cache_, &pool_,
                    std::bind_front(&Mount::OnAccessTimeCommitted, this)),
      events_(event_channels_.get(), &leader_, &session_, &cache_, &near_full_, EventHandlers()) {
  // This guess holds until the first write has fetched the map.
  chunks_.scheduler().SetSingleHost(HasLocalMetaservers(options_));
  connect_failures_.OnChange([this] { session_.CheckSoon(); });
  const auto forget = [this](const Address& address) { connect_failures_.Forget(address); };
  leader_.OnReached(forget);
  map_.OnAddressReplaced(forget);
  session_.BeforeLoss([this](SessionId lost) {
    reopener_.BeforeSessionLoss(lost);
    file_operations_.BeforeSessionLoss(lost);
  });
  session_.AfterLoss([this] { reopener_.AfterSessionLoss(); });
  session_.AfterReclaim([this] { interrupted_.OnNewLeader(); });
}

LockManager::Handles Mount::LockHandles() {
  LockManager::Handles handles;
  handles.delays_release = [this](InodeId file) { return interrupted_.HoldsLockOf(file); };
  handles.for_close = [this](const OpenFilePtr& file) {
    return reopener_.Newest(UnleasedOpens::LeasedIfAny(file));
  };
  handles.for_request = [this](const OpenFilePtr& file) {
    const Result<OpenFilePtr> leased = unleased_opens_.Leased(file);
    if (!leased) return file;
    const Result<OpenFilePtr> handle = reopener_.Resolve(*leased);
    return handle ? *handle : reopener_.Newest(*leased);
  };
  return handles;
}

ActivitySource Mount::ActivityWithDisks() {
  if (!activity_) return nullptr;
  return [this] {
    v1::ActivityReport report = activity_();
    chunks_.balancer().Report(report);
    return report;
  };
}

WriteContext Mount::MakeWriteContext() {
  const auto start_flushing_all = [this] {
    for (const std::shared_ptr<FileWriter>& file : files_.Dirty()) file->StartFlush();
    delegation_.Hurry();  // Frames may be waiting for queued reservations.
  };
  return {.file_buffer_bytes = options_.buffers.write_behind_file_bytes,
          .timeout = options_.timeout,
          .background_timeout = command_timeout_,
          .rest_of_append = options_.buffers.rest_of_append,
          .budget = &budget_,
          .chunks = &chunks_,
          .metadata = &metadata_,
          .access_times = &access_times_,
          .kernel = &kernel_,
          .pool = &pool_,
          .start_flushing_all = start_flushing_all};
}

RecallHandler::Hooks Mount::RecallHooks() {
  RecallHandler::Hooks hooks;
  hooks.find_file = [this](InodeId inode) { return files_.Find(inode); };
  hooks.close_if_idle = [this](InodeId inode) {
    if (unsynced_.Contains(inode)) {
      // A file that was closed just now is not ready for the first attempt.
      for (const Duration delay : {kSyncAfterHandover, 4 * kSyncAfterHandover})
        pool_.RunAfter(delay, [this, inode] { selective_.SyncHandedOver(inode); });
    }
    return files_.CloseIfIdle(inode);
  };
  hooks.send_answer = [this](v1::RecallAnswer answer) { events_.Answer(std::move(answer)); };
  hooks.is_unreported = [this](InodeId inode) { return session_.opens().IsUnreported(inode); };
  hooks.report_open = [this](InodeId inode) {
    return session_.ReportOpens(inode, Deadline::After(kReportOpenTimeout)).ok();
  };
  return hooks;
}

EventListener::Handlers Mount::EventHandlers() {
  EventListener::Handlers handlers;
  handlers.recalled = [this](const v1::Recall& recall) { recalls_.Handle(recall); };
  handlers.locks_decided = [this](const std::vector<uint64_t>& waits) { locks_.OnDecided(waits); };
  handlers.missed_recalls = [this] {
    for (const FileStatePtr& file : files_.All()) kernel_.OnMissedRecall(file->pages());
  };
  handlers.is_in_use = [this](InodeId inode) {
    const FileStatePtr file = files_.Find(inode);
    return file != nullptr && file->writer().HasHandles();
  };
  handlers.allowances_recalled = [this](bool has_charges) { OnAllowancesRecalled(has_charges); };
  handlers.before_request = [this](v1::ListenRequest& request) {
    request.set_checked_power_losses(power_.checked_here());
  };
  handlers.replied = [this](const v1::ListenResponse& response) { power_.OnListenReply(response); };
  return handlers;
}

// The leader repeats a recall while somebody waits, so one that finds another under way is dropped.
void Mount::OnAllowancesRecalled(bool has_charges) {
  if (is_returning_allowances_.exchange(true)) return;
  pool_.Submit([this, has_charges] {
    if (has_charges) write_context_.start_flushing_all();
    ReturnAllowances(metadata_);
    is_returning_allowances_ = false;
  });
}

void Mount::OnAccessTimeCommitted(InodeId inode, uint64_t version, const v1::Time& time) {
  if (const FileStatePtr file = files_.Find(inode)) file->writer().LearnAccessTime(version, time);
}

Status Mount::Start() {
  RETURN_IF_ERROR(session_.Start(Deadline::After(command_timeout_)));
  // Even a mount that queues nothing must return what an earlier one with its client id has left.
  if (!options_.buffers.queue_changes) RETURN_IF_ERROR(StopQueueingChanges());
  StartBackgroundWork();
  if (peeked_.may_lag()) (void)unleased_names_.Space(kRootInode);
  return peeked_.CheckClusterServes();
}

Result<std::vector<OpenFilePtr>> Mount::Restore(const v1::ClientHandover& saved) {
  Result<std::vector<OpenFilePtr>> files = handover_.Restore(saved);
  if (!files) std::call_once(end_once_, [] {});  // The session is still the predecessor's.
  return files;
}

void Mount::ContinueInherited() {
  session_.Continue();
  StartBackgroundWork();
  unleased_pool_.Submit([this] {
    peeked_.may_lag() ? (void)unleased_names_.Space(kRootInode) : unleased_opens_.LeaseAllThawed();
  });
}

void Mount::StartBackgroundWork() {
  const std::optional<v1::Export> rule = session_.export_rule();
  if (options_.read_only || (rule && rule->read_only())) access_times_.Disable();
  // Nothing above an export is looked up. Files with an unknown ancestor count for every directory.
  if (rule && rule->path().starts_with('/')) {
    session_.names().Note(InodeId(rule->inode()), kRootInode, rule->path().substr(1),
                          KnownNames::Kind::kDirectory);
  }
  pool_.RunAfter(options_.token_renewal, [this] { RenewTokensOfOpenFiles(); });
  pool_.RunAfter(LocalReads::kLookEvery, [this] { CloseUnusedFiles(); });
  if (options_.cluster_id.empty() && !session_.cluster_id().empty()) {
    // From now on, channels refuse servers of another cluster.
    v1::Hello hello = ChannelOptionsFor(options_, connect_failures_, &chunks_).hello;
    hello.set_cluster_id(session_.cluster_id());
    channels_->SetHello(hello);
    event_channels_->SetHello(hello);
  }
  delegation_.Start();
  if (!peeked_.may_lag()) events_.Start();
}

Result<Entry> Mount::Shown(Result<Entry> entry) {
  if (!entry) return entry;
  const InodeId inode(entry->attributes.st_ino);
  const BootTime began = clock_.Now();
  if (entry->is_frozen && peeked_.Enter(inode)) (void)unleased_names_.Space(inode);
  RETURN_IF_ERROR(unleased_opens_.LeaseIfThawed(inode, options_.timeout));
  unleased_opens_.BeforeShowing(inode);
  const Duration spent = clock_.Now() - began;
  for (Duration* timeout : {&entry->valid, &entry->name_valid}) {
    *timeout = std::max(*timeout - spent, Duration::zero());
  }
  return entry;
}

Result<Entry> Mount::Lookup(const Identity& who, InodeId parent, std::string_view name) {
  const auto unleased = [&]() -> Result<Entry> {
    Result<Entry> entry = unleased_names_.Lookup(who, parent, name);
    if (name != kSnapshotsName || MayLag()) return entry;
    if (entry && !IsInSnapshot(InodeId(entry->attributes.st_ino))) return entry;
    return Fail(ErrorCode::kWouldBlock, "the snapshots of a frozen tree are not frozen");
  };
  return Shown(Either(parent, unleased, [&] {
    return Noted(parent, name, metadata_operations_.Lookup(who, parent, name));
  }));
}

Result<PinnedInodePtr> Mount::LookupAndPin(const Identity& who, InodeId parent,
                                           std::string_view name) {
  const auto lookup = [this, who, parent, text = std::string(name)] {
    return MayLag() ? Shown(unleased_names_.FetchEntry(who, parent, text))
                    : Lookup(who, parent, text);
  };
  return PinByName(*this, who, {lookup, std::bind_front(&Mount::Hold, this, who)},
                   Deadline::After(options_.timeout));
}

Result<std::shared_ptr<void>> Mount::Hold(const Identity& who, InodeId inode, int flags) {
  if (flags == O_WRONLY) RETURN_IF_ERROR(parts_.CheckWritable());
  (void)peeked_.ForgetIfThawed(inode);  // The name has just been looked up.
  const auto unleased = [&] { return unleased_opens_.Open(who, inode, flags | kOpenToPin); };
  const auto leased = [&] {
    const Deadline deadline = Deadline::After(options_.timeout);
    return Added(who, file_operations_.OpenForMount(who, inode, flags, deadline));
  };
  ASSIGN_OR_RETURN(const Opened opened, Either(inode, unleased, leased));
  return std::shared_ptr<void>(opened.file.get(),
                               [this, file = opened.file](void*) { Release(file); });
}

Result<Entry> Mount::GetAttributes(InodeId inode) {
  RETURN_IF_ERROR(unleased_opens_.LeaseIfThawed(inode, options_.timeout));
  const auto unleased = [&] {
    Result<Entry> entry = unleased_names_.GetAttributes(inode);
    if (entry || entry.error().code() != ErrorCode::kStaleHandle) return entry;
    return unleased_opens_.AttributesAfterRemoval(inode);
  };
  const auto leased = [&]() -> Result<Entry> {
    RETURN_IF_ERROR(reopener_.BeforeGetAttributes(inode));
    return metadata_operations_.GetAttributes(inode);
  };
  return Shown(Either(inode, unleased, leased));
}

Result<Mount::Opened> Mount::Open(const Identity& who, InodeId inode, int flags) {
  const auto leased = [&] {
    Result<Opened> opened = Added(who, file_operations_.Open(who, inode, flags));
    if (opened && mapped_holes_.IsRestricted(FileHandle::Of(opened->file).file()))
      opened->entry.keep_cache = false;
    return opened;
  };
  if ((flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0) return leased();
  readahead_.AwaitMetadata(inode);
  // After this error the kernel looks the whole path up again.
  if (peeked_.ForgetIfThawed(inode))
    return Fail(ErrorCode::kStaleHandle, "the directory tree has been thawed");
  return Either(inode, [&] { return unleased_opens_.Open(who, inode, flags); }, leased);
}

Result<OpenFilePtr> Mount::OpenLeased(const Identity& who, InodeId inode, int flags,
                                      Deadline deadline) {
  ASSIGN_OR_RETURN(const Opened opened,
                   Added(who, file_operations_.OpenForMount(who, inode, flags, deadline)));
  kernel_.OnPagesWithoutLease(FileHandle::Of(opened.file).file().pages());
  return opened.file;
}

void Mount::NoteName(InodeId parent, std::string_view name, const struct stat& attributes) {
  using enum KnownNames::Kind;
  const KnownNames::Kind file = attributes.st_nlink > 1 ? kFileWithLinks : kFile;
  session_.names().Note(InodeId(attributes.st_ino), parent, name,
                        S_ISDIR(attributes.st_mode) ? kDirectory : file);
}

Result<Entry> Mount::SetAttributesThrough(const Identity& who, const FileHandle& handle,
                                          const AttributeChanges& change) {
  Identity bound = who;
  bound.check_change = [&]() -> Status {
    RETURN_IF_ERROR(session_.CheckAlive(handle.session, handle.inode));
    return who.check_change ? who.check_change() : OkStatus();
  };
  return metadata_operations_.SetAttributesOf(bound, handle.inode, change);
}

Status Mount::Sync(const OpenFilePtr& file, SyncScope scope) {
  if (file->session == kUnleased || IsInSnapshot(file->inode)) return OkStatus();
  write_back_.BeforeFsync(file->inode);
  RETURN_IF_ERROR(reopener_.Run(
      file, [&](FileHandle& handle) { return file_operations_.Fsync(handle, scope); }));
  // `sync FILE` follows the writer's close, without which a crash would leave the file abandoned.
  if ((file->flags & O_ACCMODE) == O_RDONLY) {
    RETURN_IF_ERROR(
        selective_.ReportClosesAtOrBelow(file->inode, Deadline::After(options_.timeout)));
    RETURN_IF_ERROR(metadata_operations_.SyncChanges(file->inode, reopener_.Newest(file)->session));
  }
  return reopener_.CheckNothingLost(file);
}

Status Mount::FsyncDirectoryFor(InodeId inode, const DirectorySyncer& syncer) {
  RETURN_IF_ERROR(selective_.SyncClosedBelow(inode, syncer, options_.timeout));
  RETURN_IF_ERROR(selective_.ReportClosesAtOrBelow(inode, Deadline::After(options_.timeout)));
  Status committed = metadata_operations_.SyncChanges(inode, SessionId());
  LossLog& losses = session_.losses();
  if (!losses.HasUntold()) return committed;
  const auto only_user = syncer.covers_all_users() ? std::nullopt : std::optional(syncer.uid);
  RETURN_IF_ERROR(losses.TakeUntoldBelow(inode, syncer.program(), only_user));
  return committed;
}

Status Mount::FlushAll(Deadline deadline) {
  const uint64_t losses = delegation_.losses();
  const Status written = FileWriter::FlushAll(files_.Dirty(), deadline);
  Status committed = delegation_.Flush(deadline);
  RETURN_IF_ERROR(written);
  if (delegation_.losses() == losses) return committed;
  return Status(ErrorCode::kIoError, "queued changes were lost with the session");
}

void Mount::RenewTokensOfOpenFiles() {
  std::vector<ChunkFilePtr> files;
  for (const FileStatePtr& file : files_.All()) files.push_back(file->writer().Shared());
  RenewAllTokens(metadata_, files, std::min(options_.timeout, kTokenRenewalTimeout));
  pool_.RunAfter(options_.token_renewal, [this] { RenewTokensOfOpenFiles(); });
}

// A file that another mount has removed takes room as long as it is open here.
void Mount::CloseUnusedFiles() {
  incomplete_.StoreMarksSoon();
  held_.ReleaseSynced();
  local_.DropStale();
  readahead_.DropUnused();
  files_.CloseIdleWithoutLease();
  pool_.RunAfter(LocalReads::kLookEvery, [this] { CloseUnusedFiles(); });
}

void Mount::EndSession() {
  readahead_.Stop();
  held_.Stop();
  if (held_.ReleaseSynced()) (void)ReportCloses(Deadline::After(kCloseSessionTimeout)).ok();
  unleased_pool_.Stop();
  reopener_.Stop();
  const Status dropped(ErrorCode::kIoError,
                       "the mount shut down before the servers acknowledged the writes");
  for (const std::shared_ptr<FileWriter>& file : files_.Dirty()) {
    if (file->NeedsSync() && file->HasVolatileWrites())
      file->OnBufferDropped(v1::MountLoss::CAUSE_UNMOUNTED, dropped);
  }
  power_.Stop();
  incomplete_.Stop();
  (void)incomplete_.StoreMarks(Deadline::After(std::min(options_.timeout, kLastMarksTimeout))).ok();
  access_times_.CommitAll(Deadline::After(std::min(options_.timeout, kAccessTimesTimeout)));
  locks_.EndWaits();
  delegation_.Stop(Deadline::After(std::min(options_.timeout, kCloseSessionTimeout)));
  session_.Stop(Deadline::After(std::min(options_.timeout, kCloseSessionTimeout)));
}

// NOLINTNEXTLINE(bugprone-exception-escape): only a broken invariant would throw.
Mount::~Mount() {
  write_back_.Stop();
  std::call_once(end_once_, [this] {
    const Status flushed = FlushAll(Deadline::After(command_timeout_));
    if (!flushed.ok()) LOG_ERROR("unmounted with unwritten data cause=\"{}\"", flushed);
    EndSession();
  });
  file_calls_.Stop();
  events_.Stop();
  recalls_.Stop();
  kernel_.Stop();
  pool_.Stop();
  chunks_.StopSending();
  // Callbacks of the channels use the other parts, so the channels go first.
  event_channels_.reset();
  channels_.reset();
  chunks_.kept().Clear();
}

Result<std::unique_ptr<Mount>> MakeMount(MountOptions options, ActivitySource activity,
                                         std::string client_id) {
  if (options.metaservers.empty()) {
    return Fail(ErrorCode::kInvalidArgument, "no metaserver specified");
  }
  if (!options.client_id.empty()) LOG_INFO("mounting client_id={}", options.client_id);
  if (Lags(options)) options.read_only = true;
  BufferLimits& buffers = options.buffers;
  const CacheLimits limits = DivideCacheMemory(
      buffers.metadata_cache_bytes.value_or(DefaultCacheMemory(HostMemoryBytes())));
  buffers.unsynced_files = std::min(buffers.unsynced_files, limits.unsynced_files);
  return std::make_unique<Mount>(std::move(options), limits, std::move(activity),
                                 std::move(client_id));
}

}  // namespace
}  // namespace client

Result<std::unique_ptr<MountedFileSystem>> MountedFileSystem::Mount(MountOptions options,
                                                                    ActivitySource activity) {
  ASSIGN_OR_RETURN(auto mount,
                   client::MakeMount(std::move(options), std::move(activity), RandomHex(16)));
  RETURN_IF_ERROR(mount->Start());
  return std::unique_ptr<MountedFileSystem>(std::move(mount));
}

Result<MountedFileSystem::Inherited> MountedFileSystem::Inherit(MountOptions options,
                                                                ActivitySource activity,
                                                                const v1::ClientHandover& saved) {
  options.cluster_id = saved.session().cluster_id();
  ASSIGN_OR_RETURN(auto mount, client::MakeMount(std::move(options), std::move(activity),
                                                 saved.session().client_id()));
  ASSIGN_OR_RETURN(std::vector<OpenFilePtr> files, mount->Restore(saved));
  return Inherited{std::move(mount), std::move(files)};
}

}  // namespace cairn
