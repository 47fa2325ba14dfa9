// The calls with which a primary inspects and changes another member's copies of one group.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/group_row.h"
#include "chunkserver/replication/peers/block_hashes.h"
#include "chunkserver/replication/peers/peers.h"

namespace cairn {

// Every call names the epoch of `row`, and fails with kStaleEpoch once that has ended. Calls block,
// so this is for worker threads. Thread-compatible, but the calls about single chunks and those
// that install are thread-safe.
class RemoteMember {
 public:
  RemoteMember(Peers& peers, GroupRowPtr row, ServerId server)
      : peers_(peers), row_(std::move(row)), server_(server) {}

  ServerId server() const { return server_; }
  const GroupRowPtr& row() const { return row_; }
  bool is_active() const { return row_->IsActive(server_); }
  // No call lasts beyond this.
  void EndCallsAt(Deadline limit) { limit_ = limit; }

  // Asks the member to take part. Nothing older than the epoch is under way there afterwards.
  // Returns the incarnation that has answered.
  Result<Incarnation> Begin();
  // Makes everything durable there (rule C4). kStaleEpoch: it was restarted since Begin().
  // That may take long, so `check` is called meanwhile, and an error of it ends the wait.
  Status Finish(Incarnation incarnation, absl::FunctionRef<Status()> check);
  // Succeeds if the member, which is leaving, knows the epoch and serves no older one (rule C1).
  Status ConfirmEpoch();

  // Replaces listing().
  Status FetchListing(ListScope scope);
  // Replaces listing() by those of these chunks that the member has. Returns the content sum over
  // all its chunks of the group, or nothing if it keeps none.
  Result<std::optional<uint64_t>> FetchNamed(std::span<const ChunkId> ids);
  const ChunkListing& listing() const { return listing_; }
  // Returns the sum over the versions of all its chunks of the group.
  Result<uint64_t> FetchVersionSum();
  Result<v1::ListBlocksResponse> FetchBlockList(ChunkId id);
  // `uncached` is as in FetchBlocksRequest.
  Result<BlockHashes> FetchHashes(ChunkId id, BlockRange range, bool uncached = false);

  // These two fill in the group and the epoch.
  Result<v1::InstallBlocksResponse> Install(v1::InstallBlocksRequest request, Payload data = {});
  Result<v1::InstallChunksResponse> InstallChunks(v1::InstallChunksRequest request, Payload data);
  // The chunk leaves the member's store.
  Status SetAside(ChunkId id);
  // The member keeps a copy of the chunk aside, if it still is as `theirs` says.
  Status KeepCopyAside(const v1::ChunkSummary& theirs, uint32_t chunk_size);

  // What the member said to the last call. It is ok if what has failed since was not its doing.
  Status last_answer() const;
  void ClearLastAnswer();
  // Of the member's host, as it told Begin(). It is empty if the member runs release 0.2.
  const std::string& boot_id() const { return boot_id_; }
  uint64_t copied_bytes() const { return copied_bytes_; }

 private:
  Result<Deadline> DeadlineAfter(Duration wait) const;
  template <typename Response, typename Request>
  Result<Response> Call(v1::Method method, Request request, Duration wait, Payload data = {});

  Peers& peers_;
  const GroupRowPtr row_;
  const ServerId server_;
  std::optional<Deadline> limit_;
  ChunkListing listing_;
  std::string boot_id_;
  std::atomic<uint64_t> copied_bytes_ = 0;
  mutable absl::Mutex mu_;
  Status last_answer_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
