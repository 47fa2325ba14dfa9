// Makes one member equal this server, its primary, chunk by chunk: what differs in version, stamp
// or digest is compared by block CRC, and only blocks that differ travel. Blocks: for worker
// threads.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "chunkserver/replication/block_repair.h"
#include "chunkserver/replication/chunk_copy.h"
#include "chunkserver/replication/replica_context.h"

namespace cairn {

// Confined to one thread. Every call to the member names the group's epoch: when that ends, so does
// the comparison, with kStaleEpoch.
class MemberComparer {
 public:
  // `attachment` is null when the group is not serving: nothing is written meanwhile.
  MemberComparer(ReplicaContext& context, BlockRepair& repair, GroupPtr group, ServerId member,
                 std::shared_ptr<Attachment> attachment)
      : context_(context),
        repair_(repair),
        group_(std::move(group)),
        member_(member),
        attachment_(std::move(attachment)) {}

  // Chunks that are not sealed here or there are those whose last writes may not be everywhere.
  enum class Scope { kUnsealed, kAll };

  // Ok: the member, which is leaving, knows the epoch and serves no older one (rule C1).
  Status MakeHear();
  // Asks the member to take part; then nothing older than the epoch is under way there. Returns the
  // incarnation that answered.
  Result<Incarnation> Begin();
  // Everything copied is on disk there on return (rule C4). kStaleEpoch: it was restarted since.
  Status Finish(Incarnation incarnation);

  using Summaries = std::map<ChunkId, v1::ChunkSummary>;
  // Lists the member's chunks of the scope, for listed() and for the next Compare().
  Status ListMember(Scope scope);
  const Summaries& listed() const { return *theirs_; }
  // Sums up the chunks that the member does not have at all. REQUIRES: all of its are listed.
  Result<uint64_t> CountLackingBytes();
  Result<v1::ListBlocksResponse> ListBlocksThere(ChunkId id);
  Status SetAsideThere(ChunkId id);
  // All chunks of the scope, here or there, are copied to the member. Those it has and this server
  // does not are left alone at an active member. From a syncing one they are taken over if their
  // inodes list them, and else they are set aside there (decision 0026).
  Status Compare(Scope scope);
  // Whether the member holds the same versions of the same chunks.
  Result<bool> SumsAreEqual();
  // Chunks that the member, which serves, has in the same version and stamp but with other blocks
  // are made equal to what most active members have, or else to this server's copy. Whatever else
  // differs is left alone: it may be on its way. Returns how many.
  Result<uint64_t> MendDigests();
  // From now on the member, which is syncing, keeps a copy aside of each chunk whose blocks change.
  void KeepAllThatIsOverwritten() { keeps_all_ = true; }
  // No call to the member lasts beyond this.
  void EndCallsAt(Deadline limit) { limit_ = limit; }
  // One chunk, whatever was listed.
  Status CompareNow(ChunkId id);

  ServerId member() const { return member_; }
  // What the member said to the last call; ok when what failed since was not its doing.
  const Status& member_answer() const { return member_answer_; }
  // Of the member's host, as it told Begin(). Empty if it runs release 0.2.
  const std::string& boot_id() const { return boot_id_; }
  uint64_t copied_bytes() const { return copied_bytes_; }

 private:
  Result<Deadline> DeadlineOfCall(Duration wait) const;
  template <typename Response, typename Request>
  Result<Response> Ask(v1::Method method, const Request& request, Duration wait);
  Status ForEachHere(Scope scope, const std::function<Status(const ChunkInfo&)>& visit);
  bool IsKnownEqual(const ChunkInfo& info) const;
  Status CountDifferences();
  // Waits until clients leave room for so much to be copied.
  Status AwaitPace(uint64_t bytes);
  // Those of `ids` that a file with a name lists.
  Result<std::set<ChunkId>> FetchListed(std::span<const ChunkId> ids);
  // Settles a chunk that the member has and this server lacks. REQUIRES: it is held.
  Status CompareMissing(ChunkId id);
  Status TakeOver(ChunkId id);
  Status CompareListed(const ChunkInfo& info);
  // Copies much of what differs, at the pace that clients leave: it need not be all, nor be right
  // for long. Returns how many bytes.
  Result<uint64_t> CopyAhead(const ChunkInfo& info);
  Result<bool> CopyPieceAhead(const ChunkInfo& planned, const ChunkInfo& row, BlockRange piece);
  Status CompareHeld(ChunkId id);
  Result<bool> MendDigest(ChunkId id);
  // The copies of all active members that have the version and stamp of `own`, ranked.
  Result<std::vector<ChunkCopy>> LoadSameVersion(const ChunkBlocks& own);
  // Has a syncing member keep its copy aside if that may hold writes which `own` never had.
  Status KeepThereIfOverruled(const ChunkInfo& own, const v1::ListBlocksResponse& theirs);
  Status CopyDifferences(const ChunkBlocks& own, const v1::ListBlocksResponse& theirs);
  // The member records `row` together with the blocks.
  Status CopyRun(const ChunkInfo& row, uint32_t first, uint32_t count,
                 const std::string& absent_blocks);
  void MarkCompared(ChunkId id);
  template <typename Request>
  Request ForGroup() const;

  ReplicaContext& context_;
  BlockRepair& repair_;
  const GroupPtr group_;
  const ServerId member_;
  const std::shared_ptr<Attachment> attachment_;
  bool only_mend_ = false;
  bool keeps_all_ = false;
  std::optional<Deadline> limit_;
  std::set<ChunkId> kept_;  // by the member, at this comparer's request
  std::optional<Summaries> theirs_;
  std::optional<CopyBoard::Entry> board_;
  std::set<ChunkId> missing_here_;  // The member has them and their inodes list them.
  std::string boot_id_;
  Status member_answer_;
  uint64_t copied_bytes_ = 0;
};

// Visits the chunks of the group in `store`, in the order of their ids, until `visit` fails.
Status ForEachChunk(ChunkStore& store, PgId group, MemberComparer::Scope scope,
                    const std::function<Status(const ChunkInfo&)>& visit);

}  // namespace cairn
