#include "chunkserver/replication/peers/remote_member.h"

#include <algorithm>
#include <memory>

#include "common/await.h"

namespace cairn {
namespace {

// Chunks are held meanwhile, and a silent member must be given up well before the epoch without it
// comes (timing::kMemberRemoved).
constexpr Duration kCallWait = std::chrono::seconds(2);
constexpr Duration kSyncWait = std::chrono::seconds(60);
constexpr Duration kSyncCheckPeriod = std::chrono::seconds(1);
constexpr Duration kConfirmWait = std::chrono::milliseconds(500);
constexpr uint32_t kChunksPerListing = 1000;

// It outlives a caller that stops waiting.
class AwaitedReply {
 public:
  void Set(Result<RawReply> reply) {
    absl::MutexLock lock(&mu_);
    reply_ = std::move(reply);
  }
  std::optional<Result<RawReply>> Take(const Deadline& deadline) {
    absl::MutexLock lock(&mu_);
    const auto has_come = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return reply_.has_value(); };
    AwaitUntil(mu_, has_come, deadline);
    return std::exchange(reply_, std::nullopt);
  }

 private:
  absl::Mutex mu_;
  std::optional<Result<RawReply>> reply_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

Result<Deadline> RemoteMember::DeadlineAfter(Duration wait) const {
  if (limit_ && limit_->Passed()) {
    return Fail(ErrorCode::kDeadlineExceeded, "server {} has not caught up in time", server_);
  }
  return limit_ ? Deadline::After(std::min(wait, limit_->Left())) : Deadline::WithoutProgress(wait);
}

template <typename Response, typename Request>
Result<Response> RemoteMember::Call(v1::Method method, Request request, Duration wait,
                                    Payload data) {
  ASSIGN_OR_RETURN(const Deadline deadline, DeadlineAfter(wait));
  request.set_group(row_->id.value);
  request.set_epoch(row_->epoch.value);
  copied_bytes_ += data.size();
  // Nothing may overtake the writes that a syncing member is sent (rule C6).
  const bool is_syncing = std::ranges::count(row_->Syncing(), server_) > 0;
  const Traffic traffic = is_syncing ? Traffic::kBulk : TrafficOf(data.size());
  const Result<RawReply> reply =
      peers_.CallRaw(server_, method, request, std::move(data), deadline, traffic);
  Result<Response> response = reply.has_value() ? reply->Parse<Response>() : Fail(reply.error());
  absl::MutexLock lock(&mu_);
  last_answer_ = internal::StatusOf(response);
  return response;
}

Status RemoteMember::last_answer() const {
  absl::MutexLock lock(&mu_);
  return last_answer_;
}

void RemoteMember::ClearLastAnswer() {
  absl::MutexLock lock(&mu_);
  last_answer_ = OkStatus();
}

Result<Incarnation> RemoteMember::Begin() {
  v1::BeginCatchUpRequest request;
  request.set_compares_hashes(true);
  ASSIGN_OR_RETURN(const auto response,
                   Call<v1::BeginCatchUpResponse>(v1::CHUNK_BEGIN_CATCH_UP, request, kCallWait));
  boot_id_ = response.boot_id();
  return Incarnation(response.incarnation());
}

Status RemoteMember::Finish(Incarnation incarnation, absl::FunctionRef<Status()> check) {
  ASSIGN_OR_RETURN(const Deadline deadline, DeadlineAfter(kSyncWait));
  v1::BeginCatchUpRequest request;
  request.set_group(row_->id.value);
  request.set_epoch(row_->epoch.value);
  request.set_finish(true);
  const auto awaited = std::make_shared<AwaitedReply>();
  // It must not overtake the writes that the member was sent (rule C6).
  peers_.CallBulkAsync(server_, v1::CHUNK_BEGIN_CATCH_UP, request, {}, deadline,
                       [awaited](Result<RawReply> reply) { awaited->Set(std::move(reply)); });
  std::optional<Result<RawReply>> reply;
  while (!(reply = awaited->Take(Deadline::After(kSyncCheckPeriod)))) {
    RETURN_IF_ERROR(check());
    if (deadline.Passed()) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "server {} did not sync in time", server_);
    }
  }
  RETURN_IF_ERROR(*reply);
  ASSIGN_OR_RETURN(const auto response, (*reply)->Parse<v1::BeginCatchUpResponse>());
  if (response.incarnation() == incarnation.value) return OkStatus();
  return Status::Error(ErrorCode::kStaleEpoch, "server {} was restarted during its backfill",
                       server_);
}

Status RemoteMember::ConfirmEpoch() {
  v1::BeginCatchUpRequest request;
  request.set_only_hear(true);
  return internal::StatusOf(
      Call<v1::BeginCatchUpResponse>(v1::CHUNK_BEGIN_CATCH_UP, request, kConfirmWait));
}

