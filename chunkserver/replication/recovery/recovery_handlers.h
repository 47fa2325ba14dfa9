// What a member does when another one compares, fetches or replaces its copies.
#pragma once

#include <span>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/recovery/equal_crc_guard.h"
#include "rpc/dispatcher.h"

namespace cairn {

using ListChunksCall = Call<v1::ListChunksRequest, v1::ListChunksResponse>;
using ListBlocksCall = Call<v1::ListBlocksRequest, v1::ListBlocksResponse>;
using FetchBlocksCall = Call<v1::FetchBlocksRequest, v1::FetchBlocksResponse>;
using InstallBlocksCall = Call<v1::InstallBlocksRequest, v1::InstallBlocksResponse>;
using InstallChunksCall = Call<v1::InstallChunksRequest, v1::InstallChunksResponse>;
using BeginCatchUpCall = Call<v1::BeginCatchUpRequest, v1::BeginCatchUpResponse>;

// These answer the calls of RemoteMember and BlockRepair. Thread-safe.
class RecoveryHandlers {
 public:
  RecoveryHandlers(const ReplicationParts& parts, BlockRepair& repair)
      : parts_(parts), repair_(repair) {}

  // Any member of the group may ask these.
  void ListChunks(const ListChunksCall& call);
  void ListBlocks(const ListBlocksCall& call);
  void FetchBlocks(const FetchBlocksCall& call);

  // Only the primary may ask these, except that any server may have an epoch confirmed. After
  // BeginCatchUp() a syncing member takes its primary's changes until the epoch ends.
  void BeginCatchUp(const BeginCatchUpCall& call);
  void InstallBlocks(const InstallBlocksCall& call);
  void InstallChunks(const InstallChunksCall& call);

 private:
  Status CheckMember(PgId group, Epoch epoch, const PeerIdentity& peer) const;
  Result<v1::BeginCatchUpResponse> BeginOrFinish(const BeginCatchUpCall& call);
  // Succeeds if this disk is syncing, and takes the changes of `peer`.
  Result<EpochOperation> BeginBackfillStep(PgId group, Epoch epoch, const PeerIdentity& peer);
  void FetchAndInstall(const InstallBlocksCall& call, const Arrival& arrival);
  // `source_rest` is what the disk that has sent `data` asks of the primary.
  void InstallAndReply(const InstallBlocksCall& call, const Arrival& arrival, const Payload& data,
                       Duration source_rest);
  Status Install(const InstallBlocksCall& call, const Payload& data);
  // Returns false if the chunk is here already.
  Result<bool> InstallIfAbsent(const InstallChunksCall& call, const v1::WholeChunk& chunk,
                               std::span<const std::byte> data);
  Duration ChargeReceiving(uint64_t bytes, const v1::CopyCharge& charge);
  Status KeepIfOverruled(const v1::InstallBlocksRequest& request);
  Status FetchIfMissing(const GroupRow& group, ChunkId id);
  Status CheckUnchanged(const ChunkInfo& expected);
  Status CheckNotOvertaken(const InstallBlocksCall& call, const GroupRow& group,
                           const ChunkGate& gate);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  EqualCrcGuard guard_{parts_, repair_};
};

}  // namespace cairn
