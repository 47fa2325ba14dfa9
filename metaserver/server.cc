#include "metaserver/server.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/backoff.h"
#include "common/ballast_files.h"
#include "common/cluster_version.h"
#include "common/data_directory.h"
#include "common/disk_room.h"
#include "common/disk_verdict.h"
#include "common/faulty_file.h"
#include "common/file_env.h"
#include "common/host_memory.h"
#include "common/logging.h"
#include "common/periodic_thread.h"
#include "common/retired_mark.h"
#include "health/item.h"
#include "metaserver/api/admin/admin_service.h"
#include "metaserver/api/admin/check_chunks.h"
#include "metaserver/api/admin/chunk_lookup.h"
#include "metaserver/api/admin/cluster_birth.h"
#include "metaserver/api/admin/cluster_service.h"
#include "metaserver/api/admin/divergence_admin.h"
#include "metaserver/api/admin/export_admin.h"
#include "metaserver/api/admin/layout_admin.h"
#include "metaserver/api/admin/lock_admin.h"
#include "metaserver/api/admin/quota_admin.h"
#include "metaserver/api/admin/server_admin.h"
#include "metaserver/api/admin/service_gate.h"
#include "metaserver/api/admin/upgrade_admin.h"
#include "metaserver/api/admin/user_health.h"
#include "metaserver/api/backup/backup_service.h"
#include "metaserver/api/dashboard/dashboard.h"
#include "metaserver/api/metadata/cluster_resources.h"
#include "metaserver/api/metadata/metadata_service.h"
#include "metaserver/leader/access/token_issuer.h"
#include "metaserver/leader/accounting/books_admin.h"
#include "metaserver/leader/accounting/change_feed.h"
#include "metaserver/leader/disks/era_watch.h"
#include "metaserver/leader/disks/fence_watch.h"
#include "metaserver/leader/disks/group_activation.h"
#include "metaserver/leader/disks/member_monitor.h"
#include "metaserver/leader/disks/membership.h"
#include "metaserver/leader/disks/move_monitor.h"
#include "metaserver/leader/disks/repair_watch.h"
#include "metaserver/leader/disks/server_channel.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/expiry/lock_release.h"
#include "metaserver/leader/expiry/session_ticker.h"
#include "metaserver/leader/group/metaserver_address.h"
#include "metaserver/leader/group/metaserver_group.h"
#include "metaserver/leader/group/space_handover.h"
#include "metaserver/leader/group/successor_watch.h"
#include "metaserver/leader/jobs/tree_job_runner.h"
#include "metaserver/leader/reclaim/chunk_remover.h"
#include "metaserver/leader/reclaim/layer_collector.h"
#include "metaserver/leader/reclaim/reaper.h"
#include "metaserver/leader/reclaim/removal_meter.h"
#include "metaserver/leader/retained/retained_space.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/leader/transactions/coordination.h"
#include "metaserver/leader/transactions/leader_query.h"
#include "metaserver/leader/trash/full_disks.h"
#include "metaserver/leader/trash/trash_purger.h"
#include "metaserver/reports/fsck/chunk_check.h"
#include "metaserver/reports/fsck/chunk_inspector.h"
#include "metaserver/reports/health/room_census.h"
#include "metaserver/reports/health/schedule_health.h"
#include "metaserver/reports/health/timeline.h"
#include "metaserver/reports/search/file_census.h"
#include "metaserver/runtime/admission.h"
#include "metaserver/runtime/ballast.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/service_report.h"
#include "metaserver/store/found_damage.h"
#include "monitoring/diagnostics.h"
#include "monitoring/metered_dispatcher.h"
#include "raft/frame_transport.h"
#include "raft/raft_node.h"
#include "rpc/channel_pool.h"
#include "rpc/grpc_server.h"
#include "rpc/hello.h"
#include "rpc/server.h"

namespace cairn {
namespace {

constexpr Duration kReach = std::chrono::seconds(1);  // for an accused chunkserver to answer
constexpr Duration kLeaveTime = std::chrono::milliseconds(500);
constexpr Duration kRecordTime = std::chrono::minutes(10);
constexpr Duration kRaftConnect = std::chrono::milliseconds(300);
constexpr Duration kLookForSuccessor = std::chrono::seconds(1);

#ifdef CAIRN_FAULTS
constexpr bool kTakesFaults = true;
#else
constexpr bool kTakesFaults = false;
#endif

// Heartbeats and Raft have threads of their own, so that no load of mounts ends a lease or a term.
constexpr size_t kMountsLane = 0;
constexpr size_t kDisksLane = 1;
constexpr size_t kMetaserversLane = 2;

size_t LaneOf(v1::Role role) {
  if (role == v1::ROLE_METASERVER) return kMetaserversLane;
  return role == v1::ROLE_CHUNKSERVER ? kDisksLane : kMountsLane;
}

std::vector<int> ThreadsOfLanes() {
  const auto cores = static_cast<int>(std::thread::hardware_concurrency());
  return {std::clamp(cores / 2, 2, 16), std::clamp(cores / 8, 1, 4), 1};
}

class RunningMetaserver final : public Metaserver {
 public:
  explicit RunningMetaserver(std::function<void(const Status&)> failed)
      : failed_(std::move(failed)) {}
  ~RunningMetaserver() override {
    (void)StopServing();
    group_.reset();     // may be calling a newcomer
    channels_.reset();  // answers that are still to come reach into what ends now
  }

