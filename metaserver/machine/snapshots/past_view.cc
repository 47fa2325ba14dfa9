#include "metaserver/machine/snapshots/past_view.h"

#include <sys/stat.h>

#include <map>
#include <set>
#include <utility>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

using MaybeRow = std::optional<std::string>;
using SortedRows = std::map<std::string, std::string, std::less<>>;

constexpr size_t kOwnerEnd = 1 + sizeof(uint64_t);  // A key has its letter, and then its inode.
constexpr size_t kEntryNameOffset = kOwnerEnd + sizeof(uint64_t);
constexpr size_t kUntilBytes = 1 + sizeof(uint64_t);
constexpr size_t kEntriesAtOnce = 256;
constexpr uint32_t kWriteBits = S_IWUSR | S_IWGRP | S_IWOTH;

// Returns the inode that an `i`, `d` or `x` key begins with, and otherwise 0.
InodeId OwnerInKey(std::string_view key) {
  const bool has_owner = key.size() >= kOwnerEnd && (key.starts_with(schema::kInodePrefix) ||
                                                     key.starts_with(schema::kDentryPrefix) ||
                                                     key.starts_with(schema::kXattrPrefix));
  return has_owner ? schema::KeyInode(key) : InodeId();
}

std::string WithOwner(std::string_view key, InodeId owner) {
  return key[0] + schema::NumberValue(owner.value).append(key.substr(kOwnerEnd));
}

std::string EntryRow(InodeId inode, std::string_view name) {
  v1::DentryRecord entry;
  entry.set_inode(inode.value);
  entry.set_mode(S_IFDIR);
  entry.set_name(name.data(), name.size());
  return entry.SerializeAsString();
}

Result<std::optional<v1::SnapshotRow>> FindReadableSnapshot(const ReadView& live, uint32_t slot,
                                                            PastView::Shows shows) {
  ASSIGN_OR_RETURN(auto snapshot, FindSnapshotOfSlot(live, slot));
  const bool is_unfinished = snapshot && snapshot->state() == v1::SnapshotRow::TAKING;
  if (is_unfinished && shows == PastView::Shows::kAlsoUnfinished) return snapshot;
  if (snapshot && snapshot->state() != v1::SnapshotRow::READY) return std::nullopt;
  return snapshot;
}

uint64_t BornOf(const v1::SavedRow& row) {
  return row.has_inode() ? row.inode().born() : row.entry().born();
}

// Returns the state that the row had when `era` ended, if that is not its present one.
Result<std::optional<v1::SavedRow>> FindSavedRow(const ReadView& live, std::string_view key,
                                                 uint64_t era) {
  std::optional<v1::SavedRow> found;
  const auto visit = [&](std::string_view, v1::SavedRow row) {
    if (BornOf(row) <= era) found = std::move(row);
    return false;
  };
  RETURN_IF_ERROR(
      ScanRows<v1::SavedRow>(live, SavedRowPrefix(key), SavedRowKey(key, era + 1), visit));
  return found;
}

struct PastInode {
  v1::SavedRow row;
  bool is_live = false;  // Its names and extended attributes are the live ones too.
};

Result<std::optional<PastInode>> FindPastInode(const ReadView& live, InodeId inode, uint64_t era) {
  const std::string key = schema::InodeKey(inode);
  ASSIGN_OR_RETURN(auto record, LoadRow<v1::InodeRecord>(live, key));
  PastInode past;
  past.is_live = record && record->born() <= era;
  if (record && past.is_live) {
    *past.row.mutable_inode() = *std::move(record);
    return past;
  }
  ASSIGN_OR_RETURN(auto saved, FindSavedRow(live, key, era));
  if (!saved) return std::nullopt;
  past.row = *std::move(saved);
  return past;
}

