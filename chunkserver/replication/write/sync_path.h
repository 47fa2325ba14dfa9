// The primary answers a sync once the earlier writes are finished, and the data and the index of
// the chunks are durable on every required member. If the group has lost power since the oldest
// write that the sync is to cover, it fails with kIoError (decision 0006).
#pragma once

#include <memory>

#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/read/mark_exchange.h"
#include "rpc/dispatcher.h"

namespace cairn {

using SyncCall = Call<v1::SyncChunksRequest, v1::SyncChunksResponse>;

// Thread-safe.
class SyncPath {
 public:
  static constexpr Duration kSyncReplicaDeadline = std::chrono::seconds(10);

  SyncPath(const ReplicationParts& parts, MarkExchange& marks) : parts_(parts), marks_(marks) {}

  // From a client: chunks of groups this server is the primary of.
  void Sync(const SyncCall& call);
  // From a primary: only here.
  void SyncReplica(const SyncCall& call);

 private:
  struct Operation;
  using OperationPtr = std::shared_ptr<Operation>;

  Result<Assignment> CheckRole(const v1::ChunkAddress& chunk) const;
  Status CheckPrimary(const v1::SyncChunksRequest& request) const;
  Status CheckMember(const v1::SyncChunksRequest& request) const;
  // REQUIRES: a request for the group has passed its checks.
  PlacementGroup& GroupOf(PgId id) const;
  void AwaitWrites(const OperationPtr& operation);
  v1::SyncChunksResponse DescribeDisk() const;
  void SyncHere(const OperationPtr& operation);
  void SyncOthers(const OperationPtr& operation);
  void SendTo(const OperationPtr& operation, ServerId server);
  void Answered(const OperationPtr& operation, ServerId server, const Result<RawReply>& reply);
  // Answers when nobody is left to wait for; looks again at who is required.
  void Settle(const OperationPtr& operation);
  void Retry(const OperationPtr& operation);

  const ReplicationParts& parts_;
  MarkExchange& marks_;
};

}  // namespace cairn
