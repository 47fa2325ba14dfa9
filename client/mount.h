// The parts of a mount, and which of them serves each call. file_system.cc starts and stops them,
// and mount_calls.cc has the calls that involve several.
#pragma once

#include <fcntl.h>

#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/crash_recorder.h"
#include "client/crash_recovery.h"
#include "client/file_operations.h"
#include "client/file_reopener.h"
#include "client/file_system.h"
#include "client/handover.h"
#include "client/inline_journals.h"
#include "client/inode_pins.h"
#include "client/interrupted_jobs.h"
#include "client/locks/lock_manager.h"
#include "client/mapped_holes.h"
#include "client/metadata/conversions.h"
#include "client/metadata/event_listener.h"
#include "client/metadata/file_calls.h"
#include "client/metadata/transactions.h"
#include "client/metadata_operations.h"
#include "client/range_operations.h"
#include "client/selective_sync.h"
#include "client/server_observer.h"
#include "client/unleased/feed_lag.h"
#include "client/unleased/unleased_names.h"
#include "client/unleased/unleased_opens.h"
#include "client/write_back.h"
#include "common/cluster_version.h"
#include "common/printable.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {

bool Lags(const MountOptions& options);
bool HasLocalMetaservers(const MountOptions& options);
ChannelOptions ChannelOptionsFor(const MountOptions& options, ConnectFailures& troubles,
                                 ChunkClient* chunks);
SessionOptions SessionOptionsFor(const MountOptions& options, NearFull* near_full,
                                 const ConnectFailures* troubles, ActivitySource activity,
                                 ChunkClient* chunks, std::string client_id);

class Mount final : public MountedFileSystem {
 public:
  // The same client id resumes a session. Only who has its buffers and locks may do that.
  Mount(MountOptions options, const CacheLimits& limits, ActivitySource activity,
        std::string client_id, RecordStore* records);
  ~Mount() override;
  Status Start();

