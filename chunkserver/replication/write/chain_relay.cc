#include "chunkserver/replication/write/chain_relay.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "rpc/hello.h"

namespace cairn {
namespace {

// Answers a call when both this member and the next one are done with it. Thread-safe.
class RelayedCall final : public ServerCall {
 public:
  explicit RelayedCall(ReplicateCall call) : call_(std::move(call)) {}

  std::string_view body() const override { return {}; }
  const Payload& payload() const override { return call_.payload(); }
  const PeerIdentity& peer() const override { return call_.peer(); }
  Deadline deadline() const override { return call_.deadline(); }
  std::shared_ptr<void> KeepAlive() override { return call_.KeepAlive(); }
  void Fail(const Status& status) override { call_.Fail(status); }

  void Reply(const google::protobuf::MessageLite& response, Payload /*payload*/) override {
    call_.StopCounting();  // The queue to the next member has a limit of its own.
    absl::ReleasableMutexLock lock(&mu_);
    answer_.CheckTypeAndMergeFrom(response);
    stored_ = SystemClock().Now();
    if (!next_has_answered_) return;
    const v1::ReplicateResponse answer = std::move(answer_);
    lock.Release();
    call_.Reply(answer);
  }

  void OnNextReply(const Result<RawReply>& reply) {
    auto next = reply ? reply->Parse<v1::ReplicateResponse>() : cairn::Fail(reply.error());
    absl::ReleasableMutexLock lock(&mu_);
    next_has_answered_ = true;
    if (next.has_value()) {
      *answer_.mutable_next() = *std::move(next);
    } else {
      *answer_.mutable_next_failure() = MakeDetail(next.error());
    }
    if (!stored_) return;
    const Duration wait = SystemClock().Now() - *stored_;
    answer_.set_next_wait_us(static_cast<uint64_t>(wait / std::chrono::microseconds(1)));
    const v1::ReplicateResponse answer = std::move(answer_);
    lock.Release();
    call_.Reply(answer);
  }

 private:
  const ReplicateCall call_;
  absl::Mutex mu_;
  v1::ReplicateResponse answer_ ABSL_GUARDED_BY(mu_);
  std::optional<BootTime> stored_ ABSL_GUARDED_BY(mu_);
  bool next_has_answered_ ABSL_GUARDED_BY(mu_) = false;
};

Status CheckChain(const ReplicationParts& parts, const ReplicateCall& call) {
  const v1::ChunkAddress& chunk = call.request().write().chunk();
  ASSIGN_OR_RETURN(const Assignment assignment,
                   parts.table.CheckLeaseAndEpoch(PgId(chunk.group()), Epoch(chunk.epoch())));
  RETURN_IF_ERROR(CheckSentByPrimary(assignment, OrderedBy(call)));
  const GroupRow& row = *assignment.row;
  const ServerId next(call.request().chain(0).server());
  if (row.IsMember(next) && next != parts.table.self() &&
      static_cast<size_t>(call.request().chain_size()) < row.members.size()) {
    return OkStatus();
  }
  return Status::Error(
      ErrorCode::kInvalidArgument,
      "invalid replication chain (length {}, first server {}) for placement group {}",
      call.request().chain_size(), next, row.id);
}

}  // namespace

ServerId OrderedBy(const ReplicateCall& call) {
  const uint32_t primary = call.request().primary();
  return ServerId(primary != 0 ? primary : call.peer().hello.server());
}

Result<ReplicateCall> RelayWrite(const ReplicationParts& parts, const ReplicateCall& call) {
  RETURN_IF_ERROR(CheckChain(parts, call));
  const v1::ChainHop& next = call.request().chain(0);
  v1::ReplicateRequest request = call.request();
  request.mutable_chain()->erase(request.chain().begin());
  request.set_primary(OrderedBy(call).value);
  request.set_after_epoch(next.after_epoch());
  request.set_after_counter(next.after_counter());
  const auto relayed = std::make_shared<RelayedCall>(call);
  // A silent member must leave this one the time to say that it is not the one to blame.
  const Deadline deadline = Deadline::WithoutProgress(call.deadline().Left() * 3 / 4);
  parts.peers.CallBulkAsync(ServerId(next.server()), v1::CHUNK_REPLICATE, request, call.payload(),
                            deadline,
                            [relayed, alive = call.KeepAlive()](const Result<RawReply>& reply) {
                              relayed->OnNextReply(reply);
                            });
  // The request lives as long as `relayed` does.
  return ReplicateCall(relayed, {relayed, &call.request()});
}

}  // namespace cairn