  Status Start(const MetaserverConfig& config);
  uint16_t port() const override { return frames_->port(); }
  uint16_t grpc_port() const override { return grpc_->port(); }
  ServiceReport Report() const override { return ReportOf(node_->Describe(), frames_->sweeps()); }
  Status Stop() override;

 private:
  void MakeTransport();
  void GiveUpBallast(const std::string& directory);
  DiskVerdict RecordEnd(const Status& cause);
  Status RememberDiskFailure(const Status& cause);
  void EndBecause(const Status& cause);
  Status OpenDisk(const MetaserverConfig& config);
  Status OpenState(const MetaserverConfig& config);
  void MakePlacement();
  void MakeAdmission();
  void MakeServices();
  void MakeReclaimers();
  void MakeBooks();
  std::vector<v1::HealthItem> FindEventConditions();
  void AskLeaderForRevision(const std::function<void(const Result<uint64_t>&)>& done);
  std::shared_ptr<Channel> ChannelToOtherLeader();
  AdminServiceParts AdminParts();
  void MakeMonitoring(const MetaserverConfig& config);
  std::string HttpListen() const;
  void Observe();
  void GuardMetadata();
  Result<v1::ListMetaserversResponse> AskMember(const std::string& address);
  bool LeadsWithoutSpace() {
    return state_->Serves() && IsShortOfSpaceToLead(reserve_->Writable());
  }
  void WatchForSuccessor();
  void Retire(const std::string& successor);
  Status Listen(const MetaserverConfig& config);
  Status StopServing();
  v1::Hello MakeHello() const;
  void TakePart();
  FileSystem& files() { return faulty_files_ != nullptr ? *faulty_files_ : PosixFiles(); }

