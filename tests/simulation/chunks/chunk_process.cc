#include "tests/simulation/chunks/chunk_process.h"

#include <utility>

#include "chunkserver/service/chunk_service.h"
#include "chunkserver/store/store_features.h"
#include "tests/simulation/chunks/chunk_bug.h"

namespace cairn::simulation::chunks {
namespace {

constexpr uint64_t kProcessStream = 0x94c;
constexpr Time kListLateBy = 8s;

v1::Method MethodOf(const std::string& name) {
  if (name == "/cairn.v1.Cluster/Join") return v1::CLUSTER_JOIN;
  if (name == "/cairn.v1.Cluster/Heartbeat") return v1::CLUSTER_HEARTBEAT;
  if (name == "/cairn.v1.Cluster/ReportMember") return v1::CLUSTER_REPORT_MEMBER;
  if (name == "/cairn.v1.Cluster/ActivateGroups") return v1::CLUSTER_ACTIVATE_GROUPS;
  if (name == "/cairn.v1.Cluster/LookUpChunks") return v1::CLUSTER_LOOK_UP_CHUNKS;
  CAIRN_CHECK(name == "/cairn.v1.Cluster/MemberSynced");
  return v1::CLUSTER_MEMBER_SYNCED;
}

}  // namespace

class ChunkProcess::MetaserverTie final : public MetaserverCaller {
 public:
  MetaserverTie(Wires& wires, PortPtr port) : wires_(wires), port_(std::move(port)) {}
  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response, Deadline deadline) override {
    ASSIGN_OR_RETURN(const RawReply reply,
                     wires_.CallAndWait(port_, Callee{}, MethodOf(method), request, {}, deadline));
    CAIRN_CHECK(response.ParseFromString(reply.body));
    return OkStatus();
  }

 private:
  Wires& wires_;
  const PortPtr port_;
};

class ChunkProcess::PeerTie final : public Peers {
 public:
  PeerTie(Wires& wires, PortPtr port, const GroupTable& table)
      : wires_(wires), port_(std::move(port)), table_(table) {}
  void CallAsync(ServerId to, v1::Method method, const google::protobuf::MessageLite& request,
                 Payload payload, Deadline deadline, Channel::Callback done) override {
    Send(Traffic::kSmall, to, method, request, std::move(payload), deadline, std::move(done));
  }
  void CallBulkAsync(ServerId to, v1::Method method, const google::protobuf::MessageLite& request,
                     Payload payload, Deadline deadline, Channel::Callback done) override {
    Send(Traffic::kBulk, to, method, request, std::move(payload), deadline, std::move(done));
  }
  Result<RawReply> CallRaw(ServerId to, v1::Method method,
                           const google::protobuf::MessageLite& request, Payload payload,
                           Deadline deadline, Traffic traffic) override {
    const std::optional<ServerLocation> location = table_.Locate(to);
    if (!location.has_value()) return Fail(ErrorCode::kUnavailable, "address not known");
    return wires_.CallAndWait(port_, {location->frames.port(), to}, method, request,
                              std::move(payload), deadline, traffic);
  }

 private:
  void Send(Traffic traffic, ServerId to, v1::Method method,
            const google::protobuf::MessageLite& request, Payload payload, Deadline deadline,
            Channel::Callback done) {
    const std::optional<ServerLocation> location = table_.Locate(to);
    if (!location.has_value()) return done(Fail(ErrorCode::kUnavailable, "address not known"));
    wires_.Call(port_, {location->frames.port(), to}, method, request, std::move(payload), deadline,
                std::move(done), traffic);
  }

  Wires& wires_;
  const PortPtr port_;
  const GroupTable& table_;
};

ChunkProcess::ChunkProcess(ChunkWorld& world, Wires& wires, ChunkDisk& disk, ProcessFacts facts,
                           Written written, Answered answered)
    : world_(world),
      wires_(wires),
      disk_(disk),
      facts_(std::move(facts)),
      written_(std::move(written)),
      answered_(std::move(answered)),
      random_(world.plan.seed, kProcessStream + facts_.node * 1000 + facts_.incarnation),
      domain_(facts_.clock_offset, facts_.clock_drift),
      port_(std::make_shared<Port>(world, domain_, facts_.node)) {}

ChunkProcess::~ChunkProcess() = default;

void ChunkProcess::Start() {
  world_.fibers.Start(domain_, [this] {
    Open();
    started_ = true;
    if (killed_) TakeApart(false);  // it was while it opened
  });
}

void ChunkProcess::Open() {
  world_.fibers.Sleep(random_.Between(Time(1ms), Time(100ms)));
  if (killed_) return;
  ChunkStoreOptions options;
  options.directory = "/disk";
  options.files = &disk_.Attach();
  options.clock = &clock_;
  options.clean_stop = disk_.clean;
  options.unclean_boot = !disk_.clean && disk_.booted;
  options.open_index = [&](const auto&) { return disk_.AttachRows(*options.files); };
  options.disk_failed = [this](const Status& cause) { disk_.EndIfShort(cause); };
  disk_.clean = false;
  disk_.booted = false;
  // A full disk keeps its reserve, which a start uses for the index and the journal's blocks.
  const bool full = disk_.full();
  disk_.SetFull(false);
  Result<std::unique_ptr<ChunkStore>> store = ChunkStore::Open(options);
  disk_.SetFull(full);
  if (!store.has_value()) {
    refused_ = true;
    if (disk_.failed() || disk_.EndIfShort(store.error())) return;
    world_.violations.Add(
        "store", fmt::format("server {} cannot open its store: {}", facts_.server, store.error()));
    return;
  }
  store_ = std::move(*store);
  // In a cluster that is being upgraded, one disk in four still has the oldest format.
  const uint32_t version = world_.plan.cluster_version;
  const bool lags =
      version < kMaxClusterVersion && (world_.plan.seed + facts_.server.value) % 4 == 0;
  const Status raised = EnableStoreFeatures(*store_, lags ? kFirstClusterVersion : version);
  CAIRN_CHECK(raised.ok() || disk_.EndIfShort(raised));
  if (disk_.short_disk() != nullptr) disk_.short_disk()->NoteOpened();
  StartReplication();
}

