// Saves, returns and resolves the versions of blocks in which replicas differ (decision 0054).
#pragma once

#include "cairn/v1/common.pb.h"
#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

using DivergenceCall = Call<v1::DivergenceRequest, v1::DivergenceResponse>;

// Returns the piece in which `block` lies, without blocks.
v1::DivergedPiece MakeDivergedPiece(PgId group, const ChunkInfo& chunk, uint32_t block);

// All calls but Handle block. Thread-safe.
class DivergencePath {
 public:
  explicit DivergencePath(const ReplicationParts& parts) : parts_(parts) {}

  void Handle(const DivergenceCall& call);
  // Stops reporting the chunks of files that no longer exist.
  Status ArchiveRemoved();

  // Recovery calls this before one copy replaces the other. If they have diverged, this disk saves
  // its version, and a primary has the other member save too. REQUIRES: the chunk is held.
  Status SaveIfDiverged(BlockRepair& repair, const GroupRow& group, const ChunkBlocks& own,
                        const ChunkCopy& other);

  // These two require that this disk is the primary, and holds the chunk.

  // Each active member saves its version of the blocks, whose data is ignored.
  Status SaveEverywhere(const GroupRow& group, const v1::DivergedPiece& piece);
  // Each active member takes the blocks durably, and keeps a copy of the chunk aside.
  Status InstallEverywhere(const GroupRowPtr& group, const v1::DivergedPiece& piece);

 private:
  Result<v1::DivergenceResponse> Serve(const DivergenceCall& call);
  Result<ChunkBlocks> LoadBlockList(ChunkId id);
  // Replaces the data of the blocks by this disk's, and drops those that are damaged here.
  Result<v1::DivergedPiece> LoadOwnVersion(const v1::DivergedPiece& piece);
  Status Save(const v1::DivergedPiece& piece);
  // In these two, `member` may be this disk.
  Status SaveOn(const GroupRow& group, ServerId member, const v1::DivergedPiece& piece);
  // Saves the member's version without starting a new report.
  Status PreserveOn(const GroupRow& group, ServerId member, const v1::DivergedPiece& piece);
  Result<v1::DivergenceResponse> CallMember(const GroupRow& group, ServerId member,
                                            v1::DivergenceRequest::Action action,
                                            const v1::DivergedPiece& piece);
  Result<v1::DivergenceResponse> Apply(const v1::DivergedPiece& chosen);
  Status InstallHere(PgId group, const v1::DivergedPiece& piece);

  const ReplicationParts& parts_;
};

}  // namespace cairn
