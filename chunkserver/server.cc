#include "chunkserver/server.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <iterator>
#include <list>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/disk_keeper.h"
#include "chunkserver/disk_set.h"
#include "chunkserver/disk_watch.h"
#include "chunkserver/local/local_door.h"
#include "chunkserver/metaserver_calls.h"
#include "common/fault_plan.h"
#include "common/faulty_file.h"
#include "common/logging.h"
#include "monitoring/metered_dispatcher.h"
#include "rpc/dial.h"
#include "rpc/local_page_layout.h"
#include "rpc/missing_certificate.h"
#include "rpc/server.h"

namespace cairn {
namespace {

constexpr int kFrameThreads = 3;
constexpr Duration kNameCheckTime = std::chrono::seconds(1);
// So long the disks that are open wait for the others, so that as a rule the same one joins first.
constexpr Duration kOpeningPatience = std::chrono::seconds(2);
constexpr Duration kOpeningCheckPeriod = std::chrono::milliseconds(100);

// A server that cannot start with its certificate has the metaservers refuse it, so that their logs
// name it as well. With another role than its own the call is refused before it is read.
Result<std::shared_ptr<const TlsContext>> LoadCertificate(const ChunkserverConfig& config) {
  auto tls = TlsContext::LoadAndWatch(config.tls, v1::ROLE_CHUNKSERVER);
  if (tls) return tls;
  const auto of_other_role = TlsContext::Load(config.tls);
  if (!of_other_role) {
    ReportMissingCertificate(config.metaservers);
    return tls;
  }
  v1::HeartbeatResponse unused;
  const SystemClock clock;
  (void)MetaserverCalls(config.metaservers, *of_other_role, clock)
      .Heartbeat(v1::HeartbeatRequest(), unused, Deadline::After(kRefusalReportTime));
  return tls;
}

// These are warnings only, because the name service may come up after this server.
void WarnOfUnknownNames(const ChunkserverConfig& config) {
  const auto check = [](const char* key, const std::string& host) {
    if (host.empty()) return;
    const auto found = Resolve(host, 0, Deadline::After(kNameCheckTime));
    if (found.has_value()) return;
    LOG_WARN("a name in '{}' does not resolve; correct the configuration, or add it to DNS or to "
             "/etc/hosts on all servers and clients name={} reason={}",
             key, host, found.error());
  };
  check("host", config.host);
  for (const Address& metaserver : config.metaservers) check("metaservers", metaserver.host);
}

// Other files are left alone, but they often mean that the wrong directory was named.
void WarnOfOtherFiles(FileSystem& files, const std::string& directory) {
  if (files.Exists(directory + "/identity")) return;
  for (const std::string& name : files.List(directory).value_or(std::vector<std::string>())) {
    if (name == "lost+found" || name == "lock" || name.ends_with(".toml")) continue;
    LOG_WARN("the directory of a new disk is not empty; if it is the wrong one, correct "
             "'directories' in the configuration directory={} found={}",
             directory, name);
    return;
  }
}

// An opening takes as long as its disk needs. The service manager limits the time of a start.
void AwaitFirstDisks(const std::vector<std::unique_ptr<DiskKeeper>>& keepers) {
  const Deadline patience = Deadline::After(kOpeningPatience);
  std::vector<const DiskServer*> disks;
  for (const auto& keeper : keepers) {
    keeper->AwaitOpening(patience);
    disks.push_back(keeper.get());
  }
  for (const auto& keeper : keepers) {
    while (keeper->is_opening() && !HasDiskToJoinFirst(disks)) {
      keeper->AwaitOpening(Deadline::After(kOpeningCheckPeriod));
    }
  }
}

class LocalChunkserver final : public Chunkserver {
 public:
  explicit LocalChunkserver(const ChunkserverConfig& config)
      : config_(config), files_(MakeFaultyFileSystem(PosixFiles(), faults_)) {}
  ~LocalChunkserver() override;

  Status Open(std::function<void(const Status&)> refused);
  ServiceReport Report() const override;
  Status Stop() override;

