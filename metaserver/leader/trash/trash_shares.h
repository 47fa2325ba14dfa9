// Chooses the files that leave the trash early: those that free space, first from the owner who
// holds most. It is soft state of the leader, which `../retained/trash_census.h` fills.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/trash_records.pb.h"
#include "common/clock.h"

namespace cairn {

// A file whose purge would free space.
struct TrashVictim {
  uint64_t disk_bytes = 0;
  std::vector<v1::TrashCommand::Erase::Entry> entries;  // One for each hard link or clone.
};

struct TrashShare {
  uint64_t disk_bytes = 0;
  std::deque<TrashVictim> oldest;  // By expiry. A large share lists only its first files.
};

struct TrashTally {
  std::map<uint32_t, TrashShare> by_owner;
  TrashShare last_resort;  // Files that are protected, are being restored, or free little.
  BootTime valid_until;
};

// Thread-safe.
class TrashShares {
 public:
  void Set(TrashTally tally);

  // Adds victims until they free `bytes` or fill the command. The last resort goes only to reach
  // `urgent_bytes`. Adds none if the tally is out of date.
  void Take(uint64_t bytes, uint64_t urgent_bytes, BootTime now, v1::TrashCommand::Purge& purge);
  // Returns whether a valid tally has found nothing to free.
  bool IsExhausted(BootTime now) const;

 private:
  mutable absl::Mutex mu_;
  TrashTally tally_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