  Status SettleForHandover(Deadline deadline) override { return handover_.Settle(deadline); }
  Status SaveForHandover(const std::vector<OpenFilePtr>& files,
                         v1::ClientHandover& saved) override {
    return handover_.Save(files, saved);
  }
  Result<std::vector<OpenFilePtr>> Restore(const v1::ClientHandover& saved);
  Result<std::vector<OpenFilePtr>> Recover(const v1::CrashState& state,
                                           const v1::InterruptedWork& work);
  void RecordOpen(uint64_t handle, const OpenFilePtr& file, uint64_t request) override {
    recorder_.AddDescriptor(handle, file, request);
  }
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
  std::optional<Entry> FindLeasedNewFile(InodeId inode) override {
    return metadata_operations_.FindLeased(inode);
  }
  Result<Entry> GetAttributes(InodeId inode) override;
  Result<Entry> SetAttributesOf(const Identity& who, InodeId inode,
                                const AttributeChanges& change) override {
    const auto through = [&](FileHandle& file) { return SetAttributesThrough(who, file, change); };
    return Changed(who, inode,
                   change.handle == nullptr
                       ? metadata_operations_.SetAttributesOf(who, inode, change)
                       : RunLeased(change.handle, through));
  }
  Status CheckAccess(const Identity& who, InodeId inode, uint32_t mask) override {
    return Either(
        inode, [&] { return unleased_names_.CheckAccess(who, inode, mask); },
        [&] { return metadata_operations_.CheckAccess(who, inode, mask); });
  }
  Result<Entry> MakeNode(const Identity& who, InodeId parent, std::string_view name, uint32_t mode,
                         uint64_t device) override {
    return Made(who, parent, name, metadata_operations_.MakeNode(who, parent, name, mode, device));
  }
  Result<Entry> MakeDirectory(const Identity& who, InodeId parent, std::string_view name,
                              uint32_t mode) override {
    return Made(who, parent, name, metadata_operations_.MakeDirectory(who, parent, name, mode));
  }
  Result<Entry> MakeSymlink(const Identity& who, InodeId parent, std::string_view name,
                            std::string_view target) override {
    return Made(who, parent, name, metadata_operations_.MakeSymlink(who, parent, name, target));
  }
  Result<Entry> Link(const Identity& who, InodeId inode, InodeId new_parent,
                     std::string_view new_name) override {
    commits_.SendNow();
    RETURN_IF_ERROR(
        selective_.SyncBeforeNaming(new_parent, new_name, [&] { return GetAttributes(inode); }));
    return Made(who, new_parent, new_name,
                metadata_operations_.Link(who, inode, new_parent, new_name));
  }
  Status Unlink(const Identity& who, InodeId parent, std::string_view name) override {
    commits_.SendNow();
    RETURN_IF_ERROR(metadata_operations_.Unlink(who, parent, name));
    work_.OnNameChanged(who.uid, parent, name, InodeId());
    journals_.OnUnlinked(parent, name);
    return OkStatus();
  }
  Status RemoveDirectory(const Identity& who, InodeId parent, std::string_view name) override {
    RETURN_IF_ERROR(metadata_operations_.RemoveDirectory(who, parent, name));
    work_.OnNameChanged(who.uid, parent, name, InodeId());
    return OkStatus();
  }
  Status Rename(const Identity& who, InodeId parent, std::string_view name, InodeId new_parent,
                std::string_view new_name, uint32_t flags) override;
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
    work_.OnSeen(who.uid, inode);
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
    return ChangeXattr(who, inode, std::move(request));
  }
  Status RemoveXattr(const Identity& who, InodeId inode, std::string_view name) override {
    v1::SetXattrRequest request;
    request.set_name(std::string(name));
    request.set_remove(true);
    return ChangeXattr(who, inode, std::move(request));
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
    if (opened) work_.OnNameChanged(who.uid, parent, name, opened->file->inode);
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
               std::span<const std::byte> data, int flags) override;
  Status Flush(const OpenFilePtr& file) override;
  Status Fsync(const OpenFilePtr& file) override { return Sync(file, SyncScope::kDataAndTimes); }
  Status Fdatasync(const OpenFilePtr& file) override { return Sync(file, SyncScope::kData); }
  void Release(OpenFilePtr file) override;

  Status Allocate(uint32_t uid, const OpenFilePtr& file, int mode, uint64_t offset,
                  uint64_t length) override {
    return RunLeased(file, [&](FileHandle& handle) {
      return Written(uid, handle, range_operations_.Allocate(uid, handle, mode, offset, length));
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
        const RangeOperations::Source range{source, from.offset, from.length};
        return Written(uid, target, range_operations_.CopyRange(uid, range, target, offset));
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
    return Synced(OkStatus());
  }
  LostFiles TakeLosses(uint32_t uid, InodeId inode) override {
    LostFiles lost = session_.losses().TakeBelow(uid, inode);
    if (lost.count > 0) recorder_.UpdateSessionAfterReply();
    return lost;
  }
  LostFiles PeekLosses(uint32_t uid, InodeId inode) override {
    return session_.losses().PeekBelow(uid, inode);
  }
  Result<LostFiles> SyncWritten(const WrittenFiles& files, Duration timeout) override {
    return Synced(selective_.SyncWritten(files, timeout));
  }
  Result<LostFiles> SyncAtOrBelow(const Identity& who, InodeId inode, Duration timeout) override {
    return Synced(selective_.SyncAtOrBelow(who, inode, timeout));
  }
  Status ReportCloses(Deadline deadline) override {
    return selective_.ReportCloses(EveryFile, deadline);
  }
  Status SyncBeforeNaming(InodeId directory, std::string_view name,
                          const std::function<Result<Entry>()>& look_up) override {
    return selective_.SyncBeforeNaming(directory, name, look_up);
  }
  Status SyncAllFor(const Identity& who, InodeId top, Duration timeout) override {
    return Synced(selective_.SyncAllFor(who, top, timeout));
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
    ServerObserver(parts_, *channels_, leader_, lease_backoffs_).Run(observation, report);
  }
  std::vector<DirtyFile> ListDirtyFiles() override {
    std::vector<DirtyFile> dirty;
    for (const FileWriterPtr& file : files_.Dirty())
      dirty.push_back({file->id(), file->tokens().Writer().uid(), file->BufferedBytes()});
    return dirty;
  }
  uint64_t LastLoss() override { return session_.losses().newest(); }
  bool IsSettled(InodeId inode) override { return write_back_.IsSettled(inode); }
  std::vector<uint64_t> ListDeadMappableHandles(InodeId inode) override {
    return reopener_.ListRefusedReadWrite(inode);
  }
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
    Status stopped = delegation_.Disable(Deadline::After(command_timeout_));
    recorder_.UpdateSession();
    return stopped;
  }
  bool IsKnownOwner(uint32_t uid, InodeId inode) override {
    const std::optional<v1::Attributes> leased = cache_.FindAttributes(inode);
    return leased && leased->uid() == uid;
  }
  void CallFiles(const Identity& who, const CallOrigin& origin, uint32_t method,
                 std::string_view request, const FileCalls::Done& done) override;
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
  bool ResumeChanges() override {
    const bool had_users = session_.halted_users().ResumeAll();
    const bool was_halted = delegation_.Resume();
    recorder_.UpdateSession();
    return was_halted || had_users;
  }
  bool ResumeChangesOf(uint32_t uid) override {
    if (!delegation_.CheckNotHalted().ok() || !session_.halted_users().Resume(uid)) return false;
    recorder_.UpdateSession();
    return true;
  }
  bool IsHalted() override {
    return !delegation_.CheckNotHalted().ok() || session_.halted_users().any();
  }
  bool IsHaltedFor(uint32_t uid) override {
    return !delegation_.CheckNotHalted().ok() || !session_.halted_users().Check(uid).ok();
  }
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
  // These four pass on the outcome of a call, after they have recorded it for a crash.
  Result<Entry> Made(const Identity& who, InodeId parent, std::string_view name,
                     Result<Entry> entry) {
    if (entry) work_.OnNameChanged(who.uid, parent, name, InodeId(entry->attributes.st_ino));
    return Noted(parent, name, std::move(entry));
  }
  template <typename Outcome>
  Outcome Changed(const Identity& who, InodeId inode, Outcome outcome) {
    if (internal::StatusOf(outcome).ok()) recorder_.OnAttributesChanged(who.uid, inode);
    return outcome;
  }
  // The writer may have inherited the descriptor from another user, as with `sudo job >log`.
  void RecordWrite(uint32_t uid, FileHandle& handle) {
    const uint64_t generation = handle.writer().CurrentGeneration();
    work_.OnWritten(handle.inode, handle.opener().uid, generation);
    if (uid != handle.opener().uid && uid != 0) work_.OnWritten(handle.inode, uid, generation);
  }
  template <typename Outcome>
  Outcome Written(uint32_t uid, FileHandle& handle, Outcome outcome) {
    // A call that fails may have written a part.
    if (internal::StatusOf(outcome).ok() || !handle.writer().IsClean()) RecordWrite(uid, handle);
    return outcome;
  }
  template <typename Outcome>
  Outcome Synced(Outcome outcome) {
    work_.Sweep();
    return outcome;
  }
  Status ChangeXattr(const Identity& who, InodeId inode, v1::SetXattrRequest request) {
    return Changed(
        who, inode,
        metadata_operations_.ChangeInode(who, v1::METADATA_SET_XATTR, inode, std::move(request)));
  }
  Result<Opened> Added(const Identity& who, Result<Opened> opened) {
    if (opened) reopener_.Add(who, opened->file);
    return opened;
  }
  Result<Entry> SetAttributesThrough(const Identity& who, FileHandle& handle,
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

  static constexpr int kFlushThreads = 4;  // Many small files are committed side by side.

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
  LeaseBackoffs lease_backoffs_;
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
  CrashRecorder recorder_;
  UnfinishedWork& work_ = recorder_.work();
  std::vector<KernelPagesPtr> recovered_pages_;  // Until ContinueInherited() has them dropped.
  std::once_flag end_once_;
};

}  // namespace cairn::client
