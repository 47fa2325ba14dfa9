#include "tests/chunkserver/replication/move_cluster.h"

#include <algorithm>
#include <array>
#include <random>

#include "chunkserver/replication/core/chunk_digest.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/service/chunk_service.h"
#include "chunkserver/store/index_database.h"
#include "chunkserver/store/store_features.h"
#include "common/crc32c.h"
#include "common/durable_leveldb.h"
#include "tests/common/equal_crcs.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

constexpr uint64_t kMovedInode = 5;
constexpr uint64_t kMovedSeed = 77;
constexpr uint64_t kMovingSession = 99;
constexpr uint64_t kSourceOffset = 100'000;
constexpr uint32_t kGroupIdsPerPool = 10;

v1::Layout LayoutOfPool(uint32_t pool) {
  v1::Layout layout;
  layout.set_pool(pool);
  layout.set_generation(1);
  layout.set_seed(kMovedSeed);
  layout.set_chunk_size(MoveCluster::kChunkBytes);
  return layout;
}

void AddActiveMember(v1::PlacementGroup& group, uint32_t server) {
  v1::Member& member = *group.add_members();
  member.set_server(server);
  member.set_state(v1::MEMBER_ACTIVE);
  member.set_incarnation(1);
}

}  // namespace

MoveCluster::MoveCluster() {
  AddPool(kFirstPool, 1, {});
  AddPool(kSecondPool, 4, {});
  AddPool(kCodedPool, 1, kCode);
  for (uint32_t id = 1; id <= kSpare.value; ++id) OpenStore(servers_[ServerId(id)], false);
  for (const auto& [id, server] : servers_) Start(id);
  Heartbeat();
  for (const auto& [id, pool] : pools_) {
    for (uint32_t i = 0; i < pool.group_count(); ++i) AwaitServing(PgId(pool.first_group() + i));
  }
}

MoveCluster::~MoveCluster() {
  heartbeats_.Stop();
  for (const auto& [id, server] : servers_) Stop(id);
}

void MoveCluster::AddPool(uint32_t id, uint32_t first_server, CodeGeometry code) {
  v1::Pool& pool = pools_[id];
  pool.set_id(id);
  pool.set_copies(code.is_coded() ? 1 : 3);
  pool.set_min_active(1);
  pool.set_chunk_size(kChunkBytes);
  pool.set_generation(1);
  pool.set_first_group(id * kGroupIdsPerPool);
  pool.set_group_count(std::max(code.parts(), 1U));
  if (code.is_coded()) {
    pool.mutable_code()->set_data_parts(code.data_parts);
    pool.mutable_code()->set_parity_parts(code.parity_parts);
  }
  absl::MutexLock lock(&mu_);
  for (uint32_t i = 0; i < pool.group_count(); ++i) {
    v1::PlacementGroup& group = groups_[PgId(pool.first_group() + i)];
    group.set_id(pool.first_group() + i);
    group.set_pool(id);
    group.set_epoch(1);
    group.set_activated_epoch(1);
    group.set_changed_at(1);
    group.set_holds_parts(code.is_coded());
    for (uint32_t copy = 0; copy < pool.copies(); ++copy) {
      AddActiveMember(group, first_server + i + copy);
    }
  }
}

void MoveCluster::OpenStore(Server& server, bool has_rebooted) {
  const auto open_index = [&server](DurableLevelDbOptions options) {
    options.env = &server.index_files;
    return OpenIndexDatabase("/disk/index", options);
  };
  server.store = ValueOf(ChunkStore::Open({.directory = "/disk",
                                           .files = &server.files,
                                           .clock = &clock_,
                                           .unclean_boot = has_rebooted,
                                           .open_index = open_index}));
  RequireOk(EnableStoreFeatures(*server.store, kMaxClusterVersion));
}

void MoveCluster::Start(ServerId id) {
  Server& server = servers_.at(id);
  server.table = std::make_unique<GroupTable>(clock_);
  server.table->SetClusterVersion(kMaxClusterVersion);
  server.table->SetSelf(id, Incarnation(1));
  server.table->ExtendLease(clock_.Now() + timing::kChunkLease);
  server.peers = std::make_unique<InProcessPeers>(network_, id);
  ClusterReports& reports = *this;
  server.replication = std::make_unique<Replication>(*server.store, *server.table, *server.peers,
                                                     reports, NoChunkChanges());
  server.table->OnWantRefresh([this, id] { heartbeats_.Submit([this, id] { Publish(id); }); });
  server.replication->Start();
  server.gate = std::make_unique<OpenGate>(server.replication->parts().fences);
  RegisterChunkService(server.dispatcher, *server.replication, *server.gate);
  SetReachable(id, true);
}

