// Seven chunkservers in one process, with three pools and real stores on disks in memory. The test
// plays the metaserver. As in a real cluster, a server gets only its own rows and those it wants.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/file_env.h"
#include "common/thread_pool.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {

// All layers belong to one file, of which only chunk kIndex is used. Offsets are within that chunk.
// Errors of the setup throw.
class MoveCluster final : private ClusterReports {
 public:
  static constexpr uint32_t kFirstPool = 1;   // Three copies, on servers 1 to 3.
  static constexpr uint32_t kSecondPool = 2;  // Three copies, on servers 4 to 6.
  static constexpr uint32_t kCodedPool = 3;   // 4+2, on servers 1 to 6.
  static constexpr ServerId kSpare{7};
  static constexpr CodeGeometry kCode{4, 2};
  static constexpr uint32_t kChunkBytes = 8u << 20;
  static constexpr uint32_t kIndex = 3;
  static constexpr uint64_t kChunkStart = uint64_t{kIndex} * kChunkBytes;

  // Whom a mount asks, and with which token.
  struct Route {
    v1::TokenClaims claims;
    PgId group;
    ServerId server;
    bool must_exist = false;
  };

  MoveCluster();
  ~MoveCluster() override;

  static std::string Noise(size_t size_bytes, uint64_t seed);
  static v1::BaseLayer Layer(uint64_t id, uint32_t pool);
  // The top lies in the first pool.
  Route ToTop(uint64_t top, const std::vector<v1::BaseLayer>& bases);
  // A coded file is read from the spare server, which has no part.
  Route ToFrozen(const std::vector<v1::BaseLayer>& bases);
  // For a file that has only the chunks under its own number.
  Route ToPlainFile(uint64_t inode, uint32_t pool);

  void Put(uint64_t layer, uint32_t pool, uint32_t offset, const std::string& bytes);
  Status Write(const Route& route, uint32_t offset, const std::string& bytes);
  // kCorruption: a reply does not match its CRCs. An absent chunk has no bytes.
  Result<std::string> Read(const Route& route, size_t size_bytes, uint32_t offset = 0);
  // Returns an 'x' for each of the first blocks that has data, and a dot for the others.
  Result<std::string> MapBlocks(const Route& route, uint32_t blocks);

  v1::FoldChunksRequest MakeMove(uint64_t layer, uint32_t pool,
                                 const std::vector<v1::BaseLayer>& sources);
  // The server of the first target carries it out.
  Result<v1::FoldChunksResponse> Run(const v1::FoldChunksRequest& request);
  // Writes the bytes to another layer, moves them to this one, and drops the source.
  v1::BaseLayer PutCoded(uint64_t layer, const std::string& bytes);

  PgId GroupOf(uint32_t pool, uint32_t part = 0);
  ServerId PrimaryOf(PgId group);
  ServerId ServerOfPart(uint32_t part) { return PrimaryOf(GroupOf(kCodedPool, part)); }
  static ChunkId PartId(uint64_t layer, uint32_t part) {
    return {InodeId(layer), kCode.StoredIndex(kIndex, part)};
  }
  // Returns a digest of what the device has, or nothing if that is absent or corrupt.
  std::string DigestOfPart(uint64_t layer, uint32_t part);
  void DropPart(uint64_t layer, uint32_t part);
  void FlipByte(ServerId server, ChunkId id, uint32_t block);
  // The block gets other bytes with a matching CRC, which is that of the odd blocks of Noise().
  void Falsify(ServerId server, PgId group, ChunkId id, uint32_t block);

  void SetReachable(ServerId server, bool is_reachable);
  // The server stays down, but its store is opened again.
  void CutPower(ServerId server);
  // The group of this part has no active member any more.
  void Deactivate(uint32_t part);
  // The group of this part goes to the spare server, which has to decode it.
  void RebuildOnSpare(uint32_t part);
  bool IsActivated(PgId group);
  // Every server gets its rows. Otherwise only one that asks for a refresh does.
  void Heartbeat();
  void TellEra(uint64_t era, uint64_t move_era = 0);
  // The leader says this of every chunk.
  void SetUse(const v1::ChunkUse& use);

  ChunkStore& store(ServerId server) { return *servers_.at(server).store; }
  Replication& replication(ServerId server) { return *servers_.at(server).replication; }
  GroupRowPtr row(PgId group);

 private:
  struct Server {
    ForgetfulFiles files;
    FileEnv index_files{files};
    std::unique_ptr<ChunkStore> store;
    std::unique_ptr<GroupTable> table;
    std::unique_ptr<InProcessPeers> peers;
    std::unique_ptr<Replication> replication;
    std::unique_ptr<OpenGate> gate;
    Dispatcher dispatcher;
  };

  void ReportMember(PgId, Epoch, ServerId, v1::MemberFault, const std::string&) override {}
  Status MemberSynced(PgId, Epoch, ServerId, Incarnation, uint64_t) override { return OkStatus(); }
  Status ActivateGroup(PgId group, Epoch epoch, const std::vector<ServerId>& heard) override;
  Result<std::vector<v1::ChunkUse>> LookUpChunks(std::span<const ChunkId> ids) override;

  void AddPool(uint32_t id, uint32_t first_server, CodeGeometry code);
  void OpenStore(Server& server, bool has_rebooted);
  void Start(ServerId id);
  void Stop(ServerId id);
  void Publish(ServerId id);
  void AwaitServing(PgId group);
  v1::ChunkAddress Address(const Route& route);
  Result<RawReply> Call(ServerId at, v1::Method method,
                        const google::protobuf::MessageLite& request, Payload payload = {});

  ManualClock clock_;
  Network network_;
  std::map<ServerId, Server> servers_;
  std::map<uint32_t, v1::Pool> pools_;
  uint64_t sequence_ = 0;
  absl::Mutex mu_;
  std::map<PgId, v1::PlacementGroup> groups_ ABSL_GUARDED_BY(mu_);
  v1::ChunkUse use_ ABSL_GUARDED_BY(mu_);
  ThreadPool heartbeats_{"heartbeats"};
};

}  // namespace cairn
