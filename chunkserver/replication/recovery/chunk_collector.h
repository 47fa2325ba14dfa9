// Before a new primary makes the other members equal to itself, it collects what they have and it
// lacks (decision 0026). A chunk that some lack and no file uses is set aside instead.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/disputes.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/remote_member.h"

namespace cairn {

// A member that is active, or was in the last activated epoch.
struct Witness {
  RemoteMember* member = nullptr;
  bool complete = true;  // as in ChunkCopy
};

// Calls block, so this is for worker threads. Thread-compatible.
class ChunkCollector {
 public:
  // `restarted`: this server has been started since it was last active, so its disk may have gone
  // back in time. `patient`: a further witness may still answer, and is worth waiting for if these
  // cannot deliver a block.
  ChunkCollector(const ReplicationParts& parts, BlockRepair& repair, const GroupRow& group,
                 std::vector<Witness> witnesses, bool restarted, bool patient);

  // kNoSpace: the group must not serve without some chunk for which this disk has no room. All
  // others have been collected. REQUIRES: each witness has listed `scope`, and nothing is written.
  Status Collect(ListScope scope);

  // The highest counter that a listed version has in the group's present epoch.
  uint64_t highest_counter() const { return highest_counter_; }

 private:
  Result<std::set<ChunkId>> FindDisputed(ListScope scope);
  void NoteVersion(ChunkVersion version);
  Status CollectOne(ChunkId id);
  Result<std::vector<ChunkCopy>> LoadCopies(ChunkId id);
  Status Merge(const std::vector<ChunkCopy>& copies);
  Status DoWithoutRoom(const std::vector<ChunkCopy>& copies, const Status& no_room);
  Result<v1::ChunkUse> FetchUse(const std::vector<ChunkCopy>& copies);
  Status SetAside(const std::vector<ChunkCopy>& copies);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  const GroupRow& group_;
  const std::vector<Witness> witnesses_;
  const Disputes disputes_;
  const bool restarted_;
  const bool patient_;
  uint64_t highest_counter_ = 0;
  uint64_t taken_chunks_ = 0;
  uint64_t aside_chunks_ = 0;
};

}  // namespace cairn
