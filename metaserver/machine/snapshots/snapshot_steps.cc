// The commands that take a snapshot, show it, and remove it again.
#include "metaserver/machine/snapshots/snapshot_steps.h"

#include <algorithm>
#include <optional>

#include "common/cluster_version.h"
#include "common/printable.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/mirror_rows.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

using SnapshotStep = v1::SnapshotCommand::Step;

constexpr size_t kMostRowsCollected = 1000;

// Slots go round, so that a mount which still has the number of a removed inode finds nothing.
Result<uint32_t> TakeSlot(MetadataTransaction& txn) {
  v1::Books& books = *txn.mutable_state().mutable_books();
  if (books.snapshot_count() >= kListingSlot - 1 ||
      IsInSnapshot(InodeId(txn.state().next_inode()))) {
    return Fail(ErrorCode::kNoSpace, "the cluster has run out of snapshot ids");
  }
  while (true) {
    books.set_last_snapshot_slot(books.last_snapshot_slot() % (kListingSlot - 1) + 1);
    ASSIGN_OR_RETURN(const auto used, txn.Get(schema::SnapshotSlotKey(books.last_snapshot_slot())));
    if (!used) return books.last_snapshot_slot();
  }
}

// Returns false for the retry of a request that has taken its snapshot.
Result<bool> CheckSnapshotIsNew(const SnapshotStep& step, const MetadataTransaction& txn) {
  const v1::SnapshotOrigin& origin = step.origin();
  const bool is_hidden = origin.maker() == v1::SnapshotOrigin::JOB;
  if (!is_hidden) RETURN_IF_ERROR(CheckSnapshotName(origin.name()));
  ASSIGN_OR_RETURN(const auto snapshots, FindSnapshots(txn, InodeId(step.directory())));
  size_t count = 0;
  for (const v1::SnapshotRow& other : snapshots) {
    if (other.state() == v1::SnapshotRow::REMOVING) continue;
    ++count;
    if ((other.origin().maker() == v1::SnapshotOrigin::JOB) != is_hidden) continue;
    if (other.origin().name() != origin.name()) continue;
    if (other.origin().nonce() == origin.nonce()) return false;
    if (is_hidden) continue;
    return Fail(ErrorCode::kExists, "a snapshot named {} already exists", Printable(origin.name()));
  }
  if (!snapshots.empty() && snapshots.back().era() == txn.state().books().era()) {
    return Fail(ErrorCode::kBusy, "the directory already has a snapshot in this snapshot epoch");
  }
  if (count < kMostSnapshotsOfDirectory) return true;
  return Fail(ErrorCode::kNoSpace,
              "the directory has reached the limit of {} snapshots: remove one first",
              kMostSnapshotsOfDirectory);
}

Status CheckTreeIsRecalled(const v1::Command& command, InodeId top, const ReadView& view) {
  if (MetaBugIs(MetaBug::kTakenWhileWritten)) return OkStatus();
  std::vector<uint64_t> recalled(command.recalled().begin(), command.recalled().end());
  std::ranges::sort(recalled);
  ASSIGN_OR_RETURN(const std::vector<InodeId> busy, FindBusyInodes(view, top));
  for (const InodeId inode : busy) {
    ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(view, inode));
    if (IsDirectory(record) || !std::ranges::binary_search(recalled, inode.value)) {
      return Status::Error(ErrorCode::kBusy, "a mount is changing inode {} of the tree", inode);
    }
  }
  return OkStatus();
}

// Returns whether it has taken one.
Result<bool> TakeSnapshot(const v1::Command& command, const SnapshotStep& step,
                          MetadataTransaction& txn) {
  const InodeId top(step.directory());
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(txn, top));
  ASSIGN_OR_RETURN(const bool is_new, CheckSnapshotIsNew(step, txn));
  if (!is_new) return false;
  if (step.origin().maker() == v1::SnapshotOrigin::MIRROR)
    RETURN_IF_ERROR(CheckMirrorMayTake(txn, top, step.origin()));
  RETURN_IF_ERROR(CheckTreeIsRecalled(command, top, txn));
  v1::SnapshotRow snapshot;
  ASSIGN_OR_RETURN(const uint32_t slot, TakeSlot(txn));
  v1::Books& books = *txn.mutable_state().mutable_books();
  snapshot.set_directory(top.value);
  snapshot.set_era(books.era());
  snapshot.set_slot(slot);
  *snapshot.mutable_origin() = step.origin();
  *snapshot.mutable_time() = command.time();
  if (txn.state().cluster_version() >= kInPlaceRestoreClusterVersion) {
    snapshot.set_last_export_serial(txn.state().last_export_serial());
  }
  snapshot.set_revision(books.revision());
  snapshot.set_map_version(txn.state().map_version());
  const InodeId parent(top == kRootInode ? 0 : directory.parent());
  ASSIGN_OR_RETURN(const auto sums, LoadRow<v1::Sums>(txn, schema::TreeSumsKey(parent, top)));
  if (sums) *snapshot.mutable_sums() = *sums;
  txn.Put(schema::SnapshotKey(top, books.era()), snapshot);
  txn.PutBytes(schema::SnapshotSlotKey(slot), schema::SnapshotKey(top, books.era()));
  txn.PutBytes(schema::UnsettledSnapshotKey(top, books.era()), "");
  books.set_snapshot_count(books.snapshot_count() + 1);
  return true;
}