  const std::function<void(const Status&)> failed_;
  SystemClock clock_;
  FaultPlan faults_;
  FoundDamage damage_;
  const std::unique_ptr<OperationMetrics> call_metrics_ = MakeRpcMetrics();
  std::string http_host_;
  std::atomic<uint16_t> http_port_{0};  // It is 0 until the port is open.
  std::unique_ptr<FileSystem> faulty_files_;
  std::unique_ptr<ShortageWatch> store_files_;  // for the log and the state
  std::unique_ptr<FileEnv> state_files_;
  std::shared_ptr<const TlsContext> tls_;
  std::unique_ptr<DataDirectory> directory_;
  std::unique_ptr<Ballast> ballast_;
  std::unique_ptr<ChannelPool> channels_;
  std::unique_ptr<ChannelPool> raft_channels_;
  std::unique_ptr<FrameTransport> transport_;
  DiskReserve* reserve_ = nullptr;  // state_'s
  std::unique_ptr<ReplicatedState> state_;
  RaftNode* node_ = nullptr;  // state_'s log
  std::unique_ptr<MapCache> maps_;
  std::unique_ptr<ServerRegistry> registry_;
  std::unique_ptr<ClusterResources> resources_;
  std::unique_ptr<MemberMonitor> monitor_;
  std::unique_ptr<MoveMonitor> moves_;
  std::unique_ptr<Membership> membership_;
  std::unique_ptr<GroupActivation> activation_;
  std::unique_ptr<RepairWatch> repairs_;
  std::unique_ptr<AdmissionCache> admission_;
  std::unique_ptr<EraWatch> eras_;
  std::unique_ptr<TokenIssuer> tokens_;
  std::unique_ptr<SessionTable> sessions_;
  std::unique_ptr<Notices> notices_;
  std::unique_ptr<LeaseTable> leases_;
  std::unique_ptr<MetadataService> metadata_;
  std::unique_ptr<LockRelease> lock_release_;
  std::unique_ptr<SessionTicker> ticker_;
  std::unique_ptr<ChunkRemover> remover_;
  std::unique_ptr<LayerCollector> collector_;
  std::unique_ptr<DiskRemovalMeter> removal_meter_;
  std::unique_ptr<RetainedSpace> retained_;
  std::unique_ptr<Reaper> reaper_;
  std::unique_ptr<ChunkInspector> inspector_;
  std::unique_ptr<ChunkCheck> check_;
  std::unique_ptr<CheckChunksService> checks_;
  std::unique_ptr<FileCensus> census_;
  std::unique_ptr<RoomCensus> room_;
  std::unique_ptr<BooksAdmin> books_;
  std::unique_ptr<TrashPurger> trash_;
  std::unique_ptr<MetaserverGroup> group_;
  std::unique_ptr<BackupService> backups_;
  std::unique_ptr<OverviewService> overviews_;
  std::unique_ptr<Dashboard> dashboard_;
  std::unique_ptr<Diagnostics> diagnostics_;
  ThreadPool reporters_{"reports", 2};
  Dispatcher services_;
  Dispatcher gate_;
  Dispatcher metered_;
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<FrameServer> frames_;
  std::unique_ptr<GrpcServer> grpc_;
  PeriodicThread successor_watch_;
  absl::Mutex mu_;
  bool listening_ ABSL_GUARDED_BY(mu_) = false;  // frames_ and grpc_ are there
};

Status RunningMetaserver::OpenDisk(const MetaserverConfig& config) {
  RETURN_IF_ERROR(CheckNotRetired(files(), config.directory));
  // In a place of its own: whatever else lies in the directory is not ours to remove.
  const std::string reserve = config.directory + "/reserve";
  ballast_ = std::make_unique<Ballast>(files(), reserve);
  ballast_->GiveWay();
  ASSIGN_OR_RETURN(directory_, DataDirectory::Open(files(), config.directory, kMetaserverRole));
  (void)files().MakeDirectory(reserve).ok();  // a server on a full disk has to start without
  ballast_->Tend();
  ballast_->Start();
  MakeTransport();
  store_files_->SetDropCache(directory_->unclean_boot());
  RETURN_IF_ERROR(OpenState(config));
  store_files_->SetDropCache(false);
  return OkStatus();
}

Status RunningMetaserver::Start(const MetaserverConfig& config) {
  if (kTakesFaults) faulty_files_ = MakeFaultyFileSystem(PosixFiles(), faults_);
  store_files_ =
      std::make_unique<ShortageWatch>(files(), [this](const Status& cause) { EndBecause(cause); });
  state_files_ = std::make_unique<FileEnv>(*store_files_);
  ASSIGN_OR_RETURN(tls_, TlsContext::LoadAndWatch(config.tls, v1::ROLE_METASERVER));
  if (const Status opened = store_files_->Judge(OpenDisk(config)); !opened.ok()) {
    if (opened.code() == ErrorCode::kShortage) GiveUpBallast(config.directory);
    return opened;
  }
  MakeServices();
  MakeBooks();
  MakeMonitoring(config);
  gate_ = MakeServiceGate(services_, *state_, leases_.get(), &membership_->metadata_guard(),
                          &reporters_);
  metered_ = MakeMeteredDispatcher(gate_, *call_metrics_, nullptr);
  WatchForSuccessor();
  RETURN_IF_ERROR(Listen(config));
  {
    absl::MutexLock lock(&mu_);
    listening_ = true;
  }
  TakePart();
  moves_->Start();
  eras_->Start();
  monitor_->Start([this] { moves_->Consider(); });
  collector_->Start();
  retained_->Start();
  reaper_->Start([this] { collector_->LookForWork(); });
  checks_->Start();
  census_->Start();
  const auto conditions = [this] { return FindEventConditions(); };
  repairs_->Start([this, timeline = Timeline(*state_, *maps_, *registry_, conditions)]() mutable {
    backups_->Tick();
    books_->Tick();
    retained_->Tick(*registry_);
    trash_->Tick();
    metadata_->coordination().freshness().Tick();
    GuardMetadata();
    (void)timeline.Tick(directory_->identity().server).ok();  // The next tick tries again.
    dashboard_->Tick();
  });
  ticker_->Start();
  metadata_->coordination().Start();
  metadata_->tree_jobs().Start();
  metadata_->snapshots().loop().Start();
  grpc_->SetServing(true);
  LOG_INFO("metaserver started cluster={} incarnation={} frames_port={} grpc_port={}",
           directory_->has_identity() ? directory_->identity().cluster_id : "(not initialized)",
           directory_->incarnation(), port(), grpc_port());
  return OkStatus();
}

// A quota does not show in the free room, so the ballast does not give way by itself.
void RunningMetaserver::GiveUpBallast(const std::string& directory) {
  (void)RemoveBallast(files(), directory + "/reserve").has_value();
}

DiskVerdict RunningMetaserver::RecordEnd(const Status& cause) {
  DiskVerdict verdict = RecordDiskFailure(*directory_, *store_files_, cause);
  if (verdict.cause.code() != ErrorCode::kShortage) return verdict;
  GiveUpBallast(directory_->path());
  // The restart ends threads in the middle of a flush, whose failure nobody would hear of.
  if (directory_->format() >= kFaultRecordsClusterVersion) {
    verdict.recorded = directory_->MarkCacheLost();
  }
  return verdict;
}

// Whoever starts this server again must not find a disk that seems to work: what the kernel could
// not write it may have forgotten (rule M4). After a shortage it must know whether a flush failed.
Status RunningMetaserver::RememberDiskFailure(const Status& cause) {
  const bool is_of_disk = cause.code() == ErrorCode::kDiskFailed ||
                          cause.code() == ErrorCode::kIoError || store_files_->has_failed_flush();
  if (!is_of_disk && store_files_->Judge(cause).code() != ErrorCode::kShortage) return cause;
  const Deadline deadline = Deadline::After(kRecordTime);
  Backoff backoff;
  DiskVerdict verdict = RecordEnd(cause);
  while (verdict.cause.code() == ErrorCode::kShortage && !verdict.recorded.ok() &&
         backoff.Sleep(deadline)) {
    verdict = RecordEnd(cause);
  }
  if (verdict.recorded.ok()) return verdict.cause;
  LOG_ERROR("cannot record the disk failure, exiting reason={}", verdict.recorded);
  std::_Exit(EXIT_FAILURE);
}

void RunningMetaserver::EndBecause(const Status& cause) {
  const Status verdict = RememberDiskFailure(cause);
  failed_(verdict.code() == ErrorCode::kShortage ? verdict : cause);
}

// Channels of its own: they give up soon on a member that cannot be reached.
void RunningMetaserver::MakeTransport() {
  ChannelOptions channels;
  channels.hello = MakeHello();
  channels.tls = tls_;
  channels.faults = &faults_;
  channels_ = std::make_unique<ChannelPool>(channels, "meta-poller");
  channels.connect_timeout = kRaftConnect;
  raft_channels_ = std::make_unique<ChannelPool>(std::move(channels), "raft-poller");
  transport_ = std::make_unique<FrameTransport>(
      *raft_channels_, [](const std::string& text) -> std::optional<Address> {
        const Result<v1::MetaserverAddress> address = ParseMetaserver(text);
        if (!address) return std::nullopt;
        return ChooseAddress(address->frames());
      });
}

Status RunningMetaserver::OpenState(const MetaserverConfig& config) {
  const std::string log = config.directory + "/log";
  ASSIGN_OR_RETURN(const bool has_log, LogStorage::Exists(files(), log));
  if (directory_->has_identity() && !has_log) {
    return Status::Error(
        ErrorCode::kCorruption,
        "{} has lost its log and can no longer run as metaserver {}. Keep the directory: it may "
        "hold the last copy of the metadata. If 'cairn meta ls' shows a leader, the others have "
        "all metadata: remove this member, and add one with a new directory",
        config.directory, directory_->identity().server);
  }
  RaftNodeOptions options;
  options.directory = log;
  options.files = store_files_.get();
  options.clock = &clock_;
  options.storage.segment_bytes = config.log_segment_bytes;
  options.storage.damaged = [this] { damage_.lost_records = true; };
  options.kept_segments = std::max<size_t>(1, config.kept_log_bytes / config.log_segment_bytes);
  options.on_failed = [this](const Status& cause) { EndBecause(cause); };
  const OpenLog open_log =
      [&](StateMachine& machine,
          LeadershipObserver& observer) -> Result<std::unique_ptr<ReplicatedLog>> {
    options.observer = &observer;
    ASSIGN_OR_RETURN(std::unique_ptr<RaftNode> node, RaftNode::Open(options, machine, *transport_));
    node_ = node.get();
    return std::unique_ptr<ReplicatedLog>(std::move(node));
  };
  auto reserve = std::make_unique<DiskReserve>(
      [this, path = config.directory] { return files().Space(path).map(WithInodesAsRoom); },
      ballast_.get());
  reserve_ = reserve.get();
  auto home = MakeLevelDbHome(config.directory, *store_files_, directory_->unclean_boot(),
                              [this](const std::string& path, bool unclean_boot) {
                                return OpenWatchedLevelDbStore(path, unclean_boot, &damage_,
                                                               state_files_.get());
                              });
  ASSIGN_OR_RETURN(
      state_,
      OpenReplicatedState(std::move(home), open_log, clock_, std::move(reserve),
                          [this](const Status& cause) { EndBecause(cause); }));
  transport_->SetNode(node_);
  RETURN_IF_ERROR(directory_->MarkRecovered());
  maps_ = std::make_unique<MapCache>(*state_);
  room_ = std::make_unique<RoomCensus>(*state_);
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_->Get());
  RETURN_IF_ERROR(CheckIdentity(*map, *directory_));
  return directory_->RaiseFormat(map->cluster_version);
}

void RunningMetaserver::MakePlacement() {
  registry_ = std::make_unique<ServerRegistry>(clock_);
  resources_ = std::make_unique<ClusterResources>(*state_, *maps_, *registry_);
  monitor_ = std::make_unique<MemberMonitor>(*state_, *maps_, *registry_, clock_);
  moves_ = std::make_unique<MoveMonitor>(*state_, *maps_, *registry_, clock_);
  activation_ = std::make_unique<GroupActivation>(*state_, *maps_, *registry_);
  repairs_ = std::make_unique<RepairWatch>(*state_, *maps_, *registry_, clock_);
}

void RunningMetaserver::MakeAdmission() {
  admission_ = std::make_unique<AdmissionCache>(*state_);
  tokens_ = std::make_unique<TokenIssuer>(*state_, *admission_, clock_);
  membership_ = std::make_unique<Membership>(
      *state_, *maps_, *registry_, clock_, [this] { monitor_->Wake(); },
      [this](const v1::ServerRecord& server, auto done) {
        remover_->Remove(server, {}, Deadline::After(kReach), std::move(done));
      },
      *admission_);
  const auto prompt = [this](const v1::ServerRecord& disk, Deadline deadline) {
    ChannelTo(*channels_, disk)
        ->CallAsync(v1::CHUNK_PROMPT, v1::PromptRequest(), {}, deadline, [](const auto&) {});
  };
  eras_ = std::make_unique<EraWatch>(*state_, *maps_, *registry_, *admission_, prompt);
  membership_->SetEras(eras_.get());
}

void RunningMetaserver::MakeServices() {
  MakePlacement();
  MakeAdmission();
  sessions_ = std::make_unique<SessionTable>(clock_);
  notices_ = std::make_unique<Notices>(clock_);
  leases_ = std::make_unique<LeaseTable>(clock_, *notices_, kMostLeases,
                                         LeaseTable::RoomFor(HostMemoryBytes()));
  metadata_ = std::make_unique<MetadataService>(*state_, *sessions_, *notices_, *leases_,
                                                *resources_, *resources_, *tokens_);
  const auto passed_fences = [this]() -> uint64_t {
    const auto map = maps_->Get();
    return map ? PassedFences(**map, *registry_) : 0;
  };
  const auto tell_woken = [this](const v1::Outcome& outcome) {
    metadata_->proposer().TellWoken(outcome);
  };
  lock_release_ = std::make_unique<LockRelease>(*state_, passed_fences, tell_woken);
  ticker_ = std::make_unique<SessionTicker>(
      SessionTicker::Parts{&metadata_->keeper(), notices_.get(), leases_.get(), tokens_.get(),
                           lock_release_.get(), &membership_->metadata_guard(), passed_fences});
  MakeReclaimers();
  inspector_ = MakeChunkInspector(*channels_);
  check_ = std::make_unique<ChunkCheck>(*state_, *maps_, *registry_, *inspector_);
  checks_ = std::make_unique<CheckChunksService>(*check_);
  census_ = std::make_unique<FileCensus>(*state_, clock_);
  group_ = std::make_unique<MetaserverGroup>(
      MetaserverGroupParts{node_, state_.get(), directory_.get(), channels_.get(),
                           [this] { TakePart(); }, [this] { return reserve_->Writable(); },
                           [this] { return HttpListen(); }, &damage_});
  Observe();
  metadata_->Register(services_);
  RegisterClusterService(services_, *membership_, *activation_,
                         [this] { return group_->Members(); },
                         [this] { return directory_->identity().server; });
  RegisterChunkLookup(services_, *state_);
  RegisterAdminService(services_, AdminParts());
  const auto evict = [this](SessionId id, auto done) {
    metadata_->keeper().ShutOut(id, std::move(done));
  };
  RegisterLockAdmin(services_, {state_.get(), tell_woken, evict});
  RegisterExportAdmin(services_, {state_.get(), evict});
  RegisterLayoutAdmin(services_, {state_.get(), maps_.get(), registry_.get(), leases_.get()});
  RegisterUpgradeAdmin(services_, {state_.get(), maps_.get(), registry_.get(), group_.get()});
  RegisterServerAdmin(services_, {state_.get(), maps_.get(), registry_.get(), &clock_});
  RegisterDivergenceAdmin(services_, {state_.get(), maps_.get(), registry_.get(), channels_.get()});
  checks_->Register(services_);
  backups_ = std::make_unique<BackupService>(
      BackupParts{state_.get(), maps_.get(), registry_.get(), inspector_.get(), &clock_,
                  &membership_->metadata_guard()},
      [this] { return BackupService::Group{group_->List().cluster_id(), group_->membership()}; });
  backups_->Register(services_);
  RegisterRaftService(services_, *node_, [this] { return directory_->identity().cluster_id; });
}

void RunningMetaserver::MakeReclaimers() {
  remover_ = MakeChunkRemover(*channels_);
  reaper_ = std::make_unique<Reaper>(*state_, *maps_, *registry_, *remover_, clock_);
  const auto propose_quietly = [this](std::vector<InodeId> files, v1::Command command, auto done) {
    metadata_->snapshots().cold_files().ProposeQuietly(std::move(files), std::move(command),
                                                       std::move(done));
  };
  collector_ = std::make_unique<LayerCollector>(
      LayerCollectorParts{*state_, RemovalParts{*maps_, *registry_, *remover_}, *eras_,
                          MakeFoldCall(*channels_), propose_quietly, clock_});
  removal_meter_ = std::make_unique<DiskRemovalMeter>(*state_, *maps_, MakeFoldCall(*channels_));
  retained_ = std::make_unique<RetainedSpace>(
      ScanParts{*state_, *maps_, MakeFoldCall(*channels_), clock_}, *eras_,
      metadata_->snapshots().held_space());
  retained_->Register(services_, *registry_);
  metadata_->snapshots().SetEras(eras_.get());
  metadata_->snapshots().SetRemovalMeter(removal_meter_.get());
}

void RunningMetaserver::MakeBooks() {
  books_ = std::make_unique<BooksAdmin>(*state_);
  books_->Register(services_);
  const auto shortage = [this] {
    const auto map = maps_->Get();
    const SpaceShortage found = map ? FindShortage(**map, *registry_) : SpaceShortage();
    if (found.urgent_bytes > 0 || found.free_bytes < found.least_free_bytes)
      reserve_->OnFullDataDisk();
    return found;
  };
  trash_ = std::make_unique<TrashPurger>(
      TrashPurger::Parts{*state_, clock_, shortage, [this] { return reserve_->Writable(); },
                         [this](std::optional<uint64_t> bytes) {
                           registry_->SetRoomInTrash(bytes);
                           reserve_->SetExpectsDataSpace(bytes.has_value());
                         },
                         &retained_->trash_shares(), [this] { retained_->RecountTrashSoon(); }});
  RegisterQuotaAdmin(services_,
                     {state_.get(), &metadata_->proposer(), leases_.get(), notices_.get()});
  metadata_->SetUserHealthQuery(
      [this](const auto& quotas) { return DescribeUserHealth(AdminParts(), quotas); });
  metadata_->feed().SetLeaderQuery([this](const auto& done) { AskLeaderForRevision(done); });
  metadata_->coordination().freshness().SetLeaderQuery(MakeLeaderQuery(
      *state_, [this] { return membership_->metadata_guard().CheckServesMounts(); },
      [this] { return ChannelToOtherLeader(); }));
}

std::vector<v1::HealthItem> RunningMetaserver::FindEventConditions() {
  const std::unique_ptr<ReadView> view = state_->View();
  auto items = DiagnoseSchedules(*view, metadata_->snapshots().schedules().Troubles());
  const Result<v1::StateRecord> state = LoadState(*view);
  const auto room = state && state->books().quotas().count() > 0 ? room_->Get() : nullptr;
  if (room == nullptr) return items;
  for (v1::HealthItem& item : DiagnoseQuotas(*room)) {
    if (item.code() == HealthCodeName(HealthCode::kQuotaFull)) items.push_back(std::move(item));
  }
  return items;
}

// Returns null if no other metaserver is known to lead.
std::shared_ptr<Channel> RunningMetaserver::ChannelToOtherLeader() {
  const v1::ListMetaserversResponse self = group_->List();
  for (const v1::MetaserverInfo& member : self.members()) {
    if (member.server() != self.leader() || member.server() == self.server()) continue;
    return channels_->Get(ChooseAddress(member.address().frames()));
  }
  return nullptr;
}

void RunningMetaserver::AskLeaderForRevision(
    const std::function<void(const Result<uint64_t>&)>& done) {
  const auto finish = [done](const Result<RawReply>& reply) {
    if (!reply) return done(Fail(reply.error()));
    const Result<v1::FeedStatus> feed = reply->Parse<v1::FeedStatus>();
    feed ? done(feed->newest()) : done(Fail(feed.error()));
  };
  const std::shared_ptr<Channel> leader = ChannelToOtherLeader();
  if (leader == nullptr)
    return done(Fail(ErrorCode::kNotLeader, "no other metaserver is the leader"));
  leader->CallAsync(v1::ADMIN_GET_FEED, v1::GetFeedRequest(), {}, Deadline::After(kReach), finish);
}

AdminServiceParts RunningMetaserver::AdminParts() {
  return {state_.get(), maps_.get(), registry_.get(), &clock_, directory_.get(), group_.get(),
          kTakesFaults ? &faults_ : nullptr,
          [this](SessionId id) { return sessions_->OpenFiles(id); },
          [this](SessionId id) { return sessions_->Silence(id); },
          [this](SessionId id) { return leases_->LeasesOf(id); },
          [this] { return sessions_->Troubles(); }, tls_.get(),
          [this] { return sessions_->Certificates(); }, census_.get(), room_.get(),
          [this] { return metadata_->snapshots().schedules().Troubles(); },
          [this] { return trash_->FindTrouble(); }, &metadata_->snapshots().held_space()};
}

void RunningMetaserver::MakeMonitoring(const MetaserverConfig& config) {
  http_host_ = config.http_listen.host;
  overviews_ = std::make_unique<OverviewService>(AdminParts(), *sessions_);
  overviews_->Register(services_);
  dashboard_ = std::make_unique<Dashboard>(DashboardParts{
      state_.get(), group_.get(), overviews_.get(), channels_.get(), call_metrics_.get(),
      config.http_paths, leases_.get()});
  diagnostics_ =
      std::make_unique<Diagnostics>(config.description, config.log.level, dashboard_->MakeProbes());
  diagnostics_->Register(services_);
}

std::string RunningMetaserver::HttpListen() const {
  return http_port_ == 0 ? "" : Address{http_host_, http_port_, ""}.ToString();
}

void RunningMetaserver::Observe() {
  state_->OnMapChanged([this](const RowChanges* rows) {
    maps_->Update(rows);
    monitor_->Wake();
  });
  state_->OnBatchApplied([this] {
    metadata_->feed().NoteApplied();
    if (!state_->Serves()) return;
    metadata_->coordination().NoteApplied();
    ticker_->NoteChange();
    reaper_->NoteChange();
  });
  state_->OnAdmissionChange([this](bool shown) {
    shown ? admission_->EndChange() : admission_->BeginChange();
    if (shown && state_->Serves()) eras_->NoteChange();
  });
  // What an earlier term's leader knew of sessions and chunkservers is old (rule M8).
  state_->OnLeadership([this](Term term) {
    if (term != Term()) {
      if (!maps_->Get().has_value()) maps_->Update(nullptr);
      registry_->Restart();
      if (node_->Describe().has_rejoined) membership_->metadata_guard().NoteEstablishedLeader();
      membership_->BeginTerm();
    }
    metadata_->keeper().OnLeadership(term);
    metadata_->snapshots().NoteLeadership(term);
    metadata_->coordination().NoteLeadership();
    metadata_->tree_jobs().NoteLeadership(term);
    monitor_->NoteLeadership();
    eras_->NoteChange();
    ticker_->NoteChange();
    reaper_->NoteChange();
  });
}

// A follower's wait for the disks runs out while another leads, so a new leader need not wait.
void RunningMetaserver::GuardMetadata() {
  MetadataGuard& guard = membership_->metadata_guard();
  const raft::CoreStatus core = node_->Describe().core;
  if (core.leader != ServerId()) guard.NoteLeader();
  if (MissesMember(core)) successor_watch_.TickWithin(kLookForSuccessor);
  if (LeadsWithoutSpace()) successor_watch_.Wake();
  (void)guard.Tick().ok();  // The next tick tries again.
}

Result<v1::ListMetaserversResponse> RunningMetaserver::AskMember(const std::string& address) {
  ChannelOptions options;
  options.hello = MakeHello();
  options.tls = tls_;
  options.faults = &faults_;
  options.connect_timeout = kRaftConnect;
  return FetchMetaserverView(address, std::move(options), channels_->poller());
}

// The watch sleeps while the group is whole. GuardMetadata() wakes it when a member is missed, or
// when the leader's disk is nearly full.
void RunningMetaserver::WatchForSuccessor() {
  SuccessorWatch watch([this](const std::string& address) { return AskMember(address); });
  membership_->metadata_guard().SetMemberUnseen(true);
  successor_watch_.Start("successor-watch", std::chrono::hours(1), [this, watch]() mutable {
    const RaftNodeStatus status = node_->Describe();
    const std::string successor = watch.FindSuccessor(directory_->identity().cluster_id, status);
    membership_->metadata_guard().SetMemberUnseen(!watch.has_seen_all());
    if (!successor.empty()) Retire(successor);
    if (LeadsWithoutSpace()) {
      HandOverForSpace(*node_, [this](const std::string& address) { return AskMember(address); });
    }
    if (!watch.has_seen_all() || MissesMember(status.core)) {
      successor_watch_.TickWithin(kLookForSuccessor);
    }
  });
}

// A server that cannot write the mark ends too, and finds the successor again at its next start.
void RunningMetaserver::Retire(const std::string& successor) {
  const Status marked = MarkRetired(files(), directory_->path(), successor);
  if (!marked.ok()) LOG_ERROR("the directory cannot be marked as retired reason={}", marked);
  failed_(RetiredStatus(directory_->path(), successor));
}

Status RunningMetaserver::Listen(const MetaserverConfig& config) {
  FrameServerOptions frames;
  frames.name = "frames";
  frames.listen = config.listen;
  frames.unix_path = config.unix_socket;
  frames.tls = tls_;
  frames.faults = &faults_;
  frames.lane_threads = ThreadsOfLanes();
  frames.lanes = frames.lane_threads.size();
  frames.watches_lanes = true;
  ServiceChooser choose = [this](const v1::Hello& peer) -> Result<FrameService> {
    return FrameService{&metered_, MakeHello(), LaneOf(peer.role())};
  };
  ASSIGN_OR_RETURN(frames_, FrameServer::Start(std::move(frames), std::move(choose)));
  GrpcServerOptions grpc;
  grpc.listen = config.grpc_listen;
  grpc.tls = tls_;
  grpc.services = {"cairn.v1.Admin", "cairn.v1.Cluster", "cairn.v1.Files", "cairn.v1.Metadata"};
  ASSIGN_OR_RETURN(grpc_, GrpcServer::Start(std::move(grpc), metered_));
  http_ = HttpServer::StartIfPossible(config.http_listen, dashboard_->Routes());
  if (http_ != nullptr) http_port_ = http_->port();
  return OkStatus();
}

v1::Hello RunningMetaserver::MakeHello() const {
  const DataIdentity identity = directory_->identity();
  v1::Hello hello;
  hello.set_min_version(kProtocolVersion);
  hello.set_max_version(kProtocolVersion);
  hello.set_cluster_id(identity.cluster_id);
  hello.set_server(identity.server.value);
  hello.set_incarnation(directory_->incarnation().value);
  hello.set_role(v1::ROLE_METASERVER);
  return hello;
}

// Says who this is and joins in, once that is known: at the start, or when it is adopted, which may
// be as soon as the first port is open.
void RunningMetaserver::TakePart() {
  absl::MutexLock lock(&mu_);
  if (!listening_) return;
  if (directory_->has_identity()) {
    const v1::Hello hello = MakeHello();
    channels_->SetHello(hello);
    raft_channels_->SetHello(hello);
  }
  if (directory_->has_identity()) node_->Start();
  successor_watch_.Wake();
}

// Whoever asks is let go first; then those who work by themselves; the state last, because its
// callbacks reach into all of them.
Status RunningMetaserver::StopServing() {
  if (node_ != nullptr) node_->Refuse();
  http_.reset();
  successor_watch_.Stop();
  if (eras_ != nullptr) eras_->Stop();
  if (diagnostics_ != nullptr) diagnostics_->Stop();
  if (overviews_ != nullptr) overviews_->Stop();
  if (checks_ != nullptr) checks_->Stop();
  if (census_ != nullptr) census_->Stop();
  if (removal_meter_ != nullptr) removal_meter_->Stop();
  if (retained_ != nullptr) retained_->Stop();
  if (backups_ != nullptr) backups_->Stop();
  if (books_ != nullptr) books_->Stop();
  if (metadata_ != nullptr) metadata_->feed().Stop();
  if (metadata_ != nullptr) metadata_->coordination().Stop();
  if (metadata_ != nullptr) metadata_->tree_jobs().Stop();
  if (metadata_ != nullptr) metadata_->snapshots().loop().Stop();
  if (grpc_ != nullptr) {
    grpc_->SetServing(false);
    grpc_->Stop();
  }
  if (frames_ != nullptr) frames_->Stop();
  reporters_.Stop();
  if (ticker_ != nullptr) ticker_->Stop();
  if (reaper_ != nullptr) reaper_->Stop();
  if (collector_ != nullptr) collector_->Stop();
  if (repairs_ != nullptr) repairs_->Stop();
  if (monitor_ != nullptr) monitor_->Stop();
  if (moves_ != nullptr) moves_->Stop();
  if (node_ != nullptr) transport_->Stop();
  if (ballast_ != nullptr) ballast_->Stop();
  return state_ != nullptr ? state_->Stop() : OkStatus();
}

Status RunningMetaserver::Stop() {
  // Somebody else leads before this one goes: nobody has to wait for an election.
  node_->LeaveOffice(Deadline::After(kLeaveTime));
  RETURN_IF_ERROR(StopServing());  // or the next start would trust what may not be on disk
  LOG_INFO("metaserver stopped");
  return directory_->MarkCleanStop();
}

}  // namespace

Result<std::unique_ptr<Metaserver>> Metaserver::Start(const MetaserverConfig& config,
                                                      std::function<void(const Status&)> failed) {
  auto server = std::make_unique<RunningMetaserver>(std::move(failed));
  RETURN_IF_ERROR(server->Start(config));
  return std::unique_ptr<Metaserver>(std::move(server));
}

}  // namespace cairn
