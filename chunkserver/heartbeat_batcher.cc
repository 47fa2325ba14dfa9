#include "chunkserver/heartbeat_batcher.h"

#include <optional>
#include <utility>

#include "common/await.h"
#include "common/backoff.h"
#include "common/cluster_version.h"

namespace cairn {

struct HeartbeatBatcher::Batch {
  v1::HeartbeatsRequest request;
  std::optional<Result<v1::HeartbeatsResponse>> reply;
};

void HeartbeatBatcher::NoteAnswer(const v1::HeartbeatResponse& answer) {
  batches_ = disks_ > 1 && answer.cluster_version() >= kLargeMapClusterVersion;
}

Duration HeartbeatBatcher::SinceLastBeat() const {
  return clock_.Now().since_boot % timing::kChunkHeartbeat;
}

Duration HeartbeatBatcher::UntilNextBeat() const {
  return timing::kChunkHeartbeat - (batches_ ? SinceLastBeat() : Duration::zero());
}

Result<v1::HeartbeatResponse> HeartbeatBatcher::Send(Channel& leader,
                                                     const v1::HeartbeatRequest& request,
                                                     Deadline deadline) {
  if (batches_ && SinceLastBeat() < gather_time_) {
    ASSIGN_OR_RETURN(v1::HeartbeatsResponse::Answer answer, SendInBatch(leader, request, deadline));
    if (answer.has_response()) return std::move(*answer.mutable_response());
  }
  return leader.Call<v1::HeartbeatResponse>(v1::CLUSTER_HEARTBEAT, request, deadline);
}

// The first disk to come sends the batch.
Result<v1::HeartbeatsResponse::Answer> HeartbeatBatcher::SendInBatch(
    Channel& leader, const v1::HeartbeatRequest& request, Deadline deadline) {
  mu_.Lock();
  if (open_ == nullptr) open_ = std::make_shared<Batch>();
  const std::shared_ptr<Batch> batch = open_;
  const int place = batch->request.heartbeats_size();
  *batch->request.add_heartbeats() = request;
  if (place == 0) {
    const auto has_all = [&] {
      return batch->request.heartbeats_size() >= static_cast<int>(disks_);
    };
    AwaitUntil(mu_, has_all, Earlier(deadline, gather_time_ - SinceLastBeat()));
    open_ = nullptr;
    mu_.Unlock();
    auto reply =
        leader.Call<v1::HeartbeatsResponse>(v1::CLUSTER_HEARTBEATS, batch->request, deadline);
    mu_.Lock();
    batch->reply = std::move(reply);
  }
  AwaitUntil(mu_, [&] { return batch->reply.has_value(); }, deadline);
  const bool has_reply = batch->reply.has_value();
  mu_.Unlock();
  if (!has_reply) return Fail(ErrorCode::kDeadlineExceeded, "the heartbeats timed out");
  // The reply stays as it is from here on.
  const Result<v1::HeartbeatsResponse>& reply = batch->reply.value();
  RETURN_IF_ERROR(reply);
  return place < reply->answers_size() ? reply->answers(place) : v1::HeartbeatsResponse::Answer();
}

}  // namespace cairn
