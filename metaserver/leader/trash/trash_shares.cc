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

bool TrashShares::IsExhausted(BootTime now) const {
  absl::MutexLock lock(&mu_);
  return now < tally_.valid_until && tally_.by_owner.empty() && tally_.last_resort.oldest.empty();
}

}  // namespace cairn
