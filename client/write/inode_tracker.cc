#include "client/write/inode_tracker.h"

#include "client/metadata/conversions.h"

namespace cairn::client {

InodeTracker::Changes InodeTracker::Apply(const v1::EntryResponse& entry, Origin origin) {
  const uint64_t step = origin == Origin::kOwnChange ? 1 : 0;
  const bool is_expected = entry.attributes().version() == contents_.attributes().version() + step;
  const bool was_truncated = entry.file().generation() > contents_.map().generation();
  Changes changes;
  if (origin != Origin::kOwnChange || !is_expected) {
    changes.foreign_resize = contents_.IsResizedBy(entry.attributes());
    changes.foreign_permissions = contents_.HasOtherRights(entry.attributes());
    changes.foreign_write = contents_.IsWrittenBy(entry.attributes());
  }
  changes.applied = contents_.Update(entry);
  if (changes.applied) outdated_ = false;
  changes.invalidates_cache =
      (changes.applied || origin == Origin::kLease) && (was_truncated || !is_expected);
  return changes;
}

void InodeTracker::ApplyAccessTime(uint64_t version, const v1::Time& time) {
  const v1::Attributes& known = contents_.attributes();
  if (known.version() != version || FromTime(time) <= FromTime(known.access_time())) return;
  v1::EntryResponse entry;
  *entry.mutable_attributes() = known;
  *entry.mutable_attributes()->mutable_access_time() = time;
  *entry.mutable_file() = contents_.map();
  contents_.Update(entry);
}

bool InodeTracker::Reconcile(v1::Attributes& attributes) {
  outdated_ = attributes.version() > contents_.attributes().version();
  if (!outdated_) attributes = contents_.attributes();
  return !outdated_;
}

}  // namespace cairn::client
