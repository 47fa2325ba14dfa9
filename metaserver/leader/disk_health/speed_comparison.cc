#include "metaserver/leader/disk_health/speed_comparison.h"

#include <algorithm>
#include <optional>

#include "common/disk_class.h"

namespace cairn {
namespace {

uint64_t CreditOfPeer(const v1::Speed& speed) {
  return speed.test() > speed.total() / 2 ? speed.total() : 2 * speed.test();
}

SpeedComparison ComparisonOf(v1::SpeedMeasure measure, uint64_t own, const v1::Speed& first,
                             const v1::Speed& second) {
  return {.measure = measure,
          .own = own,
          .peers = std::min(CreditOfPeer(first), CreditOfPeer(second)),
          .peers_total = std::min(first.total(), second.total())};
}

const v1::Speed* FindLink(const TestedDisk& from, const TestedDisk& to) {
  const auto found = from.result.links().find(to.id.value);
  return found == from.result.links().end() ? nullptr : &found->second;
}

std::optional<SpeedComparison> CompareLinks(const TestedDisk& disk, const TestedDisk& first,
                                            const TestedDisk& second) {
  // What two disks of one host send each other crosses no link.
  if (first.host == second.host && first.host != disk.host) return std::nullopt;
  const std::array links = {FindLink(first, disk), FindLink(second, disk), FindLink(first, second),
                            FindLink(second, first), FindLink(disk, disk)};
  if (std::ranges::count(links, nullptr) > 0) return std::nullopt;
  const uint64_t own = std::max({links[0]->total(), links[1]->total(), links[4]->total()});
  return ComparisonOf(v1::SPEED_LINK, own, *links[2], *links[3]);
}

}  // namespace

uint64_t SufficientSpeed(v1::SpeedMeasure measure) {
  if (measure == v1::SPEED_LINK) return uint64_t{32} << 20;
  if (measure == v1::SPEED_READS) return 250;
  return measure == v1::SPEED_FLUSHES ? 50 : 0;
}

bool SpeedComparison::IsSlow() const {
  return own < SufficientSpeed(measure) && own < peers / kSlowDivisor;
}

bool SpeedComparison::HasRecovered() const {
  return own >= SufficientSpeed(measure) || own >= peers_total / kRecoveredDivisor;
}

std::vector<SpeedComparison> CompareSpeeds(const TestedDisk& disk,
                                           const std::array<TestedDisk, 2>& peers) {
  std::vector<SpeedComparison> comparisons;
  if (const auto links = CompareLinks(disk, peers[0], peers[1])) comparisons.push_back(*links);
  if (disk.disk_class == kHddClass &&
      (peers[0].disk_class == kSsdClass || peers[1].disk_class == kSsdClass)) {
    return comparisons;
  }
  const v1::SpeedTestResult& own = disk.result;
  const v1::SpeedTestResult& first = peers[0].result;
  const v1::SpeedTestResult& second = peers[1].result;
  if (own.has_reads() && first.has_reads() && second.has_reads()) {
    comparisons.push_back(
        ComparisonOf(v1::SPEED_READS, own.reads().total(), first.reads(), second.reads()));
    // A device that holds little seeks less, and may answer from a cache of its own.
    const uint64_t most_stored = std::max(first.stored_bytes(), second.stored_bytes());
    if (most_stored < own.stored_bytes() / 2) comparisons.back().peers = 0;
  }
  if (own.has_flushes() && first.has_flushes() && second.has_flushes()) {
    comparisons.push_back(
        ComparisonOf(v1::SPEED_FLUSHES, own.flushes().total(), first.flushes(), second.flushes()));
  }
  return comparisons;
}

}  // namespace cairn