// Access times change without a row being saved.
void MoveIntoSnapshot(const v1::SnapshotRow& snapshot, v1::InodeRecord& record) {
  const auto past = [&](uint64_t id) {
    return id == 0 ? 0 : InodeInSlot(snapshot.slot(), InodeId(id)).value;
  };
  v1::Attributes& attributes = *record.mutable_attributes();
  const uint64_t inode = attributes.inode();
  attributes.set_inode(past(inode));
  attributes.set_inode_series(snapshot.origin().inode_series());
  attributes.clear_snapshots();
  attributes.clear_frozen_top();
  *attributes.mutable_access_time() = attributes.modify_time();
  record.set_parent(inode == kRootInode.value ? 0 : past(record.parent()));
  for (uint64_t& parent : *record.mutable_other_parents()) parent = past(parent);
  if (record.has_file() && !record.file().has_layers()) {
    record.mutable_file()->mutable_layers()->set_top(inode);
  }
  if (inode != snapshot.directory()) return;
  record.set_parent(InodeInSlot(kListingSlot, InodeId(inode)).value);
  record.set_name(snapshot.origin().name());
}

Result<SortedRows> FindPastXattrs(const ReadView& live, const v1::SnapshotRow& snapshot,
                                  InodeId inode) {
  SortedRows rows;
  ASSIGN_OR_RETURN(const auto past, FindPastInode(live, LiveInodeOf(inode), snapshot.era()));
  if (!past) return rows;
  for (const v1::XattrRecord& xattr : past->row.xattrs()) {
    rows[schema::XattrKey(inode, xattr.name())] = xattr.SerializeAsString();
  }
  if (!past->is_live || past->row.inode().attributes().xattrs() == 0) return rows;
  RETURN_IF_ERROR(VisitRawRows(
      live, schema::XattrPrefix(LiveInodeOf(inode)),
      [&](std::string_view key, std::string_view value) { rows[WithOwner(key, inode)] = value; }));
  return rows;
}

std::string PastEntryRow(const v1::SnapshotRow& snapshot, v1::DentryRecord entry) {
  entry.set_inode(InodeInSlot(snapshot.slot(), InodeId(entry.inode())).value);
  return entry.SerializeAsString();
}

Result<MaybeRow> GetPastRow(const ReadView& live, const v1::SnapshotRow& snapshot,
                            std::string_view key) {
  const InodeId owner = OwnerInKey(key);
  if (key.starts_with(schema::kInodePrefix)) {
    ASSIGN_OR_RETURN(auto past, FindPastInode(live, LiveInodeOf(owner), snapshot.era()));
    if (!past) return std::nullopt;
    MoveIntoSnapshot(snapshot, *past->row.mutable_inode());
    return past->row.inode().SerializeAsString();
  }
  if (key.starts_with(schema::kXattrPrefix)) {
    ASSIGN_OR_RETURN(const SortedRows rows, FindPastXattrs(live, snapshot, owner));
    const auto row = rows.find(key);
    return row == rows.end() ? MaybeRow() : row->second;
  }
  const std::string live_key = WithOwner(key, LiveInodeOf(owner));
  ASSIGN_OR_RETURN(const auto entry, LoadRow<v1::DentryRecord>(live, live_key));
  if (entry && entry->born() <= snapshot.era()) return PastEntryRow(snapshot, *entry);
  ASSIGN_OR_RETURN(const auto saved, FindSavedRow(live, live_key, snapshot.era()));
  return saved ? PastEntryRow(snapshot, saved->entry()) : MaybeRow();
}

