#include "metaserver/leader/disk_health/slow_disks.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/hash.h"

namespace cairn {
namespace {

constexpr Duration kTakesPartWithin = std::chrono::seconds(2);  // of its last heartbeat
constexpr Duration kLongestSpeedTest = std::chrono::seconds(15);
constexpr Duration kSuspicionLasts = std::chrono::seconds(20);
// A test would take from a busy disk's link, and one that serves this much is not worth testing.
// Its heartbeats need a while to show that.
constexpr uint64_t kMuchBytesPerMs = (uint64_t{16} << 20) / 1000;
// On slower links, this part of their measured speed in both directions is much.
constexpr uint64_t kBusyLinkDivisor = 3;
constexpr Duration kLinkSpeedLasts = std::chrono::minutes(1);
constexpr Duration kSuspicionSettles = std::chrono::milliseconds(1500);
// A disk that stays suspect although it tests well is tested ever less often.
constexpr Duration kShortestRest = std::chrono::seconds(3);
constexpr Duration kLongestRest = std::chrono::seconds(48);
// A slow disk is tested again after this part of the time that it has been slow.
constexpr int kRetestDivisor = 8;
constexpr Duration kEarliestRetest = std::chrono::seconds(5);
constexpr Duration kLatestRetest = std::chrono::seconds(60);
constexpr uint64_t kLongestSlowMs = uint64_t{1} << 40;  // It still fits a Duration.

// A disk whose copies have moved away has nothing to seek, so only a refill shows whether it reads
// well again. That is costly, and must soon become rare.
Duration TrialAfter(uint32_t relapses, v1::SpeedMeasure measure) {
  const uint32_t doublings = measure == v1::SPEED_READS ? 4 * relapses : relapses;
  return std::min<Duration>(SlowDisks::kShortestTrial * (1 << doublings), SlowDisks::kLongestTrial);
}

bool ServesMuch(const v1::ActivityReport& activity, uint64_t link_speed) {
  const uint64_t bytes =
      std::max(activity.recent().read_bytes(), activity.recent().written_bytes());
  return bytes >
         std::min(kMuchBytesPerMs, link_speed / kBusyLinkDivisor / 1000) * activity.interval_ms();
}

const SpeedComparison* FindSlow(const std::vector<SpeedComparison>& comparisons) {
  const auto found = std::ranges::find_if(comparisons, &SpeedComparison::IsSlow);
  return found == comparisons.end() ? nullptr : &*found;
}

}  // namespace

bool SlowDisks::Disk::IsPresent(BootTime now) const {
  return now - heard <= kTakesPartWithin;
}

bool SlowDisks::Disk::IsSuspect(BootTime now) const {
  return suspicion > 0 && now - suspected <= kSuspicionLasts;
}

void SlowDisks::Disk::BecomeSlow(const SpeedComparison& shown, BootTime now) {
  if (slow) return;
  const Duration memory = shown.measure == v1::SPEED_READS ? kLongestTrial : kRelapseWithin;
  const bool is_relapse = taken_back && now - *taken_back <= memory;
  relapses = is_relapse ? std::min(relapses + 1, kMostRelapses) : 0;
  slow = Slow{shown, now, now, std::nullopt};
  slow_tests = 0;
  next_test = now + kEarliestRetest;
}

void SlowDisks::NoteHeartbeat(const v1::HeartbeatRequest& request, const DiskSite& site,
                              BootTime now) {
  const ServerId id(request.server());
  NoteWaits(WaitTimes::Caller::kDisk, request.activity(), now);
  if (!request.takes_speed_tests()) {
    disks_.erase(id);
    waits_.Forget(id);
    return;
  }
  const auto [entry, is_new] = disks_.try_emplace(id);
  Disk& disk = entry->second;
  disk.site = site;
  disk.heard = now;
  disk.serves_much =
      ServesMuch(request.activity(), now < link_speed_until_ ? link_speed_ : UINT64_MAX);
  const v1::SlowFinding& told = request.slow();
  if (is_new && SufficientSpeed(told.measure()) > 0) {
    const Duration age = std::chrono::milliseconds(std::min(told.slow_ms(), kLongestSlowMs));
    disk.slow = Slow{{told.measure(), told.own(), told.peers()}, now + -age, now, std::nullopt};
    disk.relapses = std::min(told.relapses(), kMostRelapses);
  }
  if (!request.has_speed_test()) return;
  TakeResult(id, request.speed_test());
  Tick(now);
}

void SlowDisks::NoteWaits(WaitTimes::Caller caller, const v1::ActivityReport& report,
                          BootTime now) {
  for (const v1::DiskTimes& times : report.disks()) {
    if (!disks_.contains(ServerId(times.server()))) continue;
    waits_.Note(caller, times, now);
    has_new_waits_ = true;
  }
}

void SlowDisks::TakeResult(ServerId disk, const v1::SpeedTestResult& result) {
  if (!test_ || test_->number != result.number() || test_->awaited.erase(disk) == 0) return;
  if (test_->disk.id == disk) test_->disk.result = result;
  for (TestedDisk& peer : test_->peers) {
    if (peer.id == disk) peer.result = result;
  }
}

bool SlowDisks::IsOver(const Test& test, BootTime now) const {
  const auto may_report = [&](ServerId id) {
    const auto found = disks_.find(id);
    return found != disks_.end() && found->second.IsPresent(now);
  };
  return now - test.began > kLongestSpeedTest || std::ranges::none_of(test.awaited, may_report);
}

void SlowDisks::Tick(BootTime now) {
  if (test_ && IsOver(*test_, now)) {
    const ServerId id = test_->disk.id;
    const std::vector<SpeedComparison> comparisons = CompareSpeeds(test_->disk, test_->peers);
    test_.reset();
    if (const auto found = disks_.find(id); found != disks_.end()) {
      found->second.slow ? JudgeSlow(id, comparisons, now) : JudgeSuspect(id, comparisons, now);
    }
  }
  if (std::exchange(has_new_waits_, false)) {
    for (const auto& [id, suspicion] : waits_.Suspects(now)) {
      Disk& disk = disks_.at(id);
      if (!disk.IsSuspect(now)) disk.first_suspected = now;
      disk.suspicion = suspicion;
      disk.suspected = now;
    }
  }
  for (auto& [id, disk] : disks_) {
    if (disk.slow &&
        now - disk.slow->confirmed >
            std::max(kFindingLasts, TrialAfter(disk.relapses, disk.slow->shown.measure))) {
      TakeBack(id, now);
    }
    if (disk.serves_much && disk.slow_tests == 0) disk.suspicion = 0;
    if (!disk.IsSuspect(now)) disk.slow_tests = 0;
  }
  if (!test_) BeginTest(now);
}

void SlowDisks::JudgeSuspect(ServerId id, const std::vector<SpeedComparison>& comparisons,
                             BootTime now) {
  Disk& disk = disks_.at(id);
  if (comparisons.empty()) {
    disk.next_test = now + kShortestRest;
    return;
  }
  if (const SpeedComparison* shown = FindSlow(comparisons)) {
    // Callers may avoid it by now, so the test keeps the suspicion alive.
    disk.suspicion = std::max(disk.suspicion, 1.0);
    disk.suspected = now;
    if (++disk.slow_tests < kSlowTestsInARow) return;
    const std::vector<ServerId> sharing = DisksThatShare(id, shown->measure);
    if (HasRoomForSlow(sharing, now)) {
      for (const ServerId each : sharing) disks_.at(each).BecomeSlow(*shown, now);
      return;
    }
  }
  if (const SpeedComparison& link = comparisons.front(); link.measure == v1::SPEED_LINK) {
    link_speed_ = std::max(link.own, link.peers_total);
    link_speed_until_ = now + kLinkSpeedLasts;
  }
  const bool stays_suspect = now - disk.next_test <= kSuspicionLasts;
  disk.rest =
      std::clamp(stays_suspect ? 2 * disk.rest : kShortestRest, kShortestRest, kLongestRest);
  disk.next_test = now + disk.rest;
  disk.suspicion = 0;
  disk.slow_tests = 0;
  waits_.Forget(id);
}

void SlowDisks::JudgeSlow(ServerId id, const std::vector<SpeedComparison>& comparisons,
                          BootTime now) {
  Disk& disk = disks_.at(id);
  if (!disk.slow) return;
  Slow& slow = *disk.slow;
  const v1::SpeedMeasure measure = slow.shown.measure;
  const auto same = std::ranges::find(comparisons, measure, &SpeedComparison::measure);
  const Duration trial = TrialAfter(disk.relapses, measure);
  Duration pause = (now - slow.since) / kRetestDivisor;
  if (const SpeedComparison* shown = FindSlow(comparisons)) {
    for (const ServerId each : DisksThatShare(id, shown->measure)) {
      if (shown->measure == measure) disks_.at(each).BecomeSlow(*shown, now);
      std::optional<Slow>& other = disks_.at(each).slow;
      if (other) other = Slow{*shown, other->since, now, std::nullopt};
    }
  } else if (same != comparisons.end() && !same->HasRecovered()) {
    slow.good_since.reset();
  } else if (same != comparisons.end()) {
    if (!slow.good_since) slow.good_since = now;
    if (now - *slow.good_since >= trial) return TakeBack(id, now);
    pause = trial / 3;
  }
  disk.next_test = now + std::clamp(pause, kEarliestRetest, kLatestRetest);
}

std::vector<ServerId> SlowDisks::DisksThatShare(ServerId id, v1::SpeedMeasure measure) const {
  if (measure != v1::SPEED_LINK) return {id};
  std::vector<ServerId> sharing;
  for (const auto& [each, disk] : disks_) {
    if (disk.site.chunkserver == disks_.at(id).site.chunkserver) sharing.push_back(each);
  }
  return sharing;
}

// Where many disks are slow, the cluster has two kinds of them, and needs both.
bool SlowDisks::HasRoomForSlow(const std::vector<ServerId>& found, BootTime now) const {
  const size_t more = found.size();
  size_t present = 0;
  size_t slow = 0;
  for (const auto& [id, disk] : disks_) {
    if (!disk.IsPresent(now)) continue;
    ++present;
    if (disk.slow && std::ranges::count(found, id) == 0) ++slow;
  }
  return slow == 0 ? 2 * more < present : 3 * (slow + more) <= present;
}

void SlowDisks::TakeBack(ServerId id, BootTime now) {
  Disk& disk = disks_.at(id);
  disk.slow.reset();
  disk.taken_back = now;
  disk.suspicion = 0;
  disk.next_test = now;
  waits_.Forget(id);
}

// A case that has begun goes on. Otherwise suspects and slow disks take turns.
std::optional<ServerId> SlowDisks::ChooseDisk(BootTime now) const {
  std::optional<std::tuple<int, bool, double, Duration>> best;
  std::optional<ServerId> chosen;
  for (const auto& [id, disk] : disks_) {
    const bool is_slow = disk.slow.has_value();
    const bool is_suspect = disk.IsSuspect(now) && now - disk.first_suspected >= kSuspicionSettles;
    if (!is_slow && !is_suspect) continue;
    if (!disk.IsPresent(now) || now < disk.next_test) continue;
    const std::tuple rank(disk.slow_tests, is_slow != last_tested_was_slow_,
                          is_slow ? 0 : disk.suspicion, now - disk.next_test);
    if (best && rank <= *best) continue;
    best = rank;
    chosen = id;
  }
  return chosen;
}

// A peer in the same rack does not blame the disk for the link between racks. Among equals, each
// test has other peers.
std::optional<ServerId> SlowDisks::ChoosePeer(const std::vector<ServerId>& chosen,
                                              BootTime now) const {
  std::optional<std::tuple<int, int, bool, bool, bool, uint64_t>> best;
  std::optional<ServerId> peer;
  const DiskSite& site = disks_.at(chosen.front()).site;
  for (const auto& [id, disk] : disks_) {
    if (disk.slow || !disk.IsPresent(now) || std::ranges::count(chosen, id) > 0) continue;
    int same_chunkserver = 0;
    int same_host = 0;
    for (const ServerId other : chosen) {
      same_chunkserver += disks_.at(other).site.chunkserver == disk.site.chunkserver ? 1 : 0;
      same_host += disks_.at(other).site.host == disk.site.host ? 1 : 0;
    }
    const std::tuple rank(same_chunkserver, same_host, disk.site.disk_class != site.disk_class,
                          disk.site.rack != site.rack, disk.IsSuspect(now),
                          MixBits(MixBits(last_number_) + id.value));
    if (best && rank >= *best) continue;
    best = rank;
    peer = id;
  }
  return peer;
}

void SlowDisks::BeginTest(BootTime now) {
  const std::optional<ServerId> id = ChooseDisk(now);
  if (!id) return;
  std::vector<ServerId> chosen = {*id};
  while (chosen.size() < 3) {
    const std::optional<ServerId> peer = ChoosePeer(chosen, now);
    if (!peer) return;
    chosen.push_back(*peer);
  }
  const auto tested = [&](ServerId each) {
    return TestedDisk{each, disks_.at(each).site.host, {}, disks_.at(each).site.disk_class};
  };
  // The time keeps the numbers of different leaders apart.
  last_number_ = std::max(last_number_ + 1, static_cast<uint64_t>(now.since_boot.count()));
  last_tested_was_slow_ = disks_.at(*id).slow.has_value();
  test_ = Test{.number = last_number_,
               .began = now,
               .disk = tested(chosen[0]),
               .peers = {tested(chosen[1]), tested(chosen[2])},
               .awaited = {chosen.begin(), chosen.end()}};
}

void SlowDisks::Tell(ServerId disk, BootTime now, v1::HeartbeatResponse& response) const {
  if (std::optional<v1::SlowFinding> finding = FindingOf(disk, now)) {
    *response.mutable_slow() = *std::move(finding);
  }
  if (!test_ || !test_->awaited.contains(disk)) return;
  v1::SpeedTestOrder& order = *response.mutable_speed_test();
  order.set_number(test_->number);
  if (disk == test_->disk.id) return;
  order.add_peers(test_->disk.id.value);
  order.add_peers(test_->peers[test_->peers[0].id == disk ? 1 : 0].id.value);
}

std::optional<v1::SlowFinding> SlowDisks::FindingOf(ServerId disk, BootTime now) const {
  const auto found = disks_.find(disk);
  if (found == disks_.end()) return std::nullopt;
  const std::optional<Slow>& slow = found->second.slow;
  if (!slow) return std::nullopt;
  v1::SlowFinding finding;
  finding.set_measure(slow->shown.measure);
  finding.set_own(slow->shown.own);
  finding.set_peers(slow->shown.peers);
  finding.set_slow_ms(static_cast<uint64_t>((now - slow->since) / std::chrono::milliseconds(1)));
  finding.set_relapses(found->second.relapses);
  return finding;
}

std::set<ServerId> SlowDisks::List() const {
  std::set<ServerId> slow;
  for (const auto& [id, disk] : disks_) {
    if (disk.slow) slow.insert(id);
  }
  return slow;
}

}  // namespace cairn
