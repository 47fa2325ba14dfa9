// Carries out the speed tests that the leader orders of one disk (decision 0036).
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/cluster.pb.h"
#include "chunkserver/speed/link_speed.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/thread.h"
#include "rpc/channel.h"

namespace cairn {

// It has a thread only while a test runs. Hear(), AddTo() and Stop() must not overlap.
class SpeedTester {
 public:
  // These run on the thread of the test.
  struct Parts {
    // Returns a new channel, so that neither test nor writes wait behind the other. May be null.
    std::function<std::shared_ptr<Channel>(ServerId)> connect;
    std::function<void(v1::SpeedTestResult&)> measure_device;
    std::function<TrafficCounts()> count_traffic;
    std::function<void()> has_result;
  };

  SpeedTester(Parts parts, const Clock& clock);
  ~SpeedTester() { Stop(); }

  // Begins the test that the answer orders. While an older one runs, it waits for the next answer.
  void Hear(ServerId self, const v1::HeartbeatResponse& answer);
  // Adds the result, and repeats what the leader has found so that the next leader learns it.
  void AddTo(v1::HeartbeatRequest& request);
  // Ends the calls of a running test, and waits for it.
  void Stop();

 private:
  void Run(ServerId self, const v1::SpeedTestOrder& order);
  void AwaitStop(Duration time);
  // Returns false if the tester is stopping.
  bool UseChannel(std::shared_ptr<Channel> channel);

  const Parts parts_;
  const Clock& clock_;
  std::optional<v1::SlowFinding> finding_;
  uint64_t last_number_ = 0;
  Thread thread_;
  absl::Mutex mu_;  // a leaf
  bool running_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::shared_ptr<Channel> channel_ ABSL_GUARDED_BY(mu_);
  std::optional<v1::SpeedTestResult> result_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