Status RemoteMember::FetchListing(ListScope scope) {
  ChunkListing listing;
  v1::ListChunksRequest request;
  request.set_limit(kChunksPerListing);
  request.set_unsealed_only(scope == ListScope::kUnsealed);
  while (true) {
    ASSIGN_OR_RETURN(const auto page,
                     Call<v1::ListChunksResponse>(v1::CHUNK_LIST_CHUNKS, request, kCallWait));
    for (const v1::ChunkSummary& summary : page.chunks()) {
      listing[{InodeId(summary.inode()), summary.index()}] = summary;
    }
    if (page.end() || page.chunks().empty()) break;
    request.set_after_inode(page.chunks().rbegin()->inode());
    request.set_after_index(page.chunks().rbegin()->index());
  }
  listing_ = std::move(listing);
  return OkStatus();
}

// The sum is asked for last. If the member removes a chunk meanwhile, it does not fit the listing.
Result<std::optional<uint64_t>> RemoteMember::FetchNamed(std::span<const ChunkId> ids) {
  listing_.clear();
  while (true) {
    v1::ListChunksRequest request;
    for (; !ids.empty() && request.named_size() < int{kChunksPerListing}; ids = ids.subspan(1)) {
      v1::ChunkName& name = *request.add_named();
      name.set_inode(ids.front().inode.value);
      name.set_index(ids.front().index);
    }
    request.set_with_content_sum(ids.empty());
    ASSIGN_OR_RETURN(const auto page,
                     Call<v1::ListChunksResponse>(v1::CHUNK_LIST_CHUNKS, request, kCallWait));
    for (const v1::ChunkSummary& summary : page.chunks()) {
      listing_[{InodeId(summary.inode()), summary.index()}] = summary;
    }
    if (!ids.empty()) continue;
    return page.has_content_sum() ? std::optional<uint64_t>(page.content_sum()) : std::nullopt;
  }
}

Result<uint64_t> RemoteMember::FetchVersionSum() {
  v1::ListChunksRequest request;
  request.set_limit(1);
  request.set_unsealed_only(true);
  ASSIGN_OR_RETURN(const auto page,
                   Call<v1::ListChunksResponse>(v1::CHUNK_LIST_CHUNKS, request, kCallWait));
  return page.sum();
}

Result<v1::ListBlocksResponse> RemoteMember::FetchBlockList(ChunkId id) {
  v1::ListBlocksRequest request;
  request.set_inode(id.inode.value);
  request.set_index(id.index);
  return Call<v1::ListBlocksResponse>(v1::CHUNK_LIST_BLOCKS, request, kCallWait);
}

Result<BlockHashes> RemoteMember::FetchHashes(ChunkId id, BlockRange range, bool uncached) {
  ASSIGN_OR_RETURN(const Deadline deadline, DeadlineAfter(kCallWait));
  v1::FetchBlocksRequest request = MakeHashRequest(*row_, id, range);
  request.set_uncached(uncached);
  Result<BlockHashes> hashes = ParseHashReply(
      peers_.CallRaw(server_, v1::CHUNK_FETCH_BLOCKS, request, {}, deadline, Traffic::kBulk),
      range);
  absl::MutexLock lock(&mu_);
  last_answer_ = internal::StatusOf(hashes);
  return hashes;
}

Result<v1::InstallBlocksResponse> RemoteMember::Install(v1::InstallBlocksRequest request,
                                                        Payload data) {
  const uint64_t fetched_blocks = request.source() != 0 ? request.crcs().size() : 0;
  Result<v1::InstallBlocksResponse> response = Call<v1::InstallBlocksResponse>(
      v1::CHUNK_INSTALL_BLOCKS, std::move(request), kCallWait, std::move(data));
  if (response.has_value() && !response->source_failed()) {
    copied_bytes_ += fetched_blocks * kBlockSize;
  }
  return response;
}

Result<v1::InstallChunksResponse> RemoteMember::InstallChunks(v1::InstallChunksRequest request,
                                                              Payload data) {
  return Call<v1::InstallChunksResponse>(v1::CHUNK_INSTALL_CHUNKS, std::move(request), kCallWait,
                                         std::move(data));
}

Status RemoteMember::SetAside(ChunkId id) {
  v1::InstallBlocksRequest request;
  request.mutable_summary()->set_inode(id.inode.value);
  request.mutable_summary()->set_index(id.index);
  request.set_remove(true);
  return internal::StatusOf(Install(std::move(request)));
}

// A mend without blocks makes the member keep a copy, and changes nothing.
Status RemoteMember::KeepCopyAside(const v1::ChunkSummary& theirs, uint32_t chunk_size) {
  v1::InstallBlocksRequest request;
  *request.mutable_summary() = theirs;
  request.set_chunk_size(chunk_size);
  request.set_only_mend(true);
  return internal::StatusOf(Install(std::move(request)));
}

}  // namespace cairn