void ChunkProcess::StartReplication() {
  slow_ = std::make_unique<SlowStore>(
      *store_, disk_, random_, world_.plan.disk_latency, world_.plan.passing, world_.plan.stalls,
      [this](const ChunkWrite& write) { written_(facts_.server, write); });
  slow_->HangWhile([this] { return Hangs(); });
  table_ = std::make_unique<GroupTable>(clock_);
  metaserver_ = std::make_unique<MetaserverTie>(wires_, port_);
  link_ = std::make_unique<ClusterLink>(*table_, clock_, *metaserver_);
  table_->OnWantRefresh([this] { link_->RefreshSoon(); });
  peers_ = std::make_unique<PeerTie>(wires_, port_, *table_);
  replication_ = std::make_unique<Replication>(*slow_, *table_, *peers_, *link_);
  replication_->writes().set_min_bulk_bytes(world_.plan.min_bulk_bytes);
  scrubber_ = std::make_unique<Scrubber>(replication_->parts(), replication_->repair());
  dispatcher_ = std::make_unique<Dispatcher>();
  gate_ = std::make_unique<TokenGate>(replication_->parts().fences, *table_, clock_);
  admission_ = std::make_unique<SimulatedGate>(*gate_);
  RegisterChunkService(*dispatcher_, *replication_, *admission_);
  port_->dispatcher = dispatcher_.get();
  port_->identity.hello.set_server(facts_.server.value);
  port_->answered = answered_;
  ClusterLinkOptions options;
  options.join.set_server(facts_.server.value);
  options.join.set_disk_uuid(disk_.uuid());
  options.join.set_boot_id(facts_.boot_id);
  options.join.set_incarnation(facts_.incarnation);
  options.join.mutable_frames()->set_host("simulated");
  options.join.mutable_frames()->set_port(facts_.node);
  options.joined = [](const std::string&, ServerId) { return OkStatus(); };
  options.vitals = [this] { return Vitals(); };
  options.heard = [this](const v1::HeartbeatResponse& answer) { return Heard(answer); };
  options.refused = [this](const Status&) { refused_ = true; };
  link_->SetOptions(std::move(options));
  wires_.Plug(port_);
  opened_ = world_.now();
  replication_->Start();
  scrubber_->Start();
  link_->Start();
  running_ = true;
}

std::optional<v1::HeartbeatRequest> ChunkProcess::Vitals() {
  if (replication_->parts().disk.has_failed()) return std::nullopt;
  v1::HeartbeatRequest vitals;
  const Result<DiskSpace> space = store_->Space();
  if (!space.has_value() && space.error().code() == ErrorCode::kDiskFailed) return std::nullopt;
  *vitals.mutable_scrub() = scrubber_->Progress();
  replication_->fence_sync().AddTo(vitals);
  replication_->era_sync().AddTo(vitals);
  vitals.set_token_key_known(gate_->key_known());
  const Time hung_for = world_.now() - hung_since_;
  if (Hangs() && hung_for >= 1s) vitals.set_hung_ms(static_cast<uint64_t>(hung_for / 1ms));
  return vitals;
}

void ChunkProcess::Hang(Time length) {
  if (!Hangs()) hung_since_ = world_.now();
  hung_until_ = world_.now() + length;
  world_.trace.Line([&] { return fmt::format("server {} has a hung disk", facts_.server); });
}

bool ChunkProcess::Heard(const v1::HeartbeatResponse& answer) {
  gate_->Hear(answer);
  replication_->era_sync().Hear(answer);
  // A bug: it may serve, and hears later whom it must not.
  if (ChunkBugIs(ChunkBug::kFenceListLate) && world_.now() < opened_ + kListLateBy) return true;
  return replication_->parts().fences.Take(answer);
}

void ChunkProcess::Kill(bool breaks) {
  if (std::exchange(killed_, true)) return;
  disk_.Detach();
  wires_.Unplug(facts_.node, breaks);
  port_->Close();
  Resume();
  if (started_ && !ending_) world_.fibers.Start(domain_, [this] { TakeApart(false); });
  ending_ = true;
}

void ChunkProcess::StopCleanly() {
  CAIRN_CHECK(running());
  Resume();
  running_ = false;
  ending_ = true;
  world_.fibers.Start(domain_, [this] { TakeApart(true); });
}

void ChunkProcess::AwaitIdle() {
  const std::function<bool()> idle = [this] { return port_->idle(); };
  while (!port_->idle()) world_.fibers.Wait(idle, std::nullopt);
}

void ChunkProcess::TakeApart(bool in_order) {
  running_ = false;
  if (link_ != nullptr) link_->Stop();
  if (in_order && !killed_) wires_.Unplug(facts_.node, true);
  port_->Close();
  AwaitIdle();
  if (scrubber_ != nullptr) scrubber_->Stop();
  if (replication_ != nullptr) replication_->Stop();
  AwaitIdle();
  if (in_order && !killed_) {
    disk_.clean = store_->Close().ok();
    killed_ = true;
    disk_.Detach();
  }
  dispatcher_.reset();
  admission_.reset();
  gate_.reset();
  scrubber_.reset();
  replication_.reset();
  peers_.reset();
  link_.reset();
  slow_.reset();
  store_.reset();
  gone_ = true;
}

}  // namespace cairn::simulation::chunks