 private:
  Probes MakeProbes();
  Status OpenDisks();
  DiskSurroundings Watch(const std::string& directory, DiskSurroundings around);
  Status Listen();
  void OpenDoor();
  void CloseDoor();
  void EndConnectionsOf(const DiskServer& disk);
  v1::Endpoint FramesEndpoint() const;
  void StopServing();

  const ChunkserverConfig config_;
  FaultPlan faults_;
  SystemClock clock_;
  std::unique_ptr<FileSystem> files_;
  std::list<DiskWatch> watches_;
  bool door_abandoned_ = false;
  std::atomic<bool> listens_ = false;
  std::shared_ptr<const TlsContext> tls_;
  std::unique_ptr<MetaserverCalls> metaserver_;
  const std::unique_ptr<OperationMetrics> call_metrics_ = MakeRpcMetrics();
  Diagnostics diagnostics_{config_.description, config_.log.level, MakeProbes()};
  std::unique_ptr<DiskSet> disks_;
  std::unique_ptr<FrameServer> server_;
  absl::Mutex door_mu_;
  std::unique_ptr<LocalDoor> door_ ABSL_GUARDED_BY(door_mu_);
  std::unique_ptr<HttpServer> http_;
};

// Threads that wait for a hung disk may wake at any time, and need all that is here.
LocalChunkserver::~LocalChunkserver() {
  StopServing();
  if (!door_abandoned_ && (disks_ == nullptr || !disks_->has_abandoned())) return;
  LOG_ERROR("chunkserver exiting without waiting for an unresponsive disk");
  std::_Exit(EXIT_FAILURE);
}

// Probes pass by the fault plan, whose rules count the calls of the store.
DiskSurroundings LocalChunkserver::Watch(const std::string& directory, DiskSurroundings around) {
  around.watch = &watches_.emplace_back(directory, *files_, PosixFiles(), clock_);
  around.files = &around.watch->files();
  around.watch->StartProbes();
  return around;
}

Probes LocalChunkserver::MakeProbes() {
  const auto collect = [this](Scrape& scrape) {
    scrape.Add(*call_metrics_);
    disks_->Collect(scrape);
  };
  const auto ready = [this] {
    if (disks_->CountServing() > 0) return OkStatus();
    return Status(ErrorCode::kUnavailable, "no disk is in service");
  };
  return {collect, ready};
}

// What is wrong with one disk is no reason to keep back what the others hold.
Status LocalChunkserver::OpenDisks() {
  const DiskSurroundings around{&config_, files_.get(), &clock_, &faults_, tls_,
                                metaserver_.get(), call_metrics_.get(), &diagnostics_};
  std::vector<std::unique_ptr<DiskKeeper>> keepers;
  for (const std::string& directory : config_.directories) {
    WarnOfOtherFiles(*files_, directory);
    const DiskSurroundings watched = Watch(directory, around);
    const auto open = [this, directory, watched](const DiskEnded& ended) {
      auto disk = DiskServer::Open(directory, watched, ended);
      // The door may have lacked descriptors when this disk was closed.
      if (disk.has_value() && listens_) OpenDoor();
      return disk;
    };
    keepers.push_back(std::make_unique<DiskKeeper>(
        directory, *watched.files, *metaserver_, open,
        [this](const DiskServer& disk) { EndConnectionsOf(disk); }, watched.watch));
  }
  AwaitFirstDisks(keepers);
  const auto may_serve = [](const auto& disk) {
    return disk->is_opening() || disk->is_open() || disk->is_paused();
  };
  if (std::ranges::none_of(keepers, may_serve)) {
    for (const auto& keeper : keepers) {
      if (!keeper->Report(FramesEndpoint())) break;
    }
    return keepers.front()->cause();
  }
  std::vector<std::unique_ptr<DiskServer>> disks(std::make_move_iterator(keepers.begin()),
                                                 std::make_move_iterator(keepers.end()));
  disks_ = std::make_unique<DiskSet>(std::move(disks));
  return OkStatus();
}

Status LocalChunkserver::Listen() {
  FrameServerOptions options;
  options.name = "chunk";
  options.listen = config_.listen;
  options.unix_path = config_.unix_socket;
  options.tls = tls_;
  options.threads = kFrameThreads;
  options.lanes = disks_->size();  // a slow disk must not stall the others
  options.faults = &faults_;
  options.abandons_lane = [this](size_t lane) { return disks_->AbandonsLane(lane); };
  ASSIGN_OR_RETURN(server_, FrameServer::Start(std::move(options), [this](const v1::Hello& peer) {
                     return disks_->Choose(peer);
                   }));
  return OkStatus();
}

// Clients do without it: they read by frames.
void LocalChunkserver::OpenDoor() {
  absl::MutexLock lock(&door_mu_);
  if (config_.unix_socket.empty() || door_ != nullptr) return;
  auto door = LocalDoor::Open(LocalSocketPath(config_.unix_socket),
                              [this](ServerId server) { return disks_->GrantsOf(server); });
  if (door.has_value()) {
    door_ = *std::move(door);
  } else {
    LOG_WARN("direct local reads are disabled reason={}", door.error());
  }
}

// The door has one thread for all disks. Readers of the others only have to ask again.
void LocalChunkserver::EndConnectionsOf(const DiskServer& disk) {
  server_->EndLane(disks_->LaneOf(disk));
  CloseDoor();
  OpenDoor();
}

void LocalChunkserver::CloseDoor() {
  absl::MutexLock lock(&door_mu_);
  door_.reset();
}

v1::Endpoint LocalChunkserver::FramesEndpoint() const {
  v1::Endpoint frames;
  frames.set_host(config_.host);
  frames.set_port(server_ != nullptr ? server_->port() : config_.listen.port);
  frames.set_unix_path(config_.unix_socket);
  return frames;
}

Status LocalChunkserver::Open(std::function<void(const Status&)> refused) {
  ASSIGN_OR_RETURN(tls_, LoadCertificate(config_));
  metaserver_ = std::make_unique<MetaserverCalls>(config_.metaservers, tls_, clock_,
                                                  config_.directories.size());
  RETURN_IF_ERROR(OpenDisks());
  RETURN_IF_ERROR(Listen());
  listens_ = true;
  OpenDoor();
  http_ = HttpServer::StartIfPossible(config_.http_listen, ProbeRoutes(MakeProbes()));
  disks_->Join(FramesEndpoint(), std::move(refused));
  WarnOfUnknownNames(config_);
  const Address address{config_.listen.host, server_->port(), ""};
  LOG_INFO("chunkserver listening address={} socket={} disks={}", address.ToString(),
           config_.unix_socket, disks_->size());
  return OkStatus();
}

ServiceReport LocalChunkserver::Report() const {
  const size_t serving = disks_->CountServing();
  if (serving == 0) return {"no disk in service: waiting for the cluster", server_->sweeps()};
  return {fmt::format("{} of {} disks in service", serving, config_.directories.size()),
          server_->sweeps()};
}

void LocalChunkserver::StopServing() {
  if (disks_ == nullptr) return;  // never started
  http_.reset();
  diagnostics_.Stop();
  disks_->Leave();
  const auto hangs = [](DiskWatch& watch) { return watch.HungFor() > Duration::zero(); };
  const auto any_hangs = [&] { return std::ranges::any_of(watches_, hangs); };
  door_abandoned_ = door_abandoned_ || !RunOrAbandon([this] { CloseDoor(); }, any_hangs);
  if (server_ != nullptr) server_->Stop();
  disks_->StopWorkers();
}

Status LocalChunkserver::Stop() {
  LOG_INFO("chunkserver stopping");
  StopServing();
  RETURN_IF_ERROR(disks_->Close());
  LOG_INFO("chunkserver stopped");
  return OkStatus();
}

}  // namespace

Result<std::unique_ptr<Chunkserver>> Chunkserver::Start(
    const ChunkserverConfig& config, std::function<void(const Status&)> refused) {
  auto server = std::make_unique<LocalChunkserver>(config);
  RETURN_IF_ERROR(server->Open(std::move(refused)));
  return std::unique_ptr<Chunkserver>(std::move(server));
}

}  // namespace cairn