void MoveCluster::Stop(ServerId id) {
  Server& server = servers_.at(id);
  if (server.replication == nullptr) return;
  SetReachable(id, false);
  server.replication->Stop();
  server.peers->Close();
  server.replication.reset();
}

void MoveCluster::SetReachable(ServerId server, bool is_reachable) {
  network_.SetServer(server, is_reachable ? &servers_.at(server).dispatcher : nullptr);
}

void MoveCluster::CutPower(ServerId id) {
  heartbeats_.Stop();
  Stop(id);
  Server& server = servers_.at(id);
  server.store.reset();
  std::mt19937_64 random(id.value);
  server.files.LosePower(random);
  OpenStore(server, true);
}

void MoveCluster::Publish(ServerId id) {
  GroupTable& table = *servers_.at(id).table;
  const v1::OwnGroups own = table.TakeOwnGroups();
  v1::ClusterMap map;
  for (const auto& [number, pool] : pools_) *map.add_pools() = pool;
  for (const auto& [other, server] : servers_) {
    v1::ServerAddress& address = *map.add_servers();
    address.set_server(other.value);
    address.set_incarnation(1);
  }
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [number, group] : groups_) {
      if (GroupRowOf(group)->IsMember(id) || std::ranges::count(own.held(), number.value) > 0 ||
          std::ranges::count(own.wanted(), number.value) > 0) {
        *map.add_groups() = group;
      }
    }
  }
  table.Apply(map, true);
}

void MoveCluster::Heartbeat() {
  for (const auto& [id, server] : servers_) Publish(id);
}

void MoveCluster::AwaitServing(PgId group) {
  const ReplicationParts& parts = replication(PrimaryOf(group)).parts();
  CAIRN_REQUIRE(Eventually([&] {
    const PlacementGroup* found = parts.groups.Find(group);
    return found != nullptr && found->IsServing();
  }));
}

GroupRowPtr MoveCluster::row(PgId group) {
  absl::MutexLock lock(&mu_);
  return GroupRowOf(groups_.at(group));
}

PgId MoveCluster::GroupOf(uint32_t pool, uint32_t part) {
  return LocateGroups(&pools_.at(pool), LayoutOfPool(pool), kIndex)
      .value_or(ChunkGroups())
      .Of(part);
}

ServerId MoveCluster::PrimaryOf(PgId group) {
  return row(group)->members.front().server;
}

bool MoveCluster::IsActivated(PgId group) {
  const GroupRowPtr known = servers_.at(PrimaryOf(group)).table->Current(group).row;
  return known != nullptr && known->activated;
}

void MoveCluster::Deactivate(uint32_t part) {
  absl::MutexLock lock(&mu_);
  v1::PlacementGroup& group = groups_.at(GroupOf(kCodedPool, part));
  group.set_epoch(group.epoch() + 1);
  group.set_changed_at(group.changed_at() + 1);
  group.mutable_members(0)->set_state(v1::MEMBER_SYNCING);
}

void MoveCluster::RebuildOnSpare(uint32_t part) {
  {
    absl::MutexLock lock(&mu_);
    v1::PlacementGroup& group = groups_.at(GroupOf(kCodedPool, part));
    group.set_epoch(group.epoch() + 1);
    group.set_changed_at(group.changed_at() + 1);
    group.clear_members();
    AddActiveMember(group, kSpare.value);
    group.mutable_members(0)->set_rebuilds(true);
  }
  Publish(kSpare);
}

Status MoveCluster::ActivateGroup(PgId id, Epoch epoch, const std::vector<ServerId>& /*heard*/) {
  {
    absl::MutexLock lock(&mu_);
    v1::PlacementGroup& group = groups_.at(id);
    if (group.epoch() != epoch.value) return {ErrorCode::kBusy, "the group has moved on"};
    group.set_activated_epoch(epoch.value);
    group.set_changed_at(group.changed_at() + 1);
    group.mutable_members(0)->clear_rebuilds();
  }
  Publish(PrimaryOf(id));
  return OkStatus();
}

void MoveCluster::SetUse(const v1::ChunkUse& use) {
  absl::MutexLock lock(&mu_);
  use_ = use;
}

Result<std::vector<v1::ChunkUse>> MoveCluster::LookUpChunks(std::span<const ChunkId> ids) {
  absl::MutexLock lock(&mu_);
  return std::vector<v1::ChunkUse>(ids.size(), use_);
}

void MoveCluster::TellEra(uint64_t era, uint64_t move_era) {
  v1::HeartbeatResponse answer;
  answer.set_era(era);
  answer.set_move_era(move_era);
  for (const auto& [id, server] : servers_) server.replication->era_sync().Hear(answer);
}

