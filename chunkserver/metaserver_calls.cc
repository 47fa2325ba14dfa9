#include "chunkserver/metaserver_calls.h"

#include <algorithm>
#include <utility>

#include "common/backoff.h"
#include "common/logging.h"
#include "rpc/refusal_log.h"

namespace cairn {
namespace {

// Three that hang must leave time for a fourth within a heartbeat's second.
constexpr Duration kPatience = std::chrono::milliseconds(250);
constexpr int kSharesOfHeartbeat = 4;  // Frames get one share of its time, and gRPC the rest.

}  // namespace

MetaserverCalls::MetaserverCalls(const std::vector<Address>& addresses,
                                 std::shared_ptr<const TlsContext> tls, const Clock& clock,
                                 size_t disks)
    : tls_(std::move(tls)),
      route_(tls_, clock),
      batcher_(disks, clock),
      finder_(addresses, LeaderFinder::Port::kGrpc) {}

std::vector<Address> MetaserverCalls::InOrder() {
  absl::MutexLock lock(&mu_);
  LeaderFinder::Round round;
  round.previous = preferred_;
  round.previous_answers = true;
  round.asks_hung = true;
  while (const auto next = finder_.Next(round, SystemClock().Now())) round.asked.push_back(*next);
  return round.asked;
}

std::shared_ptr<GrpcChannel> MetaserverCalls::ChannelTo(const Address& address) {
  absl::MutexLock lock(&mu_);
  for (const auto& [known, channel] : channels_) {
    if (known == address) return channel;
  }
  return channels_.emplace_back(address, GrpcChannel::Make(address, tls_)).second;
}

Status MetaserverCalls::Ask(const Address& address, const std::string& method,
                            const google::protobuf::MessageLite& request,
                            google::protobuf::MessageLite& response, Deadline deadline) {
  Status status = ChannelTo(address)->Call(method, request, response, deadline);
  if (IsHandshakeRefusal(status.code())) {
    // The server keeps trying: another metaserver may accept it, or a certificate may be replaced.
    LogRefusal("connection to a metaserver failed cause=" + status.message());
    status = Status(ErrorCode::kUnavailable, status.message());
  }
  absl::MutexLock lock(&mu_);
  if (status.code() == ErrorCode::kDeadlineExceeded) {
    finder_.Hangs(address, SystemClock().Now());
  } else {
    finder_.Responds(address);
  }
  if (!IsTransient(status.code())) preferred_ = address;
  return status;
}

Status MetaserverCalls::Call(const std::string& method,
                             const google::protobuf::MessageLite& request,
                             google::protobuf::MessageLite& response, Deadline deadline) {
  Status status;
  std::vector<Address> hung;
  const std::vector<Address> order = InOrder();
  const Duration share =
      std::max<Duration>(kPatience, deadline.Left() / static_cast<int64_t>(order.size()));
  for (const Address& address : order) {
    status = Ask(address, method, request, response,
                 Deadline::After(std::min(share, deadline.Left())));
    if (!IsTransient(status.code())) return status;
    if (status.code() == ErrorCode::kDeadlineExceeded) hung.push_back(address);
  }
  // One that leads may only have been slow.
  for (size_t i = 0; i < hung.size() && !deadline.Passed(); ++i) {
    const auto rest = deadline.Left() / static_cast<int64_t>(hung.size() - i);
    status = Ask(hung[i], method, request, response, Deadline::After(rest));
    if (!IsTransient(status.code())) return status;
  }
  return status;
}

Result<v1::HeartbeatResponse> MetaserverCalls::HeartbeatByFrames(
    Channel& leader, const v1::HeartbeatRequest& request, Deadline deadline) {
  Address grpc_of_leader;  // Another disk may find a new leader meanwhile.
  {
    absl::MutexLock lock(&mu_);
    grpc_of_leader = preferred_;
  }
  auto reply = batcher_.Send(leader, request, deadline);
  if (reply.has_value()) return reply;
  LOG_DEBUG("retrying the heartbeat over gRPC reason={}", reply.error());
  absl::MutexLock lock(&mu_);
  if (deadline.Passed()) finder_.Hangs(grpc_of_leader, SystemClock().Now());
  return reply;
}

Status MetaserverCalls::Heartbeat(const v1::HeartbeatRequest& request,
                                  v1::HeartbeatResponse& response, Deadline deadline) {
  const std::shared_ptr<Channel> leader = route_.Get();
  if (leader != nullptr) {
    const Deadline share = Deadline::WithoutProgress(deadline.Left() / kSharesOfHeartbeat);
    if (auto reply = HeartbeatByFrames(*leader, request, share)) {
      response = *std::move(reply);
      batcher_.NoteAnswer(response);
      return OkStatus();
    }
  }
  RETURN_IF_ERROR(MetaserverCaller::Heartbeat(request, response, deadline));
  route_.Learn(response, leader.get());
  batcher_.NoteAnswer(response);
  return OkStatus();
}

void MetaserverCalls::Learn(const MetaserverList& members) {
  absl::MutexLock lock(&mu_);
  finder_.SetMembers(members);
  std::erase_if(channels_, [this](const auto& entry) {
    mu_.AssertHeld();
    return !finder_.Knows(entry.first);
  });
}

}  // namespace cairn
