#include "chunkserver/disk_server.h"

#include <atomic>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/device_class.h"
#include "chunkserver/disk_joiner.h"
#include "chunkserver/disk_watch.h"
#include "chunkserver/failed_disks.h"
#include "chunkserver/local/local_grants.h"
#include "chunkserver/local/local_page.h"
#include "chunkserver/replication/peers/peers.h"
#include "chunkserver/replication/replication.h"
#include "chunkserver/scrub/scrubber.h"
#include "chunkserver/service/chunk_service.h"
#include "chunkserver/service/fault_service.h"
#include "chunkserver/service/token_gate.h"
#include "chunkserver/speed/device_speed.h"
#include "chunkserver/speed/link_speed.h"
#include "chunkserver/speed/speed_tester.h"
#include "chunkserver/speed/timed_peers.h"
#include "chunkserver/store/diverged_pieces.h"
#include "chunkserver/store/index_database.h"
#include "chunkserver/store/store_features.h"
#include "common/ballast_files.h"
#include "common/cluster_version.h"
#include "common/crc32c.h"
#include "common/data_directory.h"
#include "common/disk_verdict.h"
#include "common/file_env.h"
#include "common/free_descriptors.h"
#include "common/logging.h"
#include "common/printable.h"
#include "monitoring/metered_dispatcher.h"
#include "rpc/channel_pool.h"
#include "rpc/hello.h"

namespace cairn {
namespace {

// A peer that does not answer a connect is not waited for longer than this.
constexpr Duration kPeerConnectTimeout = std::chrono::seconds(1);
constexpr Duration kPatienceWithoutDescriptors = std::chrono::seconds(3);

std::string BallastDirectory(const std::string& directory) {
  return directory + "/reserve";
}

MetricLabels LabelsOfDisk(ServerId disk, const std::string& directory) {
  return {{"disk", fmt::format("{}", disk)}, {"directory", Printable(directory)}};
}

class LocalDisk final : public DiskServer {
 public:
  LocalDisk(std::string path, const DiskSurroundings& around, DiskEnded ended)
      : path_(std::move(path)), around_(around), ended_(std::move(ended)), table_(*around.clock) {}
  ~LocalDisk() override {
    Leave();
    StopWorkers();
  }

  Status Open();
  const std::string& directory() const override { return path_; }
  const Dispatcher& dispatcher() const override {
    return around_.call_metrics != nullptr ? metered_ : dispatcher_;
  }
  v1::Hello MakeHello() const override;
  LocalGrants* local_grants() const override { return grants_.get(); }
  ServerId id() const override { return directory_->identity().server; }
  bool HasLease() const override { return table_.CheckLease().ok(); }
  void Collect(Scrape& scrape) const override;
  bool refused() const override { return refused_; }
  void Start() override;
  void Join(DiskJoin join) override;
  void Leave() override;
  void StopWorkers() override;
  Status Close() override;
  Status Abandon() override;
  bool has_ended() const { return has_ended_; }

 private:
  Duration HungFor() const { return around_.watch ? around_.watch->HungFor() : Duration::zero(); }
  Status OpenStore();
  Status FollowDirectoryFormat();
  void OpenPage();
  Status RememberDamage(const Status& cause);
  DiskVerdict End(const Status& failure);
  void KeepBallast(const DiskSpace& space, uint64_t writable_bytes);
  ChannelOptions PeerOptions() const;
  std::shared_ptr<Channel> ConnectAnew(ServerId peer) const;
  void MeasureDevice(v1::SpeedTestResult& result) const;
  void MakeReplication();
  v1::JoinRequest MakeJoinRequest(const DiskJoin& join) const;
  Status SendJoin(v1::JoinRequest& request, v1::JoinResponse& response,
                  const std::function<void()>& held_back);
  Status Joined(const std::string& cluster_id, ServerId server);
  void JoinRestore(const std::string& cluster_id);
  std::string ProvisionalCluster() const;
  bool HandOverToRestore();
  void PauseWithoutDescriptors();
  std::optional<v1::HeartbeatRequest> Vitals();
  v1::ActivityReport ReportActivity();
  void AddDamage(v1::HeartbeatRequest& vitals);
  void AddGroups(v1::HeartbeatRequest& vitals);
  bool Heard(const v1::HeartbeatResponse& answer);

