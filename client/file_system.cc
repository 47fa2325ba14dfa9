// Builds a mount from its parts, and shuts it down.
#include "client/file_system.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "client/chunks/own_host.h"
#include "client/chunks/token_renewal.h"
#include "client/metadata/quota_calls.h"
#include "client/mount.h"
#include "common/hash.h"
#include "common/host_memory.h"
#include "common/logging.h"
#include "namespace/mount_rules.h"

namespace cairn {

namespace client {
namespace {

constexpr Duration kTokenRenewalTimeout = std::chrono::seconds(10);
constexpr Duration kReportOpenTimeout = std::chrono::seconds(1);  // Then the recall is repeated.
constexpr Duration kSyncAfterHandover = std::chrono::seconds(1);
// An unmount spends at most so long on each of these.
constexpr Duration kAccessTimesTimeout = std::chrono::seconds(2);
constexpr Duration kLastMarksTimeout = std::chrono::seconds(1);
constexpr Duration kCloseSessionTimeout = std::chrono::seconds(5);

MountOptions WithTimeoutOfCalls(MountOptions options) {
  if (options.transport.hard) options.timeout = kForever;
  return options;
}

std::string HostName() {
  char name[256] = {};
  return gethostname(name, sizeof(name) - 1) == 0 ? name : "unknown";
}

}  // namespace

bool Lags(const MountOptions& options) {
  return options.buffers.consistency.level != Consistency::kStrong;
}

bool HasLocalMetaservers(const MountOptions& options) {
  return std::ranges::all_of(options.metaservers, [](const Address& address) {
    return !address.unix_path.empty() || IsLoopbackHost(address.host);
  });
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

Mount::Mount(MountOptions options, const CacheLimits& limits, ActivitySource activity,
             std::string client_id, RecordStore* records)
    : command_timeout_(options.timeout),
      options_(WithTimeoutOfCalls(std::move(options))),
      limits_(limits),
      activity_(std::move(activity)),
      client_id_(std::move(client_id)),
      access_times_(options_.access_times, &leader_, &session_, &cache_, &pool_,
                    std::bind_front(&Mount::OnAccessTimeCommitted, this)),
      events_(event_channels_.get(), &leader_, &session_, &cache_, &near_full_, EventHandlers()),
      recorder_(parts_, unsynced_, reopener_, records) {
  delegation_.RecordIn(records);
  locks_.RecordIn(records);
  transactions_.RecordIn(records);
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
  session_.ListWritableFilesWith([this] { return files_.OpenForWriting(kMaxWritableFiles); });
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
    if (handle && (*handle)->number != file->number) recorder_.UpdateDescriptor(file);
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
          .lease_backoffs = &lease_backoffs_,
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

Result<std::vector<OpenFilePtr>> Mount::Recover(const v1::CrashState& state,
                                                const v1::InterruptedWork& work) {
  const CrashRecovery::Parts parts{parts_, unsynced_,     reopener_, unleased_opens_,
                                   locks_, transactions_, events_,   recorder_};
  ASSIGN_OR_RETURN(std::vector<OpenFilePtr> files, CrashRecovery(parts, state, work).Run());
  for (const OpenFilePtr& file : files) {
    if (file->session != kUnleased) recovered_pages_.push_back(FileHandle::Of(file).file().pages());
  }
  return files;
}

void Mount::ContinueInherited() {
  session_.Continue();
  StartBackgroundWork();
  if (!recovered_pages_.empty()) reopener_.AfterSessionLoss();
  for (const KernelPagesPtr& pages : std::exchange(recovered_pages_, {})) {
    pages->OnForeignResize();
    kernel_.OnPagesWithoutLease(pages);
  }
  events_.ReleaseRecalls();
  incomplete_.StoreMarksSoon();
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
  recorder_.Start();
  delegation_.Start();
  if (!peeked_.may_lag()) events_.Start();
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
  recorder_.Stop();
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

namespace {

Result<std::unique_ptr<Mount>> MakeMount(MountOptions options, ActivitySource activity,
                                         std::string client_id, RecordStore* records) {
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
                                 std::move(client_id), records);
}

}  // namespace
}  // namespace client

Result<std::unique_ptr<MountedFileSystem>> MountedFileSystem::Mount(MountOptions options,
                                                                    ActivitySource activity,
                                                                    RecordStore* records) {
  ASSIGN_OR_RETURN(auto mount, client::MakeMount(std::move(options), std::move(activity),
                                                 RandomHex(16), records));
  RETURN_IF_ERROR(mount->Start());
  return std::unique_ptr<MountedFileSystem>(std::move(mount));
}

Result<MountedFileSystem::Inherited> MountedFileSystem::Inherit(MountOptions options,
                                                                ActivitySource activity,
                                                                const v1::ClientHandover& saved,
                                                                RecordStore* records) {
  options.cluster_id = saved.session().cluster_id();
  ASSIGN_OR_RETURN(auto mount, client::MakeMount(std::move(options), std::move(activity),
                                                 saved.session().client_id(), records));
  ASSIGN_OR_RETURN(std::vector<OpenFilePtr> files, mount->Restore(saved));
  return Inherited{std::move(mount), std::move(files)};
}

Result<MountedFileSystem::Inherited> MountedFileSystem::Recover(MountOptions options,
                                                                ActivitySource activity,
                                                                const v1::CrashState& state,
                                                                const v1::InterruptedWork& work,
                                                                RecordStore* records) {
  const v1::SavedSession& session = state.session().session();
  options.cluster_id = session.cluster_id();
  ASSIGN_OR_RETURN(auto mount, client::MakeMount(std::move(options), std::move(activity),
                                                 session.client_id(), records));
  ASSIGN_OR_RETURN(std::vector<OpenFilePtr> files, mount->Recover(state, work));
  return Inherited{std::move(mount), std::move(files)};
}

}  // namespace cairn
