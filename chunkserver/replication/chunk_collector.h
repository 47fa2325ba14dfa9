// Before a new primary makes the other members equal to itself, it collects what they have and it
// lacks (decision 0026). A chunk that some lack and no file uses is set aside instead.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "chunkserver/replication/block_repair.h"
#include "chunkserver/replication/chunk_copy.h"
#include "chunkserver/replication/member_comparer.h"
#include "chunkserver/replication/replica_context.h"

namespace cairn {

// A member that is active, or was in the last activated epoch.
struct Witness {
  MemberComparer* member = nullptr;
  bool complete = true;  // as in ChunkCopy
};

// Confined to one thread. Blocks: for worker threads.
class ChunkCollector {
 public:
  // `restarted`: this server has been started since it was last active, so its disk may have gone
  // back in time. `patient`: a further witness may still answer, and is worth waiting for if these
  // cannot deliver a block.
  ChunkCollector(ReplicaContext& context, BlockRepair& repair, const Group& group,
                 std::vector<Witness> witnesses, bool restarted, bool patient)
      : context_(context),
        repair_(repair),
        group_(group),
        witnesses_(std::move(witnesses)),
        restarted_(restarted),
        patient_(patient) {}

  // kNoSpace: the group must not serve without some chunk for which this disk has no room. All
  // others have been collected. REQUIRES: each witness has listed `scope`, and nothing is written.
  Status Collect(MemberComparer::Scope scope);

  // The highest counter that a listed version has in the group's present epoch.
  uint64_t highest_counter() const { return highest_counter_; }

 private:
  Result<std::set<ChunkId>> FindDisputed(MemberComparer::Scope scope);
  bool IsDisputed(const ChunkInfo& own, bool own_is_suspect) const;
  // Returns whether each witness either has an intact twin of `own` or lacks the chunk.
  bool IsOnlyLacking(const ChunkInfo& own) const;
  // Removes those of `ids` from `disputed` that their inodes list.
  Status DismissListed(std::span<const ChunkId> ids, std::set<ChunkId>& disputed);
  void NoteVersion(ChunkVersion version);
  Status CollectOne(ChunkId id);
  Result<std::vector<ChunkCopy>> LoadCopies(ChunkId id);
  Status Merge(const std::vector<ChunkCopy>& copies);
  Status DoWithoutRoom(const std::vector<ChunkCopy>& copies, const Status& no_room);
  // Returns whether another member shows that this server has lost nothing of the chunk.
  bool IsOwnStateSafe(const std::vector<ChunkCopy>& copies) const;
  Result<v1::ChunkUse> FetchUse(const std::vector<ChunkCopy>& copies);
  Status SetAside(const std::vector<ChunkCopy>& copies);
  const ChunkCopy* OwnOf(const std::vector<ChunkCopy>& copies) const;
  ChunkVotes VotesOf(const std::vector<ChunkCopy>& copies) const;

  ReplicaContext& context_;
  BlockRepair& repair_;
  const Group& group_;
  const std::vector<Witness> witnesses_;
  const bool restarted_;
  const bool patient_;
  uint64_t highest_counter_ = 0;
  uint64_t taken_chunks_ = 0;
  uint64_t aside_chunks_ = 0;
};

}  // namespace cairn
