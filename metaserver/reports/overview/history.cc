#include "metaserver/reports/overview/history.h"

namespace cairn {
namespace {

constexpr int64_t kSecondsPerMinute = 60;

void AppendSample(const v1::HistorySample& sample, size_t kept,
                  std::deque<v1::HistorySample>& ring) {
  while (!ring.empty() && ring.back().time() >= sample.time()) ring.pop_back();
  ring.push_back(sample);
  if (ring.size() > kept) ring.pop_front();
}

}  // namespace

void History::Add(const v1::HistorySample& sample) {
  absl::MutexLock lock(&mu_);
  for (Ring* ring : {&seconds_, &minutes_}) {
    while (!ring->empty() && ring->back().time() > sample.time()) ring->pop_back();
  }
  if (!seconds_.empty()) {
    const int64_t end = (seconds_.back().time() / kSecondsPerMinute + 1) * kSecondsPerMinute;
    if (sample.time() >= end) EndMinute(end);
  }
  AppendSample(sample, kSecondsKept, seconds_);
}

void History::EndMinute(int64_t end) {
  double count = 0;
  double operations = 0;
  double read = 0;
  double written = 0;
  double repaired = 0;
  for (const v1::HistorySample& second : seconds_) {
    if (second.time() < end - kSecondsPerMinute) continue;
    ++count;
    operations += second.rates().operations_per_second();
    read += second.rates().read_bytes_per_second();
    written += second.rates().written_bytes_per_second();
    repaired += second.repair_bytes_per_second();
  }
  if (count == 0) return;
  v1::HistorySample minute;
  minute.set_time(end);
  minute.mutable_rates()->set_operations_per_second(operations / count);
  minute.mutable_rates()->set_read_bytes_per_second(read / count);
  minute.mutable_rates()->set_written_bytes_per_second(written / count);
  minute.set_repair_bytes_per_second(repaired / count);
  AppendSample(minute, kMinutesKept, minutes_);
}

void History::Merge(const v1::GetHistoryResponse& other) {
  absl::MutexLock lock(&mu_);
  for (const auto& sample : other.seconds()) AppendSample(sample, kSecondsKept, seconds_);
  for (const auto& sample : other.minutes()) AppendSample(sample, kMinutesKept, minutes_);
}

v1::GetHistoryResponse History::After(int64_t time) const {
  v1::GetHistoryResponse response;
  absl::MutexLock lock(&mu_);
  if (!seconds_.empty() && time > seconds_.back().time()) time = 0;
  for (const v1::HistorySample& sample : seconds_) {
    if (sample.time() > time) *response.add_seconds() = sample;
  }
  for (const v1::HistorySample& sample : minutes_) {
    if (sample.time() > time) *response.add_minutes() = sample;
  }
  return response;
}

int64_t History::newest() const {
  absl::MutexLock lock(&mu_);
  return seconds_.empty() ? 0 : seconds_.back().time();
}

}  // namespace cairn