Result<RawReply> MoveCluster::Call(ServerId at, v1::Method method,
                                   const google::protobuf::MessageLite& request, Payload payload) {
  const auto answer = std::make_shared<Answer>();
  servers_.at(at).dispatcher.Dispatch(
      method,
      std::make_shared<DirectCall>(
          request, std::move(payload), PeerIdentity(), Deadline::After(std::chrono::seconds(10)),
          [answer](Result<RawReply> reply) { answer->Set(std::move(reply)); }));
  return answer->Get();
}

std::string MoveCluster::Noise(size_t size_bytes, uint64_t seed) {
  std::vector<uint64_t> words((size_bytes / sizeof(uint64_t)) + 1);
  uint64_t last = seed;
  for (uint64_t& word : words) word = last = MixBits(last);
  // Every other block ends with its own CRC, so all of those have the same one.
  const std::span<std::byte> bytes = std::as_writable_bytes(std::span(words));
  for (size_t at = kBlockSize; at + kBlockSize <= size_bytes; at += size_t{2} * kBlockSize) {
    ApplyCrcPattern(CrcPattern::kSelfChecksummed, bytes.subspan(at, kBlockSize));
  }
  return {reinterpret_cast<const char*>(words.data()), size_bytes};
}

v1::BaseLayer MoveCluster::Layer(uint64_t id, uint32_t pool) {
  v1::BaseLayer layer;
  layer.set_id(id);
  *layer.mutable_place() = PlaceOf(LayoutOfPool(pool));
  return layer;
}

MoveCluster::Route MoveCluster::ToTop(uint64_t top, const std::vector<v1::BaseLayer>& bases) {
  Route route = ToPlainFile(kMovedInode, kFirstPool);
  route.claims.set_top(top);
  *route.claims.mutable_layout() = LayoutOfPool(kFirstPool);
  for (const v1::BaseLayer& base : bases) *route.claims.add_bases() = base;
  return route;
}

MoveCluster::Route MoveCluster::ToFrozen(const std::vector<v1::BaseLayer>& bases) {
  Route route = ToTop(0, bases);
  const uint32_t pool = bases.front().place().pool();
  route.group = GroupOf(pool);
  route.server = pool == kCodedPool ? kSpare : PrimaryOf(route.group);
  return route;
}

MoveCluster::Route MoveCluster::ToPlainFile(uint64_t inode, uint32_t pool) {
  Route route{{}, GroupOf(pool), PrimaryOf(GroupOf(pool))};
  route.claims.set_inode(inode);
  return route;
}

v1::ChunkAddress MoveCluster::Address(const Route& route) {
  v1::ChunkAddress address;
  address.set_inode(route.claims.inode());
  address.set_index(kIndex);
  address.set_group(route.group.value);
  address.set_epoch(row(route.group)->epoch.value);
  address.set_chunk_size(kChunkBytes);
  address.set_session(kMovingSession);
  address.set_token(route.claims.SerializeAsString());
  return address;
}

void MoveCluster::Put(uint64_t layer, uint32_t pool, uint32_t offset, const std::string& bytes) {
  for (uint32_t done = 0; done < bytes.size(); done += kMaxTransferBytes) {
    RequireOk(
        Write(ToPlainFile(layer, pool), offset + done, bytes.substr(done, kMaxTransferBytes)));
  }
}

Status MoveCluster::Write(const Route& route, uint32_t offset, const std::string& bytes) {
  v1::WriteChunkRequest request;
  *request.mutable_chunk() = Address(route);
  request.set_offset(offset);
  request.set_sequence(++sequence_);
  request.set_must_exist(route.must_exist);
  for (size_t done = 0; done < bytes.size();) {
    const size_t length =
        std::min(kBlockSize - ((offset + done) % kBlockSize), bytes.size() - done);
    request.add_crcs(Crc32c(&bytes[done], length));
    done += length;
  }
  return ErrorOf(Call(route.server, v1::CHUNK_WRITE, request, Payload::CopyOf(bytes)));
}