// Adds the saved names from `from` on, by their live keys. Returns the key at which it has stopped,
// or nothing at the end of the directory.
Result<std::string> AddSavedEntries(const ReadView& live, const v1::SnapshotRow& snapshot,
                                    const std::string& from, SortedRows& rows) {
  std::string end;
  const auto add = [&](std::string_view key, const v1::SavedRow& row) {
    const uint64_t until = schema::KeyNumber(key.substr(key.size() - sizeof(uint64_t)));
    if (until <= snapshot.era() || BornOf(row) > snapshot.era()) return true;
    const std::string_view live_key = key.substr(1, key.size() - 1 - kUntilBytes);
    if (live_key < from) return true;  // `from` may be that key with a byte 0 behind it.
    if (rows.size() == kEntriesAtOnce) end = live_key;
    if (end.empty()) rows.emplace(live_key, PastEntryRow(snapshot, row.entry()));
    return end.empty();
  };
  RETURN_IF_ERROR(ScanRows<v1::SavedRow>(live, schema::HistoryPrefix(from.substr(0, kOwnerEnd)),
                                         schema::HistoryPrefix(from), add));
  return end;
}

// Merges the live names that are old enough with a few saved ones at a time.
Status ScanPastEntries(const ReadView& live, const v1::SnapshotRow& snapshot,
                       std::string_view start, const PastView::Visit& visit) {
  const InodeId owner = OwnerInKey(start);
  ASSIGN_OR_RETURN(const auto past, FindPastInode(live, LiveInodeOf(owner), snapshot.era()));
  std::string from = WithOwner(start, LiveInodeOf(owner));
  for (bool goes_on = past.has_value(); goes_on;) {
    SortedRows saved;
    std::string end;
    if (past && !past->is_live) {
      ASSIGN_OR_RETURN(end, AddSavedEntries(live, snapshot, from, saved));
    }
    const auto visit_saved_before = [&](std::string_view key) {
      for (; goes_on && !saved.empty() && (key.empty() || saved.begin()->first < key);
           saved.erase(saved.begin())) {
        goes_on = visit(WithOwner(saved.begin()->first, owner), saved.begin()->second);
      }
    };
    const auto visit_live = [&](std::string_view key, v1::DentryRecord entry) {
      if (!end.empty() && key >= end) return false;
      visit_saved_before(key);
      if (goes_on && entry.born() <= snapshot.era()) {
        goes_on = visit(WithOwner(key, owner), PastEntryRow(snapshot, std::move(entry)));
      }
      return goes_on;
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(live, from.substr(0, kOwnerEnd), from, visit_live));
    visit_saved_before("");
    goes_on = goes_on && !end.empty();
    from = end;
  }
  return OkStatus();
}

Result<std::optional<v1::InodeRecord>> FindDirectoryWithSnapshots(const ReadView& live,
                                                                  InodeId inode) {
  ASSIGN_OR_RETURN(auto directory, FindInodeRow(live, inode));
  if (directory && directory->attributes().snapshots() == 0) return std::nullopt;
  return directory;
}

bool HasSnapshotsAbove(const ReadView& live, const v1::InodeRecord& directory) {
  std::set<InodeId> seen{InodeId(directory.attributes().inode())};
  for (AncestorWalk at(live, InodeId(directory.parent()), &seen); at; at.Up()) {
    const Result<v1::InodeRecord> above = at.LoadDirectory();
    if (above && above->attributes().snapshots() > 0) return true;
  }
  return false;
}

// Whoever may list the directory may list its snapshots.
Result<MaybeRow> GetListingInode(const ReadView& live, InodeId listing) {
  const std::string key = schema::InodeKey(LiveInodeOf(listing));
  ASSIGN_OR_RETURN(const auto directory, LoadRow<v1::InodeRecord>(live, key));
  if (!directory || !IsDirectory(*directory)) return std::nullopt;
  const bool inherits = HasSnapshotsAbove(live, *directory);
  if (directory->attributes().snapshots() == 0 && !inherits) return std::nullopt;
  v1::InodeRecord record;
  record.set_parent(LiveInodeOf(listing).value);
  record.set_name(std::string(kSnapshotsName));
  v1::Attributes& attributes = *record.mutable_attributes() = directory->attributes();
  attributes.set_inode(listing.value);
  attributes.set_mode(attributes.mode() & ~kWriteBits);
  attributes.set_links(inherits ? 1 : 2 + attributes.snapshots());  // 1: the count is not known.
  attributes.clear_snapshots();
  attributes.clear_frozen_top();
  attributes.clear_xattrs();
  attributes.clear_default_acl();
  ASSIGN_OR_RETURN(const auto snapshots, FindSnapshots(live, LiveInodeOf(listing)));
  for (const v1::SnapshotRow& snapshot : snapshots) {
    if (IsShown(snapshot)) *attributes.mutable_modify_time() = snapshot.time();
  }
  *attributes.mutable_access_time() = *attributes.mutable_change_time() = attributes.modify_time();
  return record.SerializeAsString();
}

