#include "metaserver/server.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <thread>

#include "common/host_memory.h"
#include "common/logging.h"
#include "metaserver/api/admin/cluster_birth.h"
#include "metaserver/api/admin/service_gate.h"
#include "metaserver/group_watch.h"
#include "metaserver/leader/disks/server_channel.h"
#include "metaserver/leader/group/metaserver_address.h"
#include "metaserver/service_report.h"
#include "metaserver/services.h"
#include "raft/frame_transport.h"
#include "rpc/grpc_server.h"
#include "rpc/server.h"

namespace cairn {
namespace {

constexpr Duration kLeaveTime = std::chrono::milliseconds(500);
constexpr Duration kRaftConnect = std::chrono::milliseconds(300);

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
      : storage_(kTakesFaults ? &faults_ : nullptr, std::move(failed)) {}
  ~RunningMetaserver() override {
    (void)StopServing();
    group_.reset();     // It may be calling a new member.
    channels_.reset();  // Outstanding replies reach into the other members.
  }

  Status Start(const MetaserverConfig& config);
  uint16_t port() const override { return frames_->port(); }
  uint16_t grpc_port() const override { return grpc_->port(); }
  ServiceReport Report() const override { return ReportOf(node().Describe(), frames_->sweeps()); }
  Status Stop() override;

 private:
  Status OpenCore(const MetaserverConfig& config);
  void MakeServices(const MetaserverConfig& config);
  Status Listen(const MetaserverConfig& config);
  void TakePart();
  Status StopServing();
  DataDirectory& directory() const { return storage_.directory(); }
  RaftNode& node() const { return storage_.node(); }

  SystemClock clock_;
  FaultPlan faults_;
  TaskScheduler tasks_{clock_};
  std::shared_ptr<const TlsContext> tls_;
  ChannelOptions channel_options_;
  std::unique_ptr<ChannelPool> channels_;
  std::optional<ChannelPool> raft_channels_;
  std::optional<FrameTransport> transport_;
  MetaserverStorage storage_;
  std::unique_ptr<ChunkRemover> remover_;
  std::optional<MetaserverCore> core_;
  std::optional<GroupWatch> group_watch_;
  std::unique_ptr<MetaserverGroup> group_;
  std::optional<MetaserverServices> services_;
  ThreadPool reporters_{"reports", 2};
  Dispatcher gate_;
  Dispatcher metered_;
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<FrameServer> frames_;
  std::unique_ptr<GrpcServer> grpc_;
  std::atomic<uint16_t> http_port_ = 0;  // 0 until the port is open.
  std::atomic<bool> listening_ = false;
  absl::Mutex take_part_mu_;
};

Status RunningMetaserver::Start(const MetaserverConfig& config) {
  ASSIGN_OR_RETURN(tls_, TlsContext::LoadAndWatch(config.tls, v1::ROLE_METASERVER));
  RETURN_IF_ERROR(storage_.FinishOpening(config, OpenCore(config)));
  MakeServices(config);
  RETURN_IF_ERROR(Listen(config));
  listening_ = true;
  TakePart();
  tasks_.Start();
  grpc_->SetServing(true);
  LOG_INFO("metaserver started cluster={} incarnation={} frames_port={} grpc_port={}",
           directory().has_identity() ? directory().identity().cluster_id : "(not initialized)",
           directory().incarnation(), port(), grpc_port());
  return OkStatus();
}

Status RunningMetaserver::OpenCore(const MetaserverConfig& config) {
  RETURN_IF_ERROR(storage_.OpenDirectory(config, tasks_));
  channel_options_.hello = storage_.MakeHello();
  channel_options_.tls = tls_;
  channel_options_.faults = &faults_;
  channels_ = std::make_unique<ChannelPool>(channel_options_, "meta-poller");
  channel_options_.connect_timeout = kRaftConnect;  // Raft gives up soon on an unreachable member.
  raft_channels_.emplace(channel_options_, "raft-poller");
  transport_.emplace(*raft_channels_, [](const std::string& text) {
    const Result<v1::MetaserverAddress> address = ParseMetaserver(text);
    return address ? std::optional(ChooseAddress(address->frames())) : std::nullopt;
  });
  RETURN_IF_ERROR(storage_.OpenState(config, clock_, *transport_));
  transport_->SetNode(&node());
  remover_ = MakeChunkRemover(*channels_);
  const auto prompt = [this](const v1::ServerRecord& disk, Deadline deadline) {
    ChannelTo(*channels_, disk)
        ->CallAsync(v1::CHUNK_PROMPT, v1::PromptRequest(), {}, deadline, [](const auto&) {});
  };
  core_.emplace(CoreParts{storage_.state(), tasks_, storage_.reserve(), *remover_,
                          MakeMergeCall(*channels_), MakeFetchAppendCall(*channels_), prompt,
                          [this] { return directory().identity().server; }, HostMemoryBytes()});
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, core_->maps.Get());
  RETURN_IF_ERROR(CheckIdentity(*map, directory()));
  return directory().RaiseFormat(map->cluster_version);
}

