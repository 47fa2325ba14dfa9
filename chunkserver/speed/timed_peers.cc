#include "chunkserver/speed/timed_peers.h"

#include <algorithm>
#include <utility>

#include "cairn/v1/chunk.pb.h"

namespace cairn {
namespace {

constexpr size_t kLargestSmallCall = size_t{128} << 10;

// A member that fetches the blocks to install also waits for their source.
bool IsTimed(v1::Method method, const google::protobuf::MessageLite& request) {
  if (method == v1::CHUNK_INSTALL_BLOCKS) {
    const auto* install = dynamic_cast<const v1::InstallBlocksRequest*>(&request);
    return install == nullptr || install->source() == 0;
  }
  return method == v1::CHUNK_REPLICATE || method == v1::CHUNK_SYNC_REPLICA;
}

}  // namespace

TimedPeers::Sent TimedPeers::Begin(ServerId to, v1::Method method,
                                   const google::protobuf::MessageLite& request,
                                   const Payload& payload) const {
  const auto* write =
      method == v1::CHUNK_REPLICATE ? dynamic_cast<const v1::ReplicateRequest*>(&request) : nullptr;
  return {to, payload.size(), write != nullptr && !write->chain().empty(), clock_.Now()};
}

void TimedPeers::End(const Sent& sent, const Result<RawReply>& reply) {
  // Other failures say nothing about speed, and in a chain any member may have been late.
  if (!reply && (sent.is_chained || reply.error().code() != ErrorCode::kDeadlineExceeded)) return;
  auto wait_us = static_cast<uint64_t>((clock_.Now() - sent.time) / std::chrono::microseconds(1));
  if (sent.is_chained) {
    const Result<v1::ReplicateResponse> response = reply->Parse<v1::ReplicateResponse>();
    if (!response) return;
    wait_us -= std::min(wait_us, response->next_wait_us());
  }
  absl::MutexLock lock(&mu_);
  v1::DiskTimes& disk = times_[sent.to];
  v1::CallTimes& times =
      sent.bytes <= kLargestSmallCall ? *disk.mutable_small() : *disk.mutable_large();
  times.set_calls(times.calls() + 1);
  times.set_bytes(times.bytes() + (reply ? sent.bytes : 0));
  times.set_wait_us(times.wait_us() + wait_us);
}

Channel::Callback TimedPeers::Timed(const Sent& sent, Channel::Callback done) {
  return [this, sent, done = std::move(done)](Result<RawReply> reply) {
    End(sent, reply);
    done(std::move(reply));
  };
}

void TimedPeers::CallAsync(ServerId to, v1::Method method,
                           const google::protobuf::MessageLite& request, Payload payload,
                           Deadline deadline, Channel::Callback done) {
  if (IsTimed(method, request)) done = Timed(Begin(to, method, request, payload), std::move(done));
  below_.CallAsync(to, method, request, std::move(payload), deadline, std::move(done));
}

void TimedPeers::CallBulkAsync(ServerId to, v1::Method method,
                               const google::protobuf::MessageLite& request, Payload payload,
                               Deadline deadline, Channel::Callback done) {
  if (IsTimed(method, request)) done = Timed(Begin(to, method, request, payload), std::move(done));
  below_.CallBulkAsync(to, method, request, std::move(payload), deadline, std::move(done));
}

Result<RawReply> TimedPeers::CallRaw(ServerId to, v1::Method method,
                                     const google::protobuf::MessageLite& request, Payload payload,
                                     Deadline deadline, Traffic traffic) {
  const Sent sent = Begin(to, method, request, payload);
  Result<RawReply> reply =
      below_.CallRaw(to, method, request, std::move(payload), deadline, traffic);
  if (IsTimed(method, request)) End(sent, reply);
  return reply;
}

void TimedPeers::MoveTimesTo(v1::ActivityReport& report) {
  absl::MutexLock lock(&mu_);
  for (auto& [server, times] : times_) {
    times.set_server(server.value);
    *report.add_disks() = std::move(times);
  }
  times_.clear();
}

}  // namespace cairn
