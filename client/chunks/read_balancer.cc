#include "client/chunks/read_balancer.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace cairn::client {
namespace {

constexpr int64_t kMibBytes = 1 << 20;

// A small read costs a disk a seek, in which it could have sent about this much.
uint64_t LoadOfRead(uint32_t length) {
  return std::max<uint64_t>(length, 256u << 10);
}

bool IsBulkRead(uint32_t length) {
  return TrafficOf(length) == Traffic::kBulk;
}

bool ContinuesStripe(const ReadRange& last, const ReadRange& next) {
  return last.chunk == next.chunk && last.offset + last.length == next.offset &&
         next.offset % ReadBalancer::kStripeBytes != 0;
}

void AddToAverage(Duration& average, Duration sample) {
  average += (sample - average) / 8;
}

uint64_t MicrosecondsOf(Duration time) {
  return static_cast<uint64_t>(time / std::chrono::microseconds(1));
}

}  // namespace

ReadBalancer::Queue& ReadBalancer::QueueOf(Disk& disk, uint32_t length) {
  return disk.queues[IsBulkRead(length) ? 1 : 0];
}

void ReadBalancer::Rank(std::vector<Copy>& copies, const ReadRange& range) const {
  if (copies.size() < 2) return;
  const BootTime now = clock_.Now();
  const Disk unused;
  absl::MutexLock lock(&mu_);
  const auto until = primary_until_.find(copies.front().route.group);
  const bool wants_primary = until != primary_until_.end() && now < until->second;
  const uint64_t bias = bulk_bytes_ > kPrimaryBiasBytes ? 0 : kPrimaryBiasBytes;
  const auto rank = [&](const Copy& copy) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    const auto known = disks_.find(copy.route.server);
    const Disk& disk = known == disks_.end() ? unused : known->second;
    // Copies on this host share its processors and its cache, so spreading reads gains nothing.
    const bool spreads = copy.distance != Distance::kOwnHost;
    const uint64_t load = spreads ? disk.load_bytes : 0;
    // A disk on this host would decode through the mount's own link, and one that keeps a stripe
    // would decode all of it.
    const Distance distance = copy.decodes ? Distance::kFar : copy.distance;
    return std::tuple(copy.is_slow || disk.late_calls > 0 || now < disk.penalty_end,
                      copy.decodes || (wants_primary && !copy.is_primary), distance,
                      spreads && !copy.decodes && !ContinuesStripe(disk.last_read, range),
                      load + (copy.is_primary ? 0 : bias), !copy.is_primary);
  };
  std::ranges::sort(copies, {}, rank);
}

void ReadBalancer::PreferPrimary(PgId group) {
  const BootTime until = clock_.Now() + kCommitMarkDelay;
  absl::MutexLock lock(&mu_);
  primary_until_[group] = until;
}

void ReadBalancer::CountBusyTime(Queue& queue, BootTime now) {
  const Duration busy = queue.calls > 0 ? now - queue.counted : Duration::zero();
  queue.times.set_busy_us(queue.times.busy_us() + MicrosecondsOf(busy));
  queue.counted = now;
}

ReadBalancer::Call ReadBalancer::Begin(const Copy& copy, const ReadRange& range) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  Disk& disk = disks_[copy.route.server];
  disk.load_bytes += LoadOfRead(range.length);
  disk.last_read = range;
  Queue& queue = QueueOf(disk, range.length);
  CountBusyTime(queue, now);
  if (queue.calls++ == 0) queue.progress = now;
  if (IsBulkRead(range.length)) {
    bulk_bytes_ += range.length;
    queue.bytes += range.length;
    if (queue.calls == 1) ++bulk_disks_;
    if (remote_bulk_bytes_ == 0) meter_.Resume(now);
    if (copy.distance != Distance::kOwnHost) remote_bulk_bytes_ += range.length;
  }
  return {copy.route.server, copy.distance == Distance::kOwnHost, range.length, now};
}

void ReadBalancer::End(const Call& call, Outcome outcome) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  Disk& disk = disks_[call.server];
  Queue& queue = QueueOf(disk, call.length);
  const bool was_late = call.sent < disk.penalized;
  if (outcome == Outcome::kAnswered && !was_late) Learn(call, queue, now);
  if (outcome == Outcome::kUnreachable || was_late) {
    Penalize(disk, call, now);
    disk.late_calls = std::max(disk.late_calls - 1, 0);
  }
  CountBusyTime(queue, now);
  if (outcome != Outcome::kRefused) {
    queue.times.set_calls(queue.times.calls() + 1);
    queue.times.set_wait_us(queue.times.wait_us() + MicrosecondsOf(now - call.sent));
  }
  if (outcome == Outcome::kAnswered) queue.times.set_bytes(queue.times.bytes() + call.length);
  queue.progress = now;
  --queue.calls;
  disk.load_bytes -= LoadOfRead(call.length);
  if (IsBulkRead(call.length)) {
    bulk_bytes_ -= call.length;
    queue.bytes -= call.length;
    if (queue.calls == 0) --bulk_disks_;
    if (call.on_own_host) return;
    const bool is_saturated = remote_bulk_bytes_ >= PrefetchLimit() / 2;
    if (outcome == Outcome::kAnswered) meter_.Add(call.length, now, is_saturated);
    remote_bulk_bytes_ -= call.length;
  }
}

