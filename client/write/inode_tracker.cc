#include "client/write/inode_tracker.h"

#include <algorithm>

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

void InodeTracker::NoteUnconfirmedSize(uint64_t size_before) {
  if (!confirmed_size_ && contents_.attributes().size() > size_before)
    confirmed_size_ = size_before;
}

void InodeTracker::ConfirmSize(const v1::Attributes& committed) {
  if (!confirmed_size_) return;
  confirmed_size_ = std::max(*confirmed_size_, committed.size());
  if (*confirmed_size_ >= contents_.attributes().size()) confirmed_size_.reset();
}

std::optional<uint64_t> InodeTracker::UnconfirmedFrom() const {
  if (!confirmed_size_) return std::nullopt;
  return std::max(*confirmed_size_, contents_.UncommittedEnd());
}

bool InodeTracker::Reconcile(v1::Attributes& attributes) {
  outdated_ = attributes.version() > contents_.attributes().version();
  if (!outdated_) attributes = contents_.attributes();
  return !outdated_;
}

}  // namespace cairn::client
