// Measures how long other disks take for the writes that this one sends them (decision 0036).
#pragma once

#include <cstddef>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "chunkserver/replication/peers/peers.h"
#include "common/clock.h"

namespace cairn {

// It passes every call on unchanged. Thread-safe.
class TimedPeers final : public Peers {
 public:
  // Both must outlive it, and it must outlive the calls.
  TimedPeers(Peers& below, const Clock& clock) : below_(below), clock_(clock) {}

  void CallAsync(ServerId to, v1::Method method, const google::protobuf::MessageLite& request,
                 Payload payload, Deadline deadline, Channel::Callback done) override;
  void CallBulkAsync(ServerId to, v1::Method method, const google::protobuf::MessageLite& request,
                     Payload payload, Deadline deadline, Channel::Callback done) override;
  Result<RawReply> CallRaw(ServerId to, v1::Method method,
                           const google::protobuf::MessageLite& request, Payload payload,
                           Deadline deadline, Traffic traffic) override;

  // Adds the calls that have ended since the last time.
  void MoveTimesTo(v1::ActivityReport& report);

 private:
  struct Sent {
    ServerId to;
    size_t bytes = 0;
    bool is_chained = false;  // Its answer waits for further members.
    BootTime time;
  };

  Sent Begin(ServerId to, v1::Method method, const google::protobuf::MessageLite& request,
             const Payload& payload) const;
  void End(const Sent& sent, const Result<RawReply>& reply);
  Channel::Callback Timed(const Sent& sent, Channel::Callback done);

  Peers& below_;
  const Clock& clock_;
  absl::Mutex mu_;  // a leaf
  std::map<ServerId, v1::DiskTimes> times_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
