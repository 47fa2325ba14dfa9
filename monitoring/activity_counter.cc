#include "monitoring/activity_counter.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "rpc/activity_load.h"

namespace cairn {

void AddRates(const v1::ActivityCounts& counts, uint32_t interval_ms, v1::ActivityRates& rates) {
  if (interval_ms == 0) return;
  const auto per_second = [&](uint64_t count) {
    return static_cast<double>(count) * 1000 / interval_ms;
  };
  rates.set_operations_per_second(rates.operations_per_second() + per_second(counts.operations()));
  rates.set_read_bytes_per_second(rates.read_bytes_per_second() + per_second(counts.read_bytes()));
  rates.set_written_bytes_per_second(rates.written_bytes_per_second() +
                                     per_second(counts.written_bytes()));
}

std::optional<v1::CallLatency> LatencyOf(const v1::ActivityReport& report) {
  if (!report.has_timed_calls()) return std::nullopt;
  v1::CallLatency latency;
  latency.set_calls(report.timed_calls());
  latency.set_mean_us(report.mean_latency_us());
  latency.set_p99_us(report.p99_latency_us());
  latency.set_waiting_calls(report.waiting_calls());
  latency.set_oldest_wait_us(report.oldest_wait_us());
  return latency;
}

void ActivityCounter::Counts::Add(uint64_t read, uint64_t written) {
  ++operations;
  read_bytes += read;
  written_bytes += written;
}

v1::ActivityCounts ActivityCounter::Counts::ToProto() const {
  v1::ActivityCounts counts;
  counts.set_operations(operations);
  counts.set_read_bytes(read_bytes);
  counts.set_written_bytes(written_bytes);
  return counts;
}

void ActivityCounter::Count(InodeId inode, uint64_t read_bytes, uint64_t written_bytes) {
  absl::MutexLock lock(&mu_);
  total_.Add(read_bytes, written_bytes);
  recent_.Add(read_bytes, written_bytes);
  if (inode == InodeId()) return;
  if (by_inode_.size() < kMaxCountedInodes || by_inode_.contains(inode)) {
    by_inode_[inode].Add(read_bytes, written_bytes);
  }
}

void ActivityCounter::CountLatency(Duration latency) {
  absl::MutexLock lock(&mu_);
  latencies_.Add(latency);
}

void ActivityCounter::CountLatencies(const LatencyHistogram& latencies) {
  absl::MutexLock lock(&mu_);
  latencies_.Merge(latencies);
}

void ActivityCounter::EndInterval(BootTime now) {
  last_.Clear();
  last_.set_interval_ms(static_cast<uint32_t>((now - began_) / std::chrono::milliseconds(1)));
  *last_.mutable_recent() = std::exchange(recent_, {}).ToProto();
  began_ = now;
  if (const uint64_t calls = latencies_.count(); calls > 0) {
    constexpr std::chrono::microseconds kUnit(1);
    last_.set_timed_calls(calls);
    last_.set_mean_latency_us(static_cast<uint64_t>(latencies_.total() / kUnit) / calls);
    last_.set_p99_latency_us(static_cast<uint64_t>(latencies_.Percentile(0.99) / kUnit));
    latencies_ = {};
  }

  std::vector<std::pair<InodeId, Counts>> inodes(by_inode_.begin(), by_inode_.end());
  by_inode_.clear();
  if (std::ssize(inodes) > kMaxReportedInodes) {
    const auto load = [](const std::pair<InodeId, Counts>& inode) {
      const Counts& counts = inode.second;
      return ActivityLoad(static_cast<double>(counts.operations),
                          static_cast<double>(counts.read_bytes + counts.written_bytes));
    };
    std::nth_element(inodes.begin(), inodes.begin() + kMaxReportedInodes, inodes.end(),
                     [&](const auto& a, const auto& b) { return load(a) > load(b); });
    inodes.resize(kMaxReportedInodes);
  }
  for (const auto& [inode, counts] : inodes) {
    v1::InodeActivity& reported = *last_.add_inodes();
    reported.set_inode(inode.value);
    *reported.mutable_counts() = counts.ToProto();
  }
}

v1::ActivityReport ActivityCounter::Report() {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  if (now - began_ >= kShortestInterval) EndInterval(now);
  v1::ActivityReport report = last_;
  *report.mutable_total() = total_.ToProto();
  if (!report.has_timed_calls()) report.set_timed_calls(0);
  report.set_version(CAIRN_VERSION);
  return report;
}

v1::ActivityCounts ActivityCounter::Total() const {
  absl::MutexLock lock(&mu_);
  return total_.ToProto();
}

}  // namespace cairn