void RunningMetaserver::MakeServices(const MetaserverConfig& config) {
  const auto ask = [this](const std::string& address) {
    ChannelOptions options = channel_options_;
    options.hello = storage_.MakeHello();
    return FetchMetaserverView(address, std::move(options), channels_->poller());
  };
  const auto retire = std::bind_front(&MetaserverStorage::Retire, &storage_);
  group_watch_.emplace(
      GroupWatch::Parts{node(), directory(), core_->reserve, core_->guard, ask, retire}, tasks_);
  const auto http_listen = [this, host = config.http_listen.host] {
    return http_port_ == 0 ? "" : Address{host, http_port_, ""}.ToString();
  };
  group_ = std::make_unique<MetaserverGroup>(MetaserverGroupParts{
      &node(), &core_->state, &directory(), channels_.get(), [this] { TakePart(); },
      [this] { return core_->reserve.Writable(); }, http_listen, &storage_.damage()});
  const MetaserverServices::Parts parts{storage_, *group_, *channels_, tls_.get(),
                                        kTakesFaults ? &faults_ : nullptr};
  services_.emplace(*core_, parts, config);
  gate_ =
      MakeServiceGate(core_->handlers, core_->state, &core_->leases, &core_->guard, &reporters_);
  metered_ = MakeMeteredDispatcher(gate_, services_->call_metrics(), nullptr);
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
    return FrameService{&metered_, storage_.MakeHello(), LaneOf(peer.role())};
  };
  ASSIGN_OR_RETURN(frames_, FrameServer::Start(std::move(frames), std::move(choose)));
  GrpcServerOptions grpc;
  grpc.listen = config.grpc_listen;
  grpc.tls = tls_;
  grpc.services = {"cairn.v1.Admin", "cairn.v1.Cluster", "cairn.v1.Files", "cairn.v1.Metadata"};
  ASSIGN_OR_RETURN(grpc_, GrpcServer::Start(std::move(grpc), metered_));
  http_ = HttpServer::StartIfPossible(config.http_listen, services_->Routes());
  if (http_ != nullptr) http_port_ = http_->port();
  return OkStatus();
}

// Says who this is and joins in, once that is known: at the start, or when it is adopted, which may
// be as soon as the first port is open.
void RunningMetaserver::TakePart() {
  absl::MutexLock lock(&take_part_mu_);
  if (!listening_) return;
  if (directory().has_identity()) {
    const v1::Hello hello = storage_.MakeHello();
    channels_->SetHello(hello);
    raft_channels_->SetHello(hello);
    node().Start();
  }
  group_watch_->Wake();
}

// Callers end first, then the tasks, and the state last, because its callbacks reach into all of
// them.
Status RunningMetaserver::StopServing() {
  if (storage_.has_state()) node().Refuse();
  http_.reset();
  if (channels_ != nullptr) channels_->Close();  // A task may be waiting for a hung disk.
  tasks_.BeginStop();
  if (grpc_ != nullptr) {
    grpc_->SetServing(false);
    grpc_->Stop();
  }
  if (frames_ != nullptr) frames_->Stop();
  reporters_.Stop();
  tasks_.Stop();
  if (!storage_.has_state()) return OkStatus();
  transport_->Stop();
  return storage_.state().Stop();
}

Status RunningMetaserver::Stop() {
  // Somebody else leads before this one goes: nobody has to wait for an election.
  node().LeaveOffice(kLeaveTime);
  RETURN_IF_ERROR(StopServing());  // or the next start would trust what may not be on disk
  LOG_INFO("metaserver stopped");
  return directory().MarkCleanStop();
}

}  // namespace

Result<std::unique_ptr<Metaserver>> Metaserver::Start(const MetaserverConfig& config,
                                                      std::function<void(const Status&)> failed) {
  auto server = std::make_unique<RunningMetaserver>(std::move(failed));
  RETURN_IF_ERROR(server->Start(config));
  return std::unique_ptr<Metaserver>(std::move(server));
}

}  // namespace cairn