  const std::string path_;
  const std::string detected_class_ = DetectDiskClass(path_);
  const DiskSurroundings around_;
  const DiskEnded ended_;
  ActivityCounter activity_{*around_.clock};
  std::atomic<bool> refused_{false};
  std::atomic<bool> format_warned_{false};
  std::atomic<bool> spare_tried_{false};
  // When to try to make the ballast, if at all. It is confined to the thread of `link_`.
  std::optional<Deadline> next_ballast_ = Deadline::After(Duration::zero());
  std::optional<Deadline> pause_due_;  // confined to the same thread
  std::atomic<bool> has_ended_{false};
  absl::Mutex failure_mu_;  // a leaf
  Status failure_ ABSL_GUARDED_BY(failure_mu_);  // the first, which ended the disk
  std::optional<DiskVerdict> verdict_ ABSL_GUARDED_BY(failure_mu_);
  mutable absl::Mutex restore_mu_;  // a leaf
  // The restored cluster that this process has joined while the disk still has its old identity.
  std::string provisional_cluster_ ABSL_GUARDED_BY(restore_mu_);
  std::atomic<bool> hand_over_warned_{false};
  std::unique_ptr<DataDirectory> directory_;
  uint64_t damaged_side_files_ = 0;  // constant once the disk is open
  std::unique_ptr<LocalPage> page_;  // null: clients do not read by themselves
  std::unique_ptr<DiskJoiner> joiner_;
  std::string held_back_reason_;  // confined to the thread of `link_`
  ShortageWatch store_files_{*around_.files, [this](const Status& cause) { End(cause); }};
  FileEnv index_files_{store_files_};
  std::unique_ptr<ChunkStore> store_;
  GroupTable table_;
  std::unique_ptr<ClusterLink> link_;
  std::unique_ptr<ChannelPool> channels_;
  std::unique_ptr<ChannelPeers> peers_;
  std::unique_ptr<TimedPeers> timed_peers_;
  std::unique_ptr<SpeedTester> tester_;  // null: the disk takes no speed tests
  std::unique_ptr<Replication> replication_;
  std::unique_ptr<Scrubber> scrubber_;
  std::unique_ptr<TokenGate> gate_;
  std::unique_ptr<LocalGrants> grants_;
  Dispatcher dispatcher_;
  Dispatcher metered_;
};

// Before this start is known to anybody: who mapped the page of an earlier one must not believe it
// when another server takes over (rules C1, C2). The directory's lock is held, so that one is gone.
void LocalDisk::OpenPage() {
  if (around_.config->unix_socket.empty()) return;
  auto page = LocalPage::Make(LocalPagePath(around_.config->unix_socket, directory_->disk_uuid()));
  if (!page.has_value()) {
    LOG_WARN("direct local reads are disabled reason={}", page.error());
    return;
  }
  page_ = *std::move(page);
  table_.Watch(page_.get());
}

Status LocalDisk::OpenStore() {
  ASSIGN_OR_RETURN(directory_, DataDirectory::Open(*around_.files, path_, kChunkserverRole));
  OpenPage();
  damaged_side_files_ = CountDamagedSideFiles(*around_.files, path_);
  joiner_ = std::make_unique<DiskJoiner>(*directory_, *around_.metaserver, *around_.clock,
                                         page_ != nullptr ? *page_ : NoChunkChanges());
  ChunkStoreOptions options;
  options.directory = path_;
  options.files = &store_files_;
  options.clock = around_.clock;
  options.clean_stop = directory_->clean_stop();
  options.unclean_boot = directory_->unclean_boot();
  options.changes = joiner_.get();
  options.damaged = [this](const Status& cause) { return RememberDamage(cause); };
  options.disk_failed = [this](const Status& cause) { End(cause); };
  // The index keeps small tables, because the store's reserve has no room to compact larger ones.
  // The chunk files may take as many descriptors as the index.
  const LevelDbShare share = ShareOfHost(around_.config->directories.size(), /*reserve_bytes=*/0);
  options.max_open_files =
      static_cast<int>(std::min(static_cast<uint64_t>(options.max_open_files), share.descriptors));
  options.open_index = [this, share](DurableLevelDbOptions database) {
    FitToShare(share, database);
    database.env = &index_files_;
    return OpenIndexDatabase(path_ + "/index", database);
  };
  store_files_.SetDropCache(directory_->unclean_boot());
  ASSIGN_OR_RETURN(store_, ChunkStore::Open(options));
  store_files_.SetDropCache(false);
  RETURN_IF_ERROR(FollowDirectoryFormat());
  return directory_->MarkRecovered();
}

// The store changes its format only when programs that do not know the new one are locked out.
Status LocalDisk::FollowDirectoryFormat() {
  return EnableStoreFeatures(*store_, directory_->format());
}

Status LocalDisk::RememberDamage(const Status& cause) {
  LOG_ERROR("a disk has lost synced data directory={} server={} cause=\"{}\"", path_, id(), cause);
  // An older format cannot record the damage. Unless a loss of power counts against this disk
  // anyway, its next start would pass for a whole copy.
  if (directory_->format() < kFaultRecordsClusterVersion && !directory_->unclean_boot()) {
    return cause;
  }
  return directory_->MarkDamaged(cause);
}

// Runs for every failure of the store, because a later one may be worse than the first.
DiskVerdict LocalDisk::End(const Status& failure) {
  has_ended_ = true;
  if (page_ != nullptr) page_->Revoked();
  DiskVerdict verdict;
  {
    absl::MutexLock lock(&failure_mu_);
    if (failure_.ok()) failure_ = failure;
    const bool is_final =
        verdict_ && verdict_->cause.code() == ErrorCode::kDiskFailed && verdict_->recorded.ok();
    if (!is_final) verdict_ = RecordDiskFailure(*directory_, store_files_, failure_);
    verdict = *verdict_;
  }
  if (ended_) ended_(verdict.cause, directory_->Current());
  // Whoever starts this server again must not find a disk that seems to work. If there are other
  // disks, they are not to go with it, and the failure is recorded when it can be.
  if (verdict.cause.code() == ErrorCode::kDiskFailed && !verdict.recorded.ok() &&
      around_.config->directories.size() == 1) {
    LOG_ERROR("cannot record the disk failure; shutting down reason={}", verdict.recorded);
    std::_Exit(EXIT_FAILURE);
  }
  return verdict;
}

// The index rewrites its log when it opens, and half of the store's reserve is room for that.
void LocalDisk::KeepBallast(const DiskSpace& space, uint64_t writable_bytes) {
  const uint64_t size_bytes = AdmissionReserve(space) / 2;
  if (directory_->format() < kFaultRecordsClusterVersion || writable_bytes <= size_bytes) return;
  Status kept = around_.files->MakeDirectory(BallastDirectory(path_));
  if (kept.ok()) kept = MakeBallast(*around_.files, BallastDirectory(path_), size_bytes);
  // Another error than a shortage would only come again.
  const bool is_short = IsShortage(kept.code());
  next_ballast_ = is_short ? std::optional(Deadline::After(kBallastRetryTime)) : std::nullopt;
  if (!is_short && !kept.ok()) {
    LOG_WARN("cannot reserve space for starting on a full disk directory={} reason={}", path_,
             kept);
  }
}

v1::Hello LocalDisk::MakeHello() const {
  const std::string provisional = ProvisionalCluster();
  const DataIdentity identity = directory_->identity();
  v1::Hello hello;
  hello.set_min_version(kProtocolVersion);
  hello.set_max_version(kProtocolVersion);
  hello.set_cluster_id(provisional.empty() ? identity.cluster_id : provisional);
  hello.set_server(identity.server.value);
  hello.set_incarnation(directory_->incarnation().value);
  hello.set_role(v1::ROLE_CHUNKSERVER);
  return hello;
}

v1::JoinRequest LocalDisk::MakeJoinRequest(const DiskJoin& join) const {
  const DataIdentity identity = directory_->identity();
  v1::JoinRequest request;
  request.set_cluster_id(identity.cluster_id);
  request.set_server(identity.server.value);
  request.set_first_of_process(true);
  request.set_disk_uuid(directory_->disk_uuid());
  request.set_host(around_.config->host);
  request.set_boot_id(directory_->cache_id());
  request.set_incarnation(directory_->incarnation().value);
  request.set_rack(around_.config->rack);
  request.set_chunkserver(join.chunkserver.value);
  request.set_max_cluster_version(kMaxClusterVersion);
  *request.mutable_frames() = join.frames;
  request.mutable_frames()->set_boot_id(directory_->boot_id());
  request.mutable_place()->set_path_checksum(Crc32c(path_.data(), path_.size()));
  request.mutable_place()->set_depth(DepthInFileSystem(path_));
  return request;
}

Status LocalDisk::SendJoin(v1::JoinRequest& request, v1::JoinResponse& response,
                           const std::function<void()>& held_back) {
  // A disk that is mounted late is opened in place of the directory that stood for it.
  if (const Status place = directory_->CheckInPlace(); place.code() == ErrorCode::kStaleHandle) {
    End(Status(ErrorCode::kShortage, place.message()));
  }
  if (has_ended_) return Status(ErrorCode::kBusy, "the disk is being closed");
  Status status = joiner_->Join(request, response);
  // The disk's own identity could not be saved, which is not the cluster's word.
  if (status.code() == ErrorCode::kNoSpace) return Status(ErrorCode::kBusy, status.message());
  if (status.ok()) held_back_reason_.clear();
  if (status.code() != ErrorCode::kWouldBlock) return status;
  if (std::exchange(held_back_reason_, status.message()) != status.message()) {
    LOG_WARN("disk is not yet allowed to join the cluster directory={} reason={}", path_,
             status.message());
    if (held_back) held_back();
  }
  return Status(ErrorCode::kBusy, status.message());
}

Status LocalDisk::Joined(const std::string& cluster_id, ServerId server) {
  const bool provisional = !cluster_id.empty() && ProvisionalCluster() == cluster_id;
  const Status saved = provisional ? OkStatus() : directory_->SetIdentity(cluster_id, server);
  // The link asks again after this code.
  if (IsShortage(saved.code())) return Status(ErrorCode::kBusy, saved.message());
  RETURN_IF_ERROR(saved);
  channels_->SetHello(MakeHello());
  return OkStatus();
}

void LocalDisk::JoinRestore(const std::string& cluster_id) {
  if (!directory_->has_identity() || directory_->identity().cluster_id == cluster_id) return;
  LOG_WARN(
      "joining a restored cluster; chunks are not modified until the restore is confirmed "
      "directory={}",
      path_);
  absl::MutexLock lock(&restore_mu_);
  provisional_cluster_ = cluster_id;
}

std::string LocalDisk::ProvisionalCluster() const {
  absl::MutexLock lock(&restore_mu_);
  return provisional_cluster_;
}

// From here on the old cluster's metaservers refuse this disk. False: try again.
bool LocalDisk::HandOverToRestore() {
  const std::string cluster_id = ProvisionalCluster();
  if (cluster_id.empty()) return true;
  if (const Status changed = directory_->ChangeCluster(cluster_id); !changed.ok()) {
    if (hand_over_warned_.exchange(true)) return false;
    LOG_ERROR("cannot write the new cluster id to the disk directory={} reason={}", path_, changed);
    return false;
  }
  LOG_INFO("disk reassigned to the restored cluster directory={} cluster={}", path_, cluster_id);
  absl::MutexLock lock(&restore_mu_);
  provisional_cluster_.clear();
  return true;
}

// The store survives a lack of descriptors, but the disk would seem to work while it serves nobody.
void LocalDisk::PauseWithoutDescriptors() {
  const Status free = store_files_.has_seen_shortage() ? CheckFreeDescriptors(1) : OkStatus();
  if (free.ok()) return pause_due_.reset();
  if (!pause_due_) pause_due_ = Deadline::After(kPatienceWithoutDescriptors);
  if (pause_due_->Passed() && !has_ended_) End(free);
}

std::optional<v1::HeartbeatRequest> LocalDisk::Vitals() {
  PauseWithoutDescriptors();
  if (has_ended_) return std::nullopt;
  v1::HeartbeatRequest vitals;
  const Result<DiskSpace> space = store_->Space();
  if (!space.has_value() && space.error().code() == ErrorCode::kDiskFailed) return std::nullopt;
  if (space.has_value()) {
    vitals.set_total_bytes(space->total_bytes);
    vitals.set_available_bytes(replication_->parts().disk.space().available_bytes());
    vitals.set_short_of_inodes(replication_->parts().disk.space().short_of_inodes());
    if (next_ballast_ && next_ballast_->Passed()) KeepBallast(*space, vitals.available_bytes());
  }
  const ChunkStoreCounters counters = store_->Counters();
  vitals.set_checksum_errors(counters.checksum_errors + damaged_side_files_);
  vitals.set_adopted_blocks(counters.adopted_blocks);
  // First how far it is, then what was found: who sees the end sees all of that.
  *vitals.mutable_scrub() = scrubber_->Progress();
  AddDamage(vitals);
  vitals.set_provisional(!ProvisionalCluster().empty());
  if (around_.tls != nullptr) *vitals.mutable_certificate() = around_.tls->expiry();
  replication_->fence_sync().AddTo(vitals);
  replication_->era_sync().AddTo(vitals);
  vitals.set_token_key_known(gate_->key_known());
  vitals.set_max_cluster_version(kMaxClusterVersion);
  vitals.set_detected_class(detected_class_);
  joiner_->AddStamp(vitals);
  AddGroups(vitals);
  *vitals.mutable_activity() = ReportActivity();
  if (tester_ != nullptr) tester_->AddTo(vitals);
  vitals.set_hung_ms(static_cast<uint64_t>(HungFor() / std::chrono::milliseconds(1)));
  return vitals;
}

v1::ActivityReport LocalDisk::ReportActivity() {
  const DiskQueue::Timings timings = replication_->parts().disk.queue().TakeTimings();
  activity_.CountLatencies(timings.completed);
  v1::ActivityReport report = activity_.Report();
  report.set_waiting_calls(static_cast<uint32_t>(timings.unfinished));
  report.set_oldest_wait_us(static_cast<uint64_t>(timings.oldest / std::chrono::microseconds(1)));
  timed_peers_->MoveTimesTo(report);
  return report;
}

void LocalDisk::Collect(Scrape& scrape) const {
  const MetricLabels disk = LabelsOfDisk(id(), path_);
  const auto count = [&](const char* name, const char* help, uint64_t value) {
    scrape.AddCounter(name, help, static_cast<double>(value), disk);
  };
  const v1::ActivityCounts activity = activity_.Total();
  CollectServing(id(), path_, HasLease(), scrape);
  count("cairn_disk_read_bytes_total", "Bytes read from the disk by clients and peers.",
        activity.read_bytes());
  count("cairn_disk_written_bytes_total", "Bytes written to the disk by clients and peers.",
        activity.written_bytes());
  count("cairn_disk_checksum_errors_total", "Blocks that failed checksum verification.",
        store_->Counters().checksum_errors + damaged_side_files_);
}

bool LocalDisk::Heard(const v1::HeartbeatResponse& answer) {
  // A full disk goes on serving in its old format, and the next heartbeat tries again. A failed
  // write of the store's format is a failed index write, and takes the disk out of use.
  Status raised =
      answer.provisional() ? OkStatus() : directory_->RaiseFormat(answer.cluster_version());
  if (raised.ok()) raised = FollowDirectoryFormat();
  if (!raised.ok() && !format_warned_.exchange(true)) {
    LOG_WARN("cannot upgrade the disk format yet directory={} reason={}", path_, raised);
  }
  if (!answer.provisional() && !HandOverToRestore()) return false;
  if (!answer.provisional() && directory_->format() >= kFaultRecordsClusterVersion &&
      !spare_tried_.exchange(true)) {
    const Status kept = KeepSpareIdentity(*around_.files, path_);
    if (!kept.ok())
      LOG_WARN("cannot save a backup of the disk identity directory={} reason={}", path_, kept);
  }
  joiner_->Heard(answer);
  replication_->parts().disk.space().SetHasRoomElsewhere(answer.has_room_elsewhere());
  replication_->parts().disk.space().SetFreesRoom(answer.frees_room());
  gate_->Hear(answer);
  replication_->era_sync().Hear(answer);
  if (tester_ != nullptr) tester_->Hear(table_.self(), answer);
  const bool knows_all_fences = replication_->parts().fences.Take(answer);
  replication_->fence_sync().Advance();
  return knows_all_fences;
}

void LocalDisk::AddDamage(v1::HeartbeatRequest& vitals) {
  for (const auto& [id, group] : replication_->parts().disk.damage().List()) {
    v1::LostChunk& damaged = *vitals.add_damaged();
    damaged.set_inode(id.inode.value);
    damaged.set_index(id.index);
    damaged.set_group(group.value);
    table_.WantUnsettled({group});
  }
  for (const auto& [id, group] : store_->diverged().List()) {
    v1::LostChunk& diverged = *vitals.add_diverged();
    diverged.set_inode(id.inode.value);
    diverged.set_index(id.index);
    diverged.set_group(group.value);
  }
}

void LocalDisk::AddGroups(v1::HeartbeatRequest& vitals) {
  const std::vector<PgId> stored = store_->StoredGroups();
  table_.WantUnsettled(stored);
  uint64_t stored_bytes = 0;
  for (const PgId group : stored) stored_bytes += store_->Usage(group).bytes();
  vitals.set_stored_bytes(stored_bytes);
  const std::vector<PgId> led = table_.Led();
  for (const PgId group : led) {
    const GroupUsage usage = store_->Usage(group);
    v1::GroupUsage& told = *vitals.add_usage();
    told.set_group(group.value);
    told.set_chunks(usage.chunks);
    told.set_bytes(usage.bytes());
  }
  const ReplicationParts& parts = replication_->parts();
  for (const PgId id : led) {
    const PlacementGroup* group = parts.groups.Find(id);
    if (group == nullptr) continue;
    for (const auto& [member, progress] : group->ListProgress()) {
      v1::CopyProgress& told = *vitals.add_copies();
      told.set_group(id.value);
      told.set_member(member.value);
      told.set_total_bytes(progress.total_bytes);
      told.set_done_bytes(progress.done_bytes);
      told.set_copied_bytes(progress.copied_bytes);
      told.set_throttled(parts.disk.throttle().ClientsAreHere());
    }
  }
  for (const auto& [id, progress] : replication_->repair().part_repair().ListProgress()) {
    v1::CopyProgress& told = *vitals.add_copies();
    told.set_group(id.value);
    told.set_member(table_.self().value);
    told.set_total_bytes(progress.total_bytes);
    told.set_done_bytes(progress.done_bytes);
    told.set_copied_bytes(progress.done_bytes);
  }
}

ChannelOptions LocalDisk::PeerOptions() const {
  ChannelOptions options;
  options.hello = MakeHello();
  options.tls = around_.tls;
  options.connect_timeout = kPeerConnectTimeout;
  options.faults = around_.faults;
  return options;
}

std::shared_ptr<Channel> LocalDisk::ConnectAnew(ServerId peer) const {
  const std::optional<ServerLocation> location = table_.Locate(peer);
  if (!location.has_value()) return nullptr;
  ChannelOptions options = PeerOptions();
  options.hello.set_wanted_server(peer.value);
  options.connect_timeout = kEchoWait;
  return MakeChannel(ChooseAddress(location->frames), std::move(options), channels_->poller());
}

void LocalDisk::MeasureDevice(v1::SpeedTestResult& result) const {
  if (has_ended_) return;
  const DeviceSpeed device(path_, *around_.clock, [this] { return LoadDeviceWork(path_); });
  if (const auto reads = device.MeasureReads()) *result.mutable_reads() = *reads;
  if (const auto flushes = device.MeasureFlushes()) *result.mutable_flushes() = *flushes;
  for (const PgId group : table_.Kept()) {
    result.set_stored_bytes(result.stored_bytes() + store_->Usage(group).bytes());
  }
}

void LocalDisk::MakeReplication() {
  ChannelOptions options = PeerOptions();
  options.connects_in_background = true;
  const size_t disks = std::max<size_t>(around_.config->directories.size(), 1);
  channels_ = std::make_unique<ChannelPool>(options, "chunk-peers", DefaultBulkThreads() / disks);
  peers_ = std::make_unique<ChannelPeers>(table_, *channels_);
  link_ = std::make_unique<ClusterLink>(table_, *around_.clock, *around_.metaserver);
  table_.OnWantRefresh([this] { link_->RefreshSoon(); });
  timed_peers_ = std::make_unique<TimedPeers>(*peers_, *around_.clock);
  if (around_.config->speed_tests) {
    tester_ = std::make_unique<SpeedTester>(
        SpeedTester::Parts{[this](ServerId peer) { return ConnectAnew(peer); },
                           [this](v1::SpeedTestResult& result) { MeasureDevice(result); },
                           [this] { return LoadTraffic(activity_); },
                           [this] { link_->RefreshSoon(); }},
        *around_.clock);
  }
  ChunkChanges& changes = page_ != nullptr ? *page_ : NoChunkChanges();
  // A host with more cores for each disk has faster disks, which need more requests at once.
  const auto cores = static_cast<int>(std::thread::hardware_concurrency() / disks);
  const int depth = std::clamp(4 * cores, DiskQueue::kMinDepth, 4 * DiskQueue::kMinDepth);
  replication_ =
      std::make_unique<Replication>(*store_, table_, *timed_peers_, *link_, changes, depth);
  scrubber_ = std::make_unique<Scrubber>(replication_->parts(), replication_->repair());
  gate_ = std::make_unique<TokenGate>(replication_->parts().fences, table_, *around_.clock);
  if (page_ != nullptr) {
    grants_ = std::make_unique<LocalGrants>(replication_->parts(), *gate_, *page_);
  }
  RegisterChunkService(dispatcher_, *replication_, *gate_);
  RegisterEcho(dispatcher_, activity_);
  RegisterFaultService(dispatcher_, *around_.faults);
  if (around_.diagnostics != nullptr) around_.diagnostics->Register(dispatcher_);
  if (around_.call_metrics != nullptr) {
    metered_ = MakeMeteredDispatcher(dispatcher_, *around_.call_metrics, &activity_);
  }
}

Status LocalDisk::Open() {
  if (const Status opened = OpenStore(); !opened.ok()) {
    return has_ended_ ? End(opened).cause : store_files_.Judge(opened);
  }
  // The ballast was given up, and the backfill needs that room before it is taken again.
  const std::string reserve = BallastDirectory(path_);
  if (around_.files->Exists(reserve) && !around_.files->Exists(reserve + "/ballast")) {
    next_ballast_ = Deadline::After(kBallastRetryTime);
  }
  MakeReplication();
  LOG_INFO("disk opened directory={} server={} incarnation={}", path_, id(),
           directory_->incarnation());
  return OkStatus();
}

void LocalDisk::Start() {
  replication_->Start();
  scrubber_->Start();
}

void LocalDisk::Join(DiskJoin join) {
  ClusterLinkOptions options;
  options.join = MakeJoinRequest(join);
  options.send_join = [this, told = std::move(join.held_back)](v1::JoinRequest& request,
                                                               v1::JoinResponse& response) {
    return SendJoin(request, response, told);
  };
  options.joined = [this, told = std::move(join.joined)](const std::string& cluster_id,
                                                         ServerId server) -> Status {
    RETURN_IF_ERROR(Joined(cluster_id, server));
    told(server);
    return OkStatus();
  };
  options.joins_restore = [this](const std::string& cluster_id) { JoinRestore(cluster_id); };
  options.vitals = [this] { return Vitals(); };
  options.heard = [this](const v1::HeartbeatResponse& answer) { return Heard(answer); };
  options.refused = [this, told = std::move(join.refused)](const Status& reason) {
    refused_ = true;
    told(reason);
  };
  link_->SetOptions(std::move(options));
  link_->Start();
}

void LocalDisk::Leave() {
  if (link_ != nullptr) link_->Stop();
  if (page_ != nullptr) page_->Revoked();
  // A failed disk is not written to.
  if (replication_ != nullptr && !has_ended_) joiner_->Leave();
}

void LocalDisk::StopWorkers() {
  if (channels_ == nullptr) return;  // stopped already, or never opened
  // First, so that no worker goes on waiting for a peer.
  peers_->Close();
  if (tester_ != nullptr) tester_->Stop();
  scrubber_->Stop();
  replication_->Stop();
  // Answers of peers may still come in: after this none does.
  channels_.reset();
}

Status LocalDisk::Close() {
  if (has_ended_) return End(OkStatus()).cause;
  joiner_->Stop();
  RETURN_IF_ERROR(store_->Close());
  return directory_->MarkCleanStop();
}

// The index is flushed once more as it closes, and that may fail too. So the record comes last.
Status LocalDisk::Abandon() {
  joiner_->Stop();
  grants_.reset();
  gate_.reset();
  scrubber_.reset();
  replication_.reset();
  store_.reset();
  const DiskVerdict verdict = End(OkStatus());
  if (verdict.cause.code() == ErrorCode::kShortage && directory_->CheckInPlace().ok()) {
    (void)RemoveBallast(*around_.files, BallastDirectory(path_)).has_value();
  }
  return verdict.recorded;
}

Result<std::unique_ptr<DiskServer>> OpenLocalDisk(const std::string& directory,
                                                  const DiskSurroundings& around,
                                                  const DiskEnded& ended) {
  RETURN_IF_ERROR(CheckFreeDescriptors(kDescriptorsToStart));
  auto disk = std::make_unique<LocalDisk>(directory, around, ended);
  const Status opened = disk->Open();
  // One whose end is not recorded yet must keep its directory locked.
  const bool must_stay = !opened.ok() && ended && disk->has_ended() && !disk->Abandon().ok();
  if (!opened.ok() && !must_stay) return Fail(opened);
  return std::unique_ptr<DiskServer>(std::move(disk));
}

}  // namespace

void CollectServing(ServerId disk, const std::string& directory, bool serving, Scrape& scrape) {
  scrape.AddGauge("cairn_disk_serving", "1 if the disk holds a lease and serves requests.",
                  serving ? 1 : 0, LabelsOfDisk(disk, directory));
}

Result<std::unique_ptr<DiskServer>> DiskServer::Open(const std::string& directory,
                                                     const DiskSurroundings& around,
                                                     const DiskEnded& ended) {
  Result<std::unique_ptr<DiskServer>> disk = OpenLocalDisk(directory, around, ended);
  if (!disk.has_value() && disk.error().code() == ErrorCode::kShortage) {
    // The next attempt has that room.
    (void)RemoveBallast(*around.files, BallastDirectory(directory)).has_value();
  }
  return disk;
}

}  // namespace cairn
