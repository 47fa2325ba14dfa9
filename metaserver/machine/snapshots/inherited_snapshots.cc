#include "metaserver/machine/snapshots/inherited_snapshots.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <set>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// The key of a name has its letter, the directory and a hash before it.
constexpr size_t kDirectoryKeyBytes = 1 + sizeof(uint64_t);
constexpr size_t kBytesBeforeName = kDirectoryKeyBytes + sizeof(uint64_t);

InodeId DirectoryInKey(std::string_view key) {
  const bool is_name = key.size() >= kDirectoryKeyBytes && key.starts_with(schema::kDentryPrefix);
  return is_name ? schema::KeyInode(key) : InodeId();
}

std::string InheritedEntry(InodeId directory, std::string_view name) {
  v1::DentryRecord entry;
  entry.set_inode(directory.value);
  entry.set_mode(S_IFDIR);
  entry.set_name(std::string(name));
  return entry.SerializeAsString();
}

// Returns whether the snapshot has `then` at the path that `now` has today.
bool HadPresentPath(const ReadView& past, const v1::SnapshotRow& snapshot, InodeId then,
                    InodeId now) {
  for (AncestorWalk at(past, then); at.id() != RootOf(snapshot); at.Up()) {
    const auto old = at.LoadDirectory();
    const auto live = LoadDirectory(past, now);
    if (!old || !live || old->name() != live->name()) return false;
    now = InodeId(live->parent());
  }
  return now.value == snapshot.directory();
}

}  // namespace

Result<bool> ExportPrecedesSnapshot(const ReadView& view, const v1::Export& rule, uint32_t slot) {
  ASSIGN_OR_RETURN(const auto snapshot, FindSnapshotOfSlot(view, slot));
  return snapshot && rule.serial() <= snapshot->last_export_serial();
}

bool IsDirectoryOfExport(const ReadView& past, const v1::Export& rule, InodeId inode) {
  const InodeId top(rule.inode());
  if (LiveInodeOf(inode) == top) return true;
  if (!IsInSnapshot(inode)) return false;
  const Result<v1::InodeRecord> live = LoadDirectory(past, top);
  if (!live || std::ranges::count(live->former_inodes(), LiveInodeOf(inode).value) == 0)
    return false;
  const auto snapshot = FindSnapshotOfSlot(past, SlotOf(inode)).value_or(std::nullopt);
  return snapshot && HadPresentPath(past, *snapshot, inode, top);
}

// It climbs the directories as they were. Those above the snapshot's top are ancestors today too.
Result<bool> InheritedView::CouldReach(const v1::SnapshotRow& snapshot, InodeId directory) const {
  const InodeId start = InodeInSlot(snapshot.slot(), directory);
  bool is_above_export = false;
  std::set<InodeId> seen;
  for (AncestorWalk at(past_, start, &seen); at; at.Up()) {
    ASSIGN_OR_RETURN(const auto record, at.FindInode());
    if (!record) return false;
    if (at.id() != start && !is_above_export &&
        !CheckAccess(record->attributes(), caller_, kMayExecute).ok()) {
      return false;
    }
    if (at.id() == RootOf(snapshot)) {
      if (rule_ == nullptr) return true;
      if (is_above_export) return rule_->serial() <= snapshot.last_export_serial();
      return LiesInTree(past_, InodeId(snapshot.directory()), InodeId(rule_->inode()));
    }
    is_above_export |= rule_ != nullptr && IsDirectoryOfExport(past_, *rule_, at.id());
  }
  return false;
}

Result<InodeId> InheritedView::FindInSnapshot(const v1::SnapshotRow& snapshot,
                                              const v1::InodeRecord& directory) const {
  const InodeId own(directory.attributes().inode());
  InodeId first;
  for (int i = 0; i <= directory.former_inodes_size(); ++i) {
    const InodeId id = i == 0 ? own : InodeId(directory.former_inodes(i - 1));
    ASSIGN_OR_RETURN(const bool could_reach, CouldReach(snapshot, id));
    if (!could_reach) continue;
    // A snapshot has both if the directory was renamed into the place of the one that it succeeds.
    const InodeId past = InodeInSlot(snapshot.slot(), id);
    if (directory.former_inodes().empty() || HadPresentPath(past_, snapshot, past, own))
      return past;
    if (first == InodeId()) first = past;
  }
  return first;
}

Result<std::vector<InheritedSnapshot>> InheritedView::FindInherited(InodeId directory, size_t most,
                                                                    std::string_view name) const {
  std::vector<InheritedSnapshot> inherited;
  v1::InodeRecord start;
  std::set<std::string> names;
  std::set<InodeId> seen;
  for (AncestorWalk at(past_, directory, &seen); at; at.Up()) {
    ASSIGN_OR_RETURN(const auto record, at.FindInode());
    if (!record || !IsDirectory(*record)) break;
    if (at.id() == directory) start = *record;
    std::vector<v1::SnapshotRow> snapshots;
    if (record->attributes().snapshots() > 0) {
      ASSIGN_OR_RETURN(snapshots, FindSnapshots(past_, at.id()));
    }
    for (; !snapshots.empty(); snapshots.pop_back()) {
      const v1::SnapshotRow& snapshot = snapshots.back();
      if (!IsShown(snapshot) || (!name.empty() && snapshot.origin().name() != name)) continue;
      ASSIGN_OR_RETURN(const InodeId past,
                       at.id() == directory ? RootOf(snapshot) : FindInSnapshot(snapshot, start));
      if (past == InodeId() || !names.insert(snapshot.origin().name()).second ||
          at.id() == directory)
        continue;
      inherited.push_back({snapshot, past});
      if (inherited.size() == most) return inherited;
    }
  }
  return inherited;
}

Result<std::optional<std::string>> InheritedView::Get(std::string_view key) const {
  Result<std::optional<std::string>> row = past_.Get(key);
  const InodeId parent = DirectoryInKey(key);
  if (!row || row->has_value() || parent == InodeId() || key.size() <= kBytesBeforeName) return row;
  const std::string_view name = key.substr(kBytesBeforeName);
  const bool is_listing = name == kSnapshotsName && !IsInSnapshot(parent);
  if (!is_listing && SlotOf(parent) != kListingSlot) return row;
  const InodeId directory = LiveInodeOf(parent);
  ASSIGN_OR_RETURN(const auto found, FindInherited(directory, 1, is_listing ? "" : name));
  if (found.empty()) return row;
  return InheritedEntry(is_listing ? InodeInSlot(kListingSlot, directory) : found.front().directory,
                        name);
}

Status InheritedView::Scan(
    std::string_view prefix, std::string_view from,
    const std::function<bool(std::string_view, std::string_view)>& visit) const {
  const InodeId listing = DirectoryInKey(prefix);
  if (SlotOf(listing) != kListingSlot) return past_.Scan(prefix, from, visit);
  std::map<std::string, std::string, std::less<>> rows;
  RETURN_IF_ERROR(past_.Scan(prefix, from, [&](std::string_view key, std::string_view value) {
    return rows.emplace(key, value).second;
  }));
  ASSIGN_OR_RETURN(const auto inherited, FindInherited(LiveInodeOf(listing)));
  for (const auto& [snapshot, directory] : inherited) {
    const std::string& name = snapshot.origin().name();
    rows[schema::DentryKey(listing, name)] = InheritedEntry(directory, name);
  }
  auto row = rows.lower_bound(std::max(prefix, from));
  while (row != rows.end() && row->first.starts_with(prefix) && visit(row->first, row->second))
    ++row;
  return OkStatus();
}

}  // namespace cairn