// Large reads queue up on purpose, so their latency says nothing. The gap between two answers does,
// and it grows with the number of disks that share the mount's link.
void ReadBalancer::Learn(const Call& call, const Queue& queue, BootTime now) {
  if (!IsBulkRead(call.length)) return AddToAverage(small_latency_, now - call.sent);
  const Duration per_mib = (now - queue.progress) / bulk_disks_ * kMibBytes / call.length;
  AddToAverage(time_per_mib_, per_mib);
  if (!call.on_own_host) AddToAverage(remote_time_per_mib_, per_mib);
}

// The penalty runs from the end of the last late call, because until then the disk is still at
// them.
void ReadBalancer::Penalize(Disk& disk, const Call& call, BootTime now) {
  if (call.sent >= disk.penalized) {
    const bool is_again = disk.penalty > Duration::zero() && now < disk.penalty_end + kMaxPenalty;
    disk.penalty = is_again ? std::min(2 * disk.penalty, kMaxPenalty) : kFirstPenalty;
    disk.penalized = now + Duration(1);
    disk.late_calls = disk.queues[0].calls + disk.queues[1].calls;
  }
  disk.penalty_end = now + disk.penalty;
}

// While other disks keep the mount's link busy, a second request would only take their place. TCP
// also lets one connection of a full link stand still for a while.
Duration ReadBalancer::Patience(const Call& call) const {
  absl::MutexLock lock(&mu_);
  const Disk& disk = disks_.at(call.server);
  BootTime since = call.sent;
  Duration usual = 4 * small_latency_;
  if (IsBulkRead(call.length)) {
    const Queue& queue = disk.queues[1];
    const auto others_mib = static_cast<int64_t>((bulk_bytes_ - queue.bytes) / kMibBytes);
    since = queue.progress;
    usual =
        3 * time_per_mib_ * bulk_disks_ + std::min(time_per_mib_ * others_mib, kMaxExtraPatience);
  }
  return std::max(since + std::max(usual, kMinPatience) - clock_.Now(), Duration::zero());
}

Duration ReadBalancer::PatienceForCell(const Call& call) const {
  if (!IsBulkRead(call.length)) return Patience(call);
  absl::MutexLock lock(&mu_);
  const BootTime since = disks_.at(call.server).queues[1].progress;
  const Duration usual = 3 * time_per_mib_ * bulk_disks_ * call.length / kMibBytes;
  return std::max(since + std::max(usual, kMinPatience) - clock_.Now(), Duration::zero());
}

void ReadBalancer::NoteOvertaken(const Call& call) {
  absl::MutexLock lock(&mu_);
  Disk& disk = disks_[call.server];
  ++disk.overtaken;
  Penalize(disk, call, clock_.Now());
}

uint64_t ReadBalancer::PrefetchLimit() const {
  return std::max(meter_.BytesIn(kPrefetchTime), kMinPrefetchBytes);
}

bool ReadBalancer::MayPrefetch() const {
  absl::MutexLock lock(&mu_);
  return remote_bulk_bytes_ < PrefetchLimit();
}

bool ReadBalancer::TryBeginHedge() {
  absl::MutexLock lock(&mu_);
  if (hedges_ >= kMinHedges + meter_.BytesIn(kHedgeTime) / kMibBytes) return false;
  ++hedges_;
  return true;
}

void ReadBalancer::EndHedge() {
  absl::MutexLock lock(&mu_);
  --hedges_;
}

uint64_t ReadBalancer::ReadAheadBytes() const {
  absl::MutexLock lock(&mu_);
  const int64_t mib = std::chrono::seconds(1) / std::max(remote_time_per_mib_, Duration(1));
  return std::clamp(static_cast<uint64_t>(mib * kMibBytes), kMinReadAheadBytes, kMaxReadAheadBytes);
}

void ReadBalancer::Report(v1::ActivityReport& report) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  for (auto& [server, disk] : disks_) {
    for (Queue& queue : disk.queues) CountBusyTime(queue, now);
    auto& [small, large] = disk.queues;
    if (small.times.busy_us() + large.times.busy_us() + disk.overtaken == 0) continue;
    v1::DiskTimes& times = *report.add_disks();
    times.set_server(server.value);
    *times.mutable_small() = std::exchange(small.times, {});
    *times.mutable_large() = std::exchange(large.times, {});
    times.set_overtaken(std::exchange(disk.overtaken, 0));
  }
}

}  // namespace cairn::client
