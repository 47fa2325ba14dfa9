#include "chunkserver/store/recent_changes.h"

namespace cairn {

void RecentChanges::Note(PgId group, ChunkId id) {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  changes_.push_back({group, id, now});
  ForgetOld(now);
}

std::vector<ChunkId> RecentChanges::OfGroup(PgId group) {
  absl::MutexLock lock(&mu_);
  ForgetOld(clock_.Now());
  std::vector<ChunkId> ids;
  for (const Change& change : changes_) {
    if (change.group == group) ids.push_back(change.id);
  }
  return ids;
}

void RecentChanges::ForgetOld(BootTime now) {
  while (changes_.size() > kMostChanges ||
         (!changes_.empty() && now - changes_.front().time > kRememberedFor)) {
    changes_.pop_front();
  }
}

}  // namespace cairn
