#include "metaserver/placement/disk_ranking.h"

#include <bit>

#include "common/hash.h"

namespace cairn {
namespace {

// One nearer pair outweighs as many farther ones as a group has members.
constexpr int kSameDisk = 1000000;  // Only parts can share one.
constexpr int kSameChunkserver = 10000;
constexpr int kSameHost = 100;
constexpr int kSameRack = 1;

// No disk of this rack is farther from the neighbours than this.
int LeastNearnessIn(const std::string& rack, std::span<const PlacementTarget* const> neighbours) {
  int nearness = 0;
  for (const PlacementTarget* neighbour : neighbours) {
    if (!rack.empty() && neighbour->rack == rack) nearness += kSameRack;
  }
  return nearness;
}

}  // namespace

int NearnessOf(const PlacementTarget& a, const PlacementTarget& b) {
  if (&a == &b) return kSameDisk;
  if (a.chunkserver != ServerId() && a.chunkserver == b.chunkserver) return kSameChunkserver;
  if (!a.host.empty() && a.host == b.host) return kSameHost;
  return !a.rack.empty() && a.rack == b.rack ? kSameRack : 0;
}

void DiskRanking::Set(const PlacementTarget& disk, double load) {
  Rack& rack = racks_[disk.rack];
  if (!rack.empty()) by_first_.erase(*rack.begin());
  const auto [known, is_new] = entries_.try_emplace(disk.id);
  if (!is_new) rack.erase(known->second);
  known->second = {load, MixBits(MixBits(std::bit_cast<uint64_t>(load)) + disk.id.value), &disk};
  rack.insert(known->second);
  by_first_.emplace(*rack.begin(), &rack);
}

DiskRanking::Choice DiskRanking::Best(
    std::span<const PlacementTarget* const> neighbours,
    absl::FunctionRef<bool(const PlacementTarget&)> is_allowed) const {
  const Entry* best = nullptr;
  int best_nearness = 0;
  const auto is_better = [&](int nearness, const Entry& entry) {
    return best == nullptr || nearness < best_nearness ||
           (nearness == best_nearness && entry < *best);
  };
  for (const auto& [first, rack] : by_first_) {
    if (!is_better(0, first)) break;
    const int least = LeastNearnessIn(first.disk->rack, neighbours);
    for (const Entry& entry : *rack) {
      if (!is_better(least, entry)) break;
      if (!is_allowed(*entry.disk)) continue;
      int nearness = 0;
      for (const PlacementTarget* each : neighbours) nearness += NearnessOf(*entry.disk, *each);
      if (!is_better(nearness, entry)) continue;
      best = &entry;
      best_nearness = nearness;
    }
  }
  return {best == nullptr ? nullptr : best->disk, best_nearness};
}

}  // namespace cairn
