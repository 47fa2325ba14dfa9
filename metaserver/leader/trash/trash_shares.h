// Chooses the files that leave the trash early: those that free space, first from the owner who
// holds most. It is soft state of the leader, which `../retained/trash_census.h` fills.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/trash_records.pb.h"
#include "common/clock.h"

namespace cairn {

// A file whose purge would free space.
struct TrashVictim {
  uint64_t disk_bytes = 0;
  std::vector<v1::TrashCommand::Erase::Entry> entries;  // One for each hard link or clone.
  std::string disk_class{};                             // Of its pool.
};

struct TrashShare {
  uint64_t disk_bytes = 0;
  std::deque<TrashVictim> oldest;  // By expiry. A large share lists only its first files.
};

struct TrashTally {
  std::map<uint32_t, TrashShare> by_owner;
  TrashShare last_resort;  // Files that are protected, are being restored, or free little.
  BootTime valid_until;
  std::map<std::string, uint64_t> bytes_by_class{};  // Of the pools that have a class.
};

// The disks of one class are nearly full, whatever the others have left (decision 0070).
struct ClassShortage {
  std::string disk_class;
  uint64_t excess_bytes = 0;
  uint64_t urgent_bytes = 0;
  bool holds_other_pools = false;  // Pools without a class take a good part of these disks.

  bool IsEasedBy(const TrashVictim& victim) const {
    return victim.disk_class.empty() ? holds_other_pools : victim.disk_class == disk_class;
  }
};

// Thread-safe.
class TrashShares {
 public:
  void Set(TrashTally tally);

  // Adds victims until they free `bytes` or fill the command. The last resort goes only to reach
  // `urgent_bytes`. Adds none if the tally is out of date.
  void Take(uint64_t bytes, uint64_t urgent_bytes, BootTime now, v1::TrashCommand::Purge& purge);
  // The same, among the files that ease this shortage.
  void Take(const ClassShortage& shortage, BootTime now, v1::TrashCommand::Purge& purge);
  // Returns whether a valid tally has found nothing to free.
  bool IsExhausted(BootTime now) const;
  // Returns whether the last tally has found nothing that eases this shortage.
  bool IsExhaustedFor(const ClassShortage& shortage) const;
  std::map<std::string, uint64_t> BytesByClass() const;

 private:
  mutable absl::Mutex mu_;
  TrashTally tally_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
