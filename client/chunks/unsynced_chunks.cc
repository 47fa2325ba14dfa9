#include "client/chunks/unsynced_chunks.h"

#include <algorithm>

namespace cairn::client {
namespace {

// Splits the run that contains `index`, so that a new run begins there.
void SplitRunAt(UnsyncedChunks::Runs& runs, uint64_t index) {
  auto it = runs.lower_bound(index);
  if (it == runs.begin()) return;
  --it;
  if (it->second.end <= index) return;
  runs.emplace(index, it->second);
  it->second.end = index;
}

// Merges adjacent runs in [first, end] that have the same epoch.
void MergeRuns(UnsyncedChunks::Runs& runs, uint64_t first, uint64_t end) {
  auto it = runs.lower_bound(first);
  if (it != runs.begin()) --it;
  while (it != runs.end() && it->first <= end) {
    const auto next = std::next(it);
    const bool meet = next != runs.end() && next->first == it->second.end &&
                      next->second.oldest == it->second.oldest;
    if (!meet) {
      it = next;
      continue;
    }
    it->second.end = next->second.end;
    runs.erase(next);
  }
}

}  // namespace

v1::Layout WritePlace::ApplyTo(v1::Layout layout) const {
  if (pool == 0) return layout;
  layout.set_pool(pool);
  layout.set_generation(generation);
  return layout;
}

// Chunks without a place of their own share an entry with others, so that none is synced twice.
void UnsyncedChunks::AddRange(uint64_t first, uint64_t end, Epoch written, WritePlace place) {
  if (first >= end) return;
  if (place == WritePlace() && !places_.empty()) place = places_.begin()->first;
  if (auto unplaced = places_.extract(WritePlace())) {
    unplaced.key() = place;
    places_.insert(std::move(unplaced));
  }
  Runs& runs = places_[place];
  SplitRunAt(runs, first);
  SplitRunAt(runs, end);
  uint64_t at = first;
  for (auto it = runs.lower_bound(first); it != runs.end() && it->first < end; ++it) {
    if (at < it->first) runs.emplace_hint(it, at, Run{it->first, written});
    it->second.oldest = std::min(it->second.oldest, written);
    at = it->second.end;
  }
  if (at < end) runs.emplace(at, Run{end, written});
  MergeRuns(runs, first, end);
}

void UnsyncedChunks::AddAll(const UnsyncedChunks& other) {
  for (const auto& [place, runs] : other.places_) {
    for (const auto& [first, run] : runs) AddRange(first, run.end, run.oldest, place);
  }
}

void UnsyncedChunks::AddUnknown(const RunSet& chunks) {
  for (const auto& [first, end] : chunks.runs()) AddRange(first, end, kNoOwnWrite);
}

uint64_t UnsyncedChunks::count() const {
  uint64_t count = 0;
  for (const auto& [place, runs] : places_) {
    for (const auto& [first, run] : runs) count += run.end - first;
  }
  return count;
}

bool UnsyncedChunks::HasOwnWrites() const {
  const auto is_own = [](const auto& entry) { return entry.second.oldest != kNoOwnWrite; };
  return std::ranges::any_of(
      places_, [&](const auto& place) { return std::ranges::any_of(place.second, is_own); });
}

UnsyncedChunks UnsyncedChunks::WithoutOwnWrites() const {
  UnsyncedChunks chunks;
  for (const auto& [place, runs] : places_) {
    for (const auto& [first, run] : runs) chunks.AddRange(first, run.end, kNoOwnWrite);
  }
  return chunks;
}

}  // namespace cairn::client