Status ChangeSnapshotState(v1::SnapshotRow& snapshot, v1::SnapshotRow::State state,
                           MetadataTransaction& txn) {
  const InodeId top(snapshot.directory());
  const bool was_shown = IsShown(snapshot);
  snapshot.set_state(state);
  txn.Put(schema::SnapshotKey(top, snapshot.era()), snapshot);
  if (state == v1::SnapshotRow::READY) {
    txn.Erase(schema::UnsettledSnapshotKey(top, snapshot.era()));
  } else {
    txn.PutBytes(schema::UnsettledSnapshotKey(top, snapshot.era()), "");
  }
  if (was_shown == IsShown(snapshot)) return OkStatus();
  ASSIGN_OR_RETURN(v1::InodeRecord directory, LoadDirectory(txn, top));
  v1::Attributes& attributes = *directory.mutable_attributes();
  attributes.set_snapshots(was_shown ? attributes.snapshots() - 1 : attributes.snapshots() + 1);
  txn.StoreInode(directory);
  return OkStatus();
}

// A cursor says that the snapshot holds no rows any more. This one lies before all of its list.
void StopHolding(v1::SnapshotRow& snapshot, MetadataTransaction& txn) {
  if (!snapshot.cursor().empty()) return;
  snapshot.set_cursor(std::string(1, '\0'));
  txn.Put(schema::SnapshotKey(InodeId(snapshot.directory()), snapshot.era()), snapshot);
}

// Lists the row under the next older snapshot that holds it, or else drops that cover.
Status HandOverSavedRow(const v1::SnapshotRow& removed, const std::string& key,
                        MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::SavedRow>(txn, key));
  if (!row) return OkStatus();
  auto& covers = *row->mutable_covers();
  const auto cover = std::ranges::find_if(covers, [&](const v1::Cover& candidate) {
    return candidate.directory() == removed.directory() && candidate.first_era() <= removed.era() &&
           removed.era() < candidate.end_era();
  });
  if (cover == covers.end()) return OkStatus();
  ASSIGN_OR_RETURN(const std::optional<uint64_t> older, FindNewestSnapshot(txn, *cover));
  if (older && !MetaBugIs(MetaBug::kCollectsForOlder)) {
    txn.PutBytes(schema::SavedRowListPrefix(InodeId(removed.directory()), *older) + key, "");
    return OkStatus();
  }
  covers.erase(cover);
  if (!covers.empty()) {
    txn.Put(key, *row);
    return OkStatus();
  }
  txn.Erase(key);
  const uint64_t until = schema::KeyNumber(key.substr(key.size() - sizeof(uint64_t)));
  const InodeId inode(row->inode().attributes().inode());
  return ReleaseBytes(row->inode(), {LayerUser::Kind::kSnapshot, inode, until}, txn);
}

// The cursor spares each step the tombstones of the earlier ones.
Status CollectSnapshot(v1::SnapshotRow& snapshot, MetadataTransaction& txn) {
  StopHolding(snapshot, txn);
  const InodeId top(snapshot.directory());
  const std::string prefix = schema::SavedRowListPrefix(top, snapshot.era());
  std::vector<std::string> keys;
  RETURN_IF_ERROR(txn.Scan(prefix, prefix + snapshot.cursor(), [&](std::string_view key, auto) {
    keys.emplace_back(key.substr(prefix.size()));
    return keys.size() < kMostRowsCollected;
  }));
  for (const std::string& key : keys) {
    txn.Erase(prefix + key);
    RETURN_IF_ERROR(HandOverSavedRow(snapshot, key, txn));
  }
  if (keys.size() == kMostRowsCollected) {
    snapshot.set_cursor(keys.back());
    txn.Put(schema::SnapshotKey(top, snapshot.era()), snapshot);
    return OkStatus();
  }
  txn.Erase(schema::SnapshotKey(top, snapshot.era()));
  txn.Erase(schema::SnapshotSlotKey(snapshot.slot()));
  txn.Erase(schema::UnsettledSnapshotKey(top, snapshot.era()));
  v1::Books& books = *txn.mutable_state().mutable_books();
  books.set_snapshot_count(books.snapshot_count() - 1);
  return OkStatus();
}

