#include "metaserver/leader/trash/trash_shares.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/trash/trash_steps.h"

namespace cairn {

void TrashShares::Set(TrashTally tally) {
  absl::MutexLock lock(&mu_);
  tally_ = std::move(tally);
}

void TrashShares::Take(uint64_t bytes, uint64_t urgent_bytes, BootTime now,
                       v1::TrashCommand::Purge& purge) {
  absl::MutexLock lock(&mu_);
  if (now >= tally_.valid_until) return;
  auto& owners = tally_.by_owner;
  for (uint64_t freed = 0;
       freed < bytes && std::cmp_less(purge.victims_size(), kTrashEntriesPerPurge);) {
    const auto largest = std::ranges::max_element(
        owners, {}, [](const auto& each) { return each.second.disk_bytes; });
    const bool has_owner = largest != owners.end() && largest->second.disk_bytes > 0;
    TrashShare& share = has_owner ? largest->second : tally_.last_resort;
    // If the largest share has more files than it lists, the next tally brings them.
    if (share.oldest.empty() || (!has_owner && freed >= urgent_bytes)) return;
    const TrashVictim& victim = share.oldest.front();
    purge.mutable_victims()->Add(victim.entries.begin(), victim.entries.end());
    freed += victim.disk_bytes;
    share.disk_bytes -= victim.disk_bytes;
    share.oldest.pop_front();
  }
}

void TrashShares::Take(const ClassShortage& shortage, BootTime now,
                       v1::TrashCommand::Purge& purge) {
  const auto eases = [&](const TrashVictim& victim) { return shortage.IsEasedBy(victim); };
  absl::MutexLock lock(&mu_);
  if (now >= tally_.valid_until) return;
  uint64_t freed = 0;
  const auto take_from = [&](TrashShare& share, uint64_t goal) {
    std::erase_if(share.oldest, [&](const TrashVictim& victim) {
      const bool is_full = std::cmp_greater_equal(purge.victims_size(), kTrashEntriesPerPurge);
      if (freed >= goal || is_full || !eases(victim)) return false;
      purge.mutable_victims()->Add(victim.entries.begin(), victim.entries.end());
      freed += victim.disk_bytes;
      share.disk_bytes -= victim.disk_bytes;
      return true;
    });
  };
  std::multimap<uint64_t, TrashShare*, std::greater<>> largest_first;
  for (auto& [owner, share] : tally_.by_owner) {
    uint64_t bytes = 0;
    for (const TrashVictim& victim : share.oldest) bytes += eases(victim) ? victim.disk_bytes : 0;
    largest_first.emplace(bytes, &share);
  }
  for (const auto& [bytes, share] : largest_first) take_from(*share, shortage.excess_bytes);
  take_from(tally_.last_resort, shortage.urgent_bytes);
}

bool TrashShares::IsExhaustedFor(const ClassShortage& shortage) const {
  const auto has_victim = [&](const TrashShare& share) {
    return std::ranges::any_of(share.oldest,
                               [&](const TrashVictim& each) { return shortage.IsEasedBy(each); });
  };
  absl::MutexLock lock(&mu_);
  return !has_victim(tally_.last_resort) &&
         std::ranges::none_of(tally_.by_owner,
                              [&](const auto& each) { return has_victim(each.second); });
}

std::map<std::string, uint64_t> TrashShares::BytesByClass() const {
  absl::MutexLock lock(&mu_);
  return tally_.bytes_by_class;
}

bool TrashShares::IsExhausted(BootTime now) const {
  absl::MutexLock lock(&mu_);
  return now < tally_.valid_until && tally_.by_owner.empty() && tally_.last_resort.oldest.empty();
}

}  // namespace cairn
