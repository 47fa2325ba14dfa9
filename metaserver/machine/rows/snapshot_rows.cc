#include "metaserver/machine/rows/snapshot_rows.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/printable.h"
#include "metaserver/machine/rows/name_rows.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {

// No name has a byte 0, so saved rows are in the order of their live keys.
std::string SavedRowPrefix(std::string_view key) {
  return schema::HistoryPrefix(key, 0);
}

std::string SavedRowKey(std::string_view key, uint64_t until) {
  return schema::HistoryKey(key, 0, until);
}

Result<std::optional<v1::SnapshotRow>> FindSnapshotOfSlot(const ReadView& view, uint32_t slot) {
  ASSIGN_OR_RETURN(const std::optional<std::string> key, view.Get(schema::SnapshotSlotKey(slot)));
  if (!key) return std::nullopt;
  return LoadRow<v1::SnapshotRow>(view, *key);
}

Result<std::vector<v1::SnapshotRow>> FindSnapshots(const ReadView& view, InodeId directory) {
  return LoadRows<v1::SnapshotRow>(view, schema::SnapshotPrefix(directory));
}

Result<std::vector<v1::SnapshotRow>> FindUnsettledSnapshots(const ReadView& view, size_t most) {
  std::vector<std::string> keys;
  const auto add = [&](std::string_view key, std::string_view) {
    keys.push_back(std::string(schema::kSnapshotPrefix).append(key.substr(1)));
    return keys.size() < most;
  };
  RETURN_IF_ERROR(
      view.Scan(schema::kUnsettledSnapshotPrefix, schema::kUnsettledSnapshotPrefix, add));
  std::vector<v1::SnapshotRow> snapshots;
  for (const std::string& key : keys) {
    ASSIGN_OR_RETURN(auto row, LoadRow<v1::SnapshotRow>(view, key));
    if (row) snapshots.push_back(*std::move(row));
  }
  std::ranges::stable_sort(snapshots, {}, &v1::SnapshotRow::era);
  return snapshots;
}

Result<std::optional<uint64_t>> FindNewestSnapshot(const ReadView& view, const v1::Cover& cover) {
  const InodeId directory(cover.directory());
  const std::string prefix = schema::SnapshotPrefix(directory);
  std::vector<uint64_t> eras;
  const auto add = [&](std::string_view key, std::string_view) {
    const uint64_t era = schema::KeyNumber(key.substr(prefix.size()));
    if (era < cover.end_era()) eras.push_back(era);
    return era < cover.end_era();
  };
  RETURN_IF_ERROR(view.Scan(prefix, schema::SnapshotKey(directory, cover.first_era()), add));
  for (; !eras.empty(); eras.pop_back()) {
    ASSIGN_OR_RETURN(const auto row,
                     LoadRow<v1::SnapshotRow>(view, schema::SnapshotKey(directory, eras.back())));
    if (row && row->cursor().empty()) return eras.back();
  }
  return std::nullopt;
}

bool IsShown(const v1::SnapshotRow& snapshot) {
  return snapshot.state() == v1::SnapshotRow::READY &&
         snapshot.origin().maker() != v1::SnapshotOrigin::JOB;
}

Result<v1::SnapshotRow> LoadShownSnapshot(const ReadView& view, InodeId directory,
                                          std::string_view name) {
  ASSIGN_OR_RETURN(std::vector<v1::SnapshotRow> snapshots, FindSnapshots(view, directory));
  for (v1::SnapshotRow& snapshot : snapshots) {
    if (IsShown(snapshot) && snapshot.origin().name() == name) return std::move(snapshot);
  }
  return Fail(ErrorCode::kNotFound, "the directory has no snapshot named {}", Printable(name));
}

InodeId RootOf(const v1::SnapshotRow& snapshot) {
  return InodeInSlot(snapshot.slot(), InodeId(snapshot.directory()));
}

Status CheckSnapshotName(std::string_view name) {
  const auto refuse = [](std::string_view why) {
    return Status::Error(ErrorCode::kInvalidArgument, "a snapshot name {}", why);
  };
  if (name.empty()) return refuse("must not be empty");
  if (name == "." || name == "..") return refuse("must not be '.' or '..'");
  if (name.find('/') != std::string_view::npos) return refuse("must not contain a slash");
  if (name.find('\0') != std::string_view::npos) return refuse("must not contain a NUL byte");
  return name.size() > kMaxNameBytes ? refuse("must not exceed 255 bytes") : OkStatus();
}

Result<bool> LiesInTree(const ReadView& view, InodeId inode, InodeId directory) {
  if (inode == directory) return true;
  ASSIGN_OR_RETURN(const auto record, FindInodeRow(view, inode));
  if (!record || record->attributes().links() == 0) return false;
  std::vector<InodeId> above{InodeId(record->parent())};
  if (!IsDirectory(*record)) {
    ASSIGN_OR_RETURN(above, FindAllParents(view, *record));
  }
  std::set<InodeId> seen;
  for (const InodeId parent : above) {
    for (AncestorWalk at(view, parent, &seen); at; at.Up()) {
      if (at.id() == directory) return true;
      RETURN_IF_ERROR(at.FindInode());
    }
  }
  return false;
}

}  // namespace cairn