Result<SortedRows> FindListingEntries(const ReadView& live, InodeId listing) {
  SortedRows rows;
  ASSIGN_OR_RETURN(const auto snapshots, FindSnapshots(live, LiveInodeOf(listing)));
  for (const v1::SnapshotRow& snapshot : snapshots) {
    const std::string& name = snapshot.origin().name();
    if (IsShown(snapshot))
      rows[schema::DentryKey(listing, name)] = EntryRow(RootOf(snapshot), name);
  }
  return rows;
}

Result<MaybeRow> GetListingRow(const ReadView& live, std::string_view key) {
  if (key.starts_with(schema::kInodePrefix)) return GetListingInode(live, OwnerInKey(key));
  ASSIGN_OR_RETURN(const SortedRows rows, FindListingEntries(live, OwnerInKey(key)));
  const auto row = rows.find(key);
  return row == rows.end() ? MaybeRow() : row->second;
}

}  // namespace

Result<std::optional<std::string>> PastView::Get(std::string_view key) const {
  const InodeId owner = OwnerInKey(key);
  if (SlotOf(owner) == kListingSlot) return GetListingRow(live_, key);
  if (IsInSnapshot(owner)) {
    ASSIGN_OR_RETURN(const auto snapshot, FindReadableSnapshot(live_, SlotOf(owner), shows_));
    return snapshot ? GetPastRow(live_, *snapshot, key) : MaybeRow();
  }
  Result<MaybeRow> row = live_.Get(key);
  const bool names_listing = key.size() == kEntryNameOffset + kSnapshotsName.size() &&
                             key.starts_with(schema::kDentryPrefix) &&
                             key.ends_with(kSnapshotsName);
  if (!names_listing || !row || row->has_value()) return row;
  ASSIGN_OR_RETURN(const auto directory, FindDirectoryWithSnapshots(live_, owner));
  return directory ? EntryRow(InodeInSlot(kListingSlot, owner), kSnapshotsName) : MaybeRow();
}

Status PastView::Scan(std::string_view prefix, std::string_view from, const Visit& visit) const {
  const InodeId owner = OwnerInKey(prefix);
  if (!IsInSnapshot(owner)) return live_.Scan(prefix, from, visit);
  from = std::max(from, prefix);
  if (!from.starts_with(prefix)) return OkStatus();
  const auto visit_within = [&](std::string_view key, std::string_view value) {
    return key.starts_with(prefix) && visit(key, value);
  };
  SortedRows rows;
  if (SlotOf(owner) == kListingSlot) {
    ASSIGN_OR_RETURN(rows, FindListingEntries(live_, owner));
  } else {
    ASSIGN_OR_RETURN(const auto snapshot, FindReadableSnapshot(live_, SlotOf(owner), shows_));
    if (!snapshot) return OkStatus();
    if (prefix.starts_with(schema::kDentryPrefix))
      return ScanPastEntries(live_, *snapshot, from, visit_within);
    ASSIGN_OR_RETURN(rows, FindPastXattrs(live_, *snapshot, owner));
  }
  auto row = rows.lower_bound(from);
  while (row != rows.end() && visit_within(row->first, row->second)) ++row;
  return OkStatus();
}

}  // namespace cairn
