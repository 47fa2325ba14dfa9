#include "chunkserver/speed/speed_tester.h"

#include <algorithm>
#include <utility>

#include "chunkserver/speed/per_second.h"
#include "common/await.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr int kMostTestedPeers = 4;
// The peers hear of the test at most a heartbeat later, and this covers their echoes too.
constexpr Duration kOwnTrafficTime = 2 * timing::kChunkHeartbeat;

}  // namespace

SpeedTester::SpeedTester(Parts parts, const Clock& clock)
    : parts_(std::move(parts)), clock_(clock) {}

void SpeedTester::Hear(ServerId self, const v1::HeartbeatResponse& answer) {
  finding_ = answer.has_slow() ? std::optional(answer.slow()) : std::nullopt;
  const v1::SpeedTestOrder& order = answer.speed_test();
  {
    absl::MutexLock lock(&mu_);
    if (result_ && result_->number() != order.number()) result_.reset();
    if (!answer.has_speed_test() || order.number() == last_number_ || running_ || stopping_) return;
    running_ = true;
  }
  last_number_ = order.number();
  thread_.Join();
  thread_ = Thread("speed-test", [this, self, order] { Run(self, order); });
}

void SpeedTester::AddTo(v1::HeartbeatRequest& request) {
  request.set_takes_speed_tests(true);
  if (finding_) *request.mutable_slow() = *finding_;
  absl::MutexLock lock(&mu_);
  if (result_) *request.mutable_speed_test() = *result_;
}

void SpeedTester::Stop() {
  std::shared_ptr<Channel> channel;
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
    channel = std::move(channel_);
  }
  if (channel != nullptr) channel->Close();
  thread_.Join();
}

bool SpeedTester::UseChannel(std::shared_ptr<Channel> channel) {
  absl::MutexLock lock(&mu_);
  if (!stopping_) channel_.swap(channel);
  return !stopping_;
}

void SpeedTester::AwaitStop(Duration time) {
  absl::MutexLock lock(&mu_);
  AwaitUntil(mu_, absl::Condition(&stopping_), Deadline::After(time));
}

void SpeedTester::Run(ServerId self, const v1::SpeedTestOrder& order) {
  const BootTime began = clock_.Now();
  const TrafficCounts traffic = parts_.count_traffic();
  v1::SpeedTestResult result;
  result.set_number(order.number());
  for (int i = 0; i < std::min(order.peers_size(), kMostTestedPeers); ++i) {
    const std::shared_ptr<Channel> channel = parts_.connect(ServerId(order.peers(i)));
    if (channel == nullptr || !UseChannel(channel)) continue;
    if (const std::optional<v1::Speed> speed = MeasureLink(*channel, clock_)) {
      (*result.mutable_links())[order.peers(i)] = *speed;
    }
    channel->Close();
  }
  if (!UseChannel(nullptr)) return;
  parts_.measure_device(result);
  // A link may be so full that the peers get no answer. Only this disk can then say how full.
  if (order.peers().empty()) {
    AwaitStop(std::max(kOwnTrafficTime - (clock_.Now() - began), Duration::zero()));
    const uint64_t bytes = MostTrafficBetween(traffic, parts_.count_traffic());
    (*result.mutable_links())[self.value].set_total(PerSecond(bytes, clock_.Now() - began));
  }
  LOG_INFO("speed test finished result=\"{}\"", result.ShortDebugString());
  {
    absl::MutexLock lock(&mu_);
    result_ = std::move(result);
    running_ = false;
  }
  parts_.has_result();
}

}  // namespace cairn