Status SetSchedule(const SnapshotStep& step, MetadataTransaction& txn) {
  const InodeId top(step.directory());
  if (!step.has_schedule()) {
    txn.Erase(schema::ScheduleKey(top));
    return OkStatus();
  }
  RETURN_IF_ERROR(LoadDirectory(txn, top));
  txn.Put(schema::ScheduleKey(top), step.schedule());
  return OkStatus();
}

// Each of these may be repeated.
Status RunStepOfSnapshot(const SnapshotStep& step, MetadataTransaction& txn) {
  const std::string key = schema::SnapshotKey(InodeId(step.directory()), step.era());
  ASSIGN_OR_RETURN(auto snapshot, LoadRow<v1::SnapshotRow>(txn, key));
  const bool is_gone = !snapshot || snapshot->state() == v1::SnapshotRow::REMOVING;
  switch (step.kind()) {
    case v1::SnapshotCommand::FINISH:
      if (!snapshot || is_gone) {
        return {ErrorCode::kNotFound, "the snapshot was removed during the operation"};
      }
      return ChangeSnapshotState(*snapshot, v1::SnapshotRow::READY, txn);
    case v1::SnapshotCommand::REMOVE:
      if (!snapshot || is_gone) return OkStatus();
      // The tokens of one that was shown may name the top layers of live files (rule S7).
      if (!IsShown(*snapshot)) StopHolding(*snapshot, txn);
      return ChangeSnapshotState(*snapshot, v1::SnapshotRow::REMOVING, txn);
    case v1::SnapshotCommand::COLLECT:
      return snapshot && is_gone ? CollectSnapshot(*snapshot, txn) : OkStatus();
    default:
      return {ErrorCode::kUnimplemented, "this version does not support the snapshot step"};
  }
}

}  // namespace

// These rows are few, whatever the size of the tree.
Result<std::vector<InodeId>> FindBusyInodes(const ReadView& view, InodeId directory) {
  std::vector<InodeId> delegated;
  const auto add = [&](std::string_view key, auto) {
    delegated.push_back(schema::ParseDelegationKey(key).second);
  };
  RETURN_IF_ERROR(VisitRawRows(view, schema::kDelegationPrefix, add));
  ASSIGN_OR_RETURN(const auto written, LoadKeys(view, schema::kExtendPrefix, schema::KeyInode));
  for (const InodeId file : written) {
    ASSIGN_OR_RETURN(const bool has_writer, HasWriter(view, file));
    if (has_writer) delegated.push_back(file);
  }
  std::vector<InodeId> busy;
  for (const InodeId inode : delegated) {
    ASSIGN_OR_RETURN(const bool lies_in_tree, LiesInTree(view, inode, directory));
    if (lies_in_tree) busy.push_back(inode);
  }
  return busy;
}

Result<v1::Outcome> RunSnapshotCommand(const v1::Command& command, MetadataTransaction& txn) {
  bool has_taken = false;
  for (const SnapshotStep& step : command.snapshot().steps()) {
    if (step.kind() == v1::SnapshotCommand::TAKE) {
      RETURN_IF_ERROR(CheckHasSums(txn.state()));
      ASSIGN_OR_RETURN(const bool is_taken, TakeSnapshot(command, step, txn));
      has_taken |= is_taken;
    } else if (step.kind() == v1::SnapshotCommand::SCHEDULE) {
      RETURN_IF_ERROR(SetSchedule(step, txn));
    } else if (step.kind() == v1::SnapshotCommand::MIRROR) {
      RETURN_IF_ERROR(RunMirrorStep(step, command.time(), txn));
    } else {
      RETURN_IF_ERROR(RunStepOfSnapshot(step, txn));
    }
  }
  if (has_taken) RaiseEra(/*with_sync=*/true, txn);
  v1::Outcome outcome;
  outcome.set_era(txn.state().books().era());
  return outcome;
}

}  // namespace cairn
