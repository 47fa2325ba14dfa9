#include "metaserver/leader/snapshots/snapshot_listing.h"

#include <algorithm>
#include <string>
#include <vector>

#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr size_t kSnapshotsPerListPage = 500;
constexpr size_t kMaxListedPathBytes = 1u << 16;
constexpr size_t kLargestSnapshotsShown = 20;

// Returns the first directory from `first` on that has snapshots, or 0.
Result<InodeId> FindNextWithSnapshots(const ReadView& view, uint64_t first) {
  InodeId next;
  const auto visit = [&](std::string_view key, auto) {
    next = schema::KeyInode(key);
    return false;
  };
  RETURN_IF_ERROR(
      view.Scan(schema::kSnapshotPrefix, schema::SnapshotPrefix(InodeId(first)), visit));
  return next;
}

}  // namespace

std::optional<std::string> FindListablePath(const ReadView& view, InodeId directory, InodeId top,
                                            const v1::Caller& caller) {
  std::string path;
  for (AncestorWalk at(view, directory); at && path.size() < kMaxListedPathBytes; at.Up()) {
    const Result<v1::InodeRecord> record = at.LoadDirectory();
    if (!record || !CheckAccess(record->attributes(), caller, kMayRead | kMayExecute).ok()) break;
    if (at.id() == top) return path;
    path.insert(0, record->name() + (path.empty() ? "" : "/"));
  }
  return std::nullopt;
}

v1::SnapshotInfo DescribeSnapshot(const v1::SnapshotRow& snapshot) {
  v1::SnapshotInfo info;
  info.set_name(snapshot.origin().name());
  *info.mutable_time() = snapshot.time();
  info.set_uid(snapshot.origin().uid());
  info.set_is_scheduled(snapshot.origin().maker() == v1::SnapshotOrigin::SCHEDULE);
  *info.mutable_sums() = snapshot.sums();
  info.set_revision(snapshot.revision());
  info.set_id(snapshot.origin().nonce());
  info.set_mirror(snapshot.origin().mirror());
  return info;
}

Result<v1::ListSnapshotsResponse> ListSnapshotsBelow(const ReadView& view,
                                                     const v1::ListSnapshotsRequest& request,
                                                     const HeldSpace& held) {
  v1::ListSnapshotsResponse page;
  page.set_is_recursive(true);
  ASSIGN_OR_RETURN(InodeId next, FindNextWithSnapshots(view, request.first_directory()));
  for (size_t work = 0; next != InodeId() && work < kSnapshotsPerListPage; ++work) {
    if (const auto path =
            FindListablePath(view, next, InodeId(request.inode()), request.caller())) {
      ASSIGN_OR_RETURN(const std::vector<v1::SnapshotRow> snapshots, FindSnapshots(view, next));
      v1::ListSnapshotsResponse::Directory directory;
      directory.set_path(*path);
      if (const auto bytes = held.Of(next)) directory.set_disk_bytes(*bytes);
      for (const v1::SnapshotRow& snapshot : snapshots) {
        if (IsShown(snapshot)) *directory.add_snapshots() = DescribeSnapshot(snapshot);
      }
      if (!directory.snapshots().empty()) *page.add_directories() = std::move(directory);
      work += snapshots.size() + path->size() / kMaxNameBytes;
    }
    ASSIGN_OR_RETURN(next, FindNextWithSnapshots(view, next.value + 1));
  }
  page.set_next_directory(next.value);
  return page;
}

void AddLargestSnapshots(const ReadView& view, const HeldSpace& held, v1::RoomUse& room) {
  std::vector<InodeId> directories = held.Largest(kLargestSnapshotsShown);
  for (InodeId next; directories.size() < kLargestSnapshotsShown;) {
    next = FindNextWithSnapshots(view, next.value + 1).value_or(InodeId());
    if (next == InodeId()) break;
    if (std::ranges::count(directories, next) == 0) directories.push_back(next);
  }
  for (const InodeId directory : directories) {
    const Result<v1::InodeRecord> record = LoadDirectory(view, directory);
    if (!record || record->attributes().snapshots() == 0) continue;
    v1::RoomUse::Snapshots& item = *room.add_snapshots();
    *item.mutable_subject() = SubjectOf(QuotaId::OfDirectory(directory));
    AddSubjectPath(view, *item.mutable_subject());
    item.set_count(record->attributes().snapshots());
    if (const auto bytes = held.Of(directory)) item.set_disk_bytes(*bytes);
  }
}

}  // namespace cairn