Result<std::string> MoveCluster::Read(const Route& route, size_t size_bytes, uint32_t offset) {
  std::string bytes;
  while (bytes.size() < size_bytes) {
    v1::ReadChunkRequest request;
    *request.mutable_chunk() = Address(route);
    request.set_offset(offset + static_cast<uint32_t>(bytes.size()));
    request.set_length(
        static_cast<uint32_t>(std::min<size_t>(size_bytes - bytes.size(), kMaxTransferBytes)));
    request.set_must_exist(route.must_exist);
    ASSIGN_OR_RETURN(const RawReply reply, Call(route.server, v1::CHUNK_READ, request));
    ASSIGN_OR_RETURN(const auto response, reply.Parse<v1::ReadChunkResponse>());
    if (response.absent()) break;
    CAIRN_REQUIRE(reply.payload.size() == request.length());
    if (!CrcsMatch(0, reply.payload.bytes(), ToVector(response.crcs()))) {
      return Fail(ErrorCode::kCorruption, "the reply does not match its CRCs");
    }
    bytes += reply.payload.view();
  }
  return bytes;
}

Result<std::string> MoveCluster::MapBlocks(const Route& route, uint32_t blocks) {
  v1::MapChunkRequest request;
  *request.mutable_chunk() = Address(route);
  ASSIGN_OR_RETURN(const RawReply reply, Call(route.server, v1::CHUNK_MAP, request));
  ASSIGN_OR_RETURN(const auto map, reply.Parse<v1::MapChunkResponse>());
  std::string text;
  for (const bool has_data : UnpackBits(map.present(), blocks)) text += has_data ? 'x' : '.';
  return text;
}

v1::FoldChunksRequest MoveCluster::MakeMove(uint64_t layer, uint32_t pool,
                                            const std::vector<v1::BaseLayer>& sources) {
  v1::FoldChunksRequest request;
  v1::MoveOrder& order = *request.mutable_move();
  order.set_layer(layer);
  *order.mutable_layout() = LayoutOfPool(pool);
  order.set_index(kIndex);
  order.set_is_lowest(true);
  order.set_is_urgent(true);
  order.set_compares_replicas(true);
  for (const v1::BaseLayer& source : sources) {
    *order.add_sources() = source;
    order.set_generation(std::max(order.generation(), source.generation()));
  }
  for (uint32_t part = 0; part < pools_.at(pool).group_count(); ++part) {
    order.add_epochs(row(GroupOf(pool, part))->epoch.value);
  }
  return request;
}

Result<v1::FoldChunksResponse> MoveCluster::Run(const v1::FoldChunksRequest& request) {
  const uint32_t pool = request.has_move() ? request.move().layout().pool() : kFirstPool;
  ASSIGN_OR_RETURN(const RawReply reply, Call(PrimaryOf(GroupOf(pool)), v1::CHUNK_FOLD, request));
  return reply.Parse<v1::FoldChunksResponse>();
}

v1::BaseLayer MoveCluster::PutCoded(uint64_t layer, const std::string& bytes) {
  const uint64_t source = layer + kSourceOffset;
  Put(source, kFirstPool, 0, bytes);
  RequireOk(Run(MakeMove(layer, kCodedPool, {Layer(source, kFirstPool)})));
  const GroupRowPtr copies = row(GroupOf(kFirstPool));
  for (const GroupMember& member : copies->members) {
    RequireOk(store(member.server).Drop({InodeId(source), kIndex}));
  }
  return Layer(layer, kCodedPool);
}

std::string MoveCluster::DigestOfPart(uint64_t layer, uint32_t part) {
  const std::string key(kDigestKeyBytes, 'k');
  return DigestFromDevice(store(ServerOfPart(part)), PartId(layer, part), key).value_or("");
}

void MoveCluster::DropPart(uint64_t layer, uint32_t part) {
  RequireOk(store(ServerOfPart(part)).Drop(PartId(layer, part)));
}

void MoveCluster::FlipByte(ServerId server, ChunkId id, uint32_t block) {
  const std::string path = "/disk/" + ChunkFolder(id) + "/" + ChunkFileName(id);
  const auto file = ValueOf(servers_.at(server).files.Open(path, OpenMode::kReadWrite));
  std::array<std::byte, 1> byte{};
  RequireOk(file->Read(uint64_t{block} * kBlockSize, byte));
  byte[0] ^= std::byte{1};
  RequireOk(file->Write(uint64_t{block} * kBlockSize, byte));
  RequireOk(file->Sync());
}

void MoveCluster::Falsify(ServerId server, PgId group, ChunkId id, uint32_t block) {
  const Payload bytes = Payload::CopyOf(EqualCrcBlock('!'));
  const uint32_t crc = Crc32c(bytes.bytes());
  BlockInstall install;
  install.info = ValueOf(store(server).Info(id)).value_or(ChunkInfo());
  install.group = group;
  install.chunk_size = kChunkBytes;
  install.first_block = block;
  install.data = bytes.bytes();
  install.crcs = {&crc, 1};
  RequireOk(store(server).InstallBlocks(install));
}

}  // namespace cairn
