#include "metaserver/machine/jobs/job_target.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/printable.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/jobs/entry_moves.h"
#include "metaserver/machine/jobs/hidden_tree.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "namespace/names.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// Returns at most one more than a command may move.
Result<std::vector<v1::DentryRecord>> LoadFirstEntries(const ReadView& view, InodeId directory,
                                                       const std::string& from = "") {
  std::vector<v1::DentryRecord> entries;
  const auto add = [&](std::string_view, v1::DentryRecord entry) {
    entries.push_back(std::move(entry));
    return entries.size() <= kMostEntriesReplaced;
  };
  const std::string prefix = schema::DentryPrefix(directory);
  RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view, prefix, std::max(prefix, from), add));
  return entries;
}

Status TooManyEntriesForOneStep() {
  return Status::Error(ErrorCode::kTooLarge,
                       "cannot replace more than {} entries of a directory atomically: restore it "
                       "to another path with --to",
                       kMostEntriesReplaced);
}

// Before cluster version 4. The directory stays, with its snapshots and its settings.
Status MoveEntriesAside(const v1::InodeRecord& directory, const v1::Time& now,
                        v1::TreeJobRecord& job, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto entries, LoadFirstEntries(txn, InodeId(job.order().directory())));
  if (entries.size() > kMostEntriesReplaced) return TooManyEntriesForOneStep();
  if (entries.empty()) return OkStatus();
  ASSIGN_OR_RETURN(*job.mutable_kept_name(), FindKeptName(job, txn));
  const InodeId id(job.order().directory());
  ASSIGN_OR_RETURN(const InodeId kept,
                   MakeKeptDirectory(directory, {id, job.kept_name()}, now, job, txn));
  for (const v1::DentryRecord& entry : entries) {
    RETURN_IF_ERROR(MoveAside(job.order().caller(), id, entry, {kept, entry.name()}, now, txn));
  }
  return OkStatus();
}

// A file that can be seen must have no hidden name, unless the steps are recalled.
Result<bool> MayAppearInParts(const v1::TreeJobRecord& job, const ReadView& view) {
  ASSIGN_OR_RETURN(const bool has_links, HasRows(view, schema::LinkedCopyPrefix(job.id())));
  return !job.order().replaces() && !has_links;
}

Status ShowEntries(const v1::Time& now, v1::TreeJobRecord& job, MetadataTransaction& txn) {
  const InodeId directory(job.order().directory());
  const InodeId top_id(job.top());
  ASSIGN_OR_RETURN(v1::InodeRecord top, LoadDirectory(txn, top_id));
  ASSIGN_OR_RETURN(auto entries, LoadFirstEntries(txn, top_id, job.emptied_key()));
  const bool is_last_part = entries.size() <= kMostEntriesReplaced;
  if (!is_last_part) {
    ASSIGN_OR_RETURN(const bool may, MayAppearInParts(job, txn));
    if (!may && !job.order().relinks()) return TooManyEntriesForOneStep();
    if (!may) job.set_has_live_links(true);
    entries.pop_back();
    job.set_emptied_key(schema::DentryKey(top_id, entries.back().name()));
  }
  for (const v1::DentryRecord& entry : entries) {
    ASSIGN_OR_RETURN(const auto taken, FindEntry(txn, directory, entry.name()));
    if (taken) return Status::Error(ErrorCode::kExists, "{} exists", Printable(entry.name()));
    RETURN_IF_ERROR(ShowEntry(top, entry, directory, now, txn));
  }
  is_last_part ? txn.RemoveInode(top) : txn.StoreInode(top);
  EndHiddenChange(now, txn);
  if (is_last_part) job.clear_top();
  return OkStatus();
}

}  // namespace

Result<v1::InodeRecord> CheckJobTarget(const v1::TreeJobOrder& order,
                                       const MetadataTransaction& txn) {
  const InodeId id(order.directory());
  ASSIGN_OR_RETURN(auto directory, FindInodeRow(txn, id));
  if (!directory || !IsDirectory(*directory)) {
    return Fail(ErrorCode::kNotFound, "the parent directory of the target was removed");
  }
  if (order.name().empty() && order.replaces()) {
    if (!IsOwner(directory->attributes(), order.caller())) {
      return Fail(ErrorCode::kPermission,
                  "only the owner of a directory can replace all of its entries");
    }
    ASSIGN_OR_RETURN(const auto entries, LoadFirstEntries(txn, id));
    if (entries.size() > kMostEntriesReplaced && !order.is_in_place()) {
      return Fail(TooManyEntriesForOneStep());
    }
  } else if (!order.name().empty()) {
    RETURN_IF_ERROR(CheckName(order.name()));
    ASSIGN_OR_RETURN(const auto entry, FindEntry(txn, id, order.name()));
    if (entry && !order.replaces() &&
        CheckAccess(directory->attributes(), order.caller(), kMayExecute).ok()) {
      return Fail(ErrorCode::kExists, "{} exists", Printable(order.name()));
    }
  }
  if (!CheckAccess(directory->attributes(), order.caller(), kMayWrite | kMayExecute).ok()) {
    return Fail(ErrorCode::kAccessDenied, "user {} has no write permission on {}",
                order.caller().uid(),
                order.name().empty() ? "that directory: change its mode first"
                                     : "the parent directory of the target");
  }
  RETURN_IF_ERROR(CheckNotFrozen(txn, *directory));
  return *std::move(directory);
}

// What mounts hold of a quota is recalled when a step needs it.
Status CheckRoomForJob(const v1::TreeJobOrder& order, const v1::Time& now, const ReadView& view) {
  const v1::Sums& sums = order.expected();
  const Room needed{sums.allocated_bytes(), sums.files() + sums.directories()};
  ASSIGN_OR_RETURN(auto quotas, FindQuotasAbove(view, InodeId(order.directory())));
  if (!order.keeps_owners()) quotas.push_back({QuotaId::OfUser(order.caller().uid())});
  for (const QuotaAbove& above : quotas) {
    ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(view, above.quota));
    for (const RoomPart part : kRoomParts) {
      if (!standing || needed.*part == 0) continue;
      if (standing->CheckRoom(part, needed.*part, now).code() != ErrorCode::kQuotaExceeded)
        continue;
      return JobExceedsQuota(view, *standing, part, standing->used.*part + needed.*part, now);
    }
  }
  return OkStatus();
}

Status PlaceResult(v1::InodeRecord& result, const v1::Time& now, v1::TreeJobRecord& job,
                   MetadataTransaction& txn) {
  const v1::TreeJobOrder& order = job.order();
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, CheckJobTarget(order, txn));
  if (order.name().empty()) {
    if (!IsDirectory(result)) {
      return {ErrorCode::kIsDirectory, "cannot replace this directory with a file"};
    }
    if (order.replaces()) RETURN_IF_ERROR(MoveEntriesAside(directory, now, job, txn));
    return ShowEntries(now, job, txn);
  }
  const InodeId id(order.directory());
  ASSIGN_OR_RETURN(const auto old, FindEntry(txn, id, order.name()));
  if (old) {
    ASSIGN_OR_RETURN(*job.mutable_kept_name(), FindKeptName(job, txn));
    RETURN_IF_ERROR(MoveAside(order.caller(), id, *old, {id, job.kept_name()}, now, txn));
  }
  job.clear_top();
  return ShowUnder(id, order.name(), result, now, txn);
}

InodeId LiveTargetOf(const ReadView& view, const v1::TreeJobOrder& order) {
  const InodeId directory(order.directory());
  if (order.name().empty()) return directory;
  return InodeId(LoadEntry(view, directory, order.name()).value_or(v1::DentryRecord()).inode());
}

Result<InodeId> FindLiveCounterpart(const ReadView& view, const v1::TreeJobRecord& job,
                                    InodeId hidden) {
  std::vector<std::string> path;
  for (AncestorWalk at(view, hidden); at.id().value != job.top(); at.Up()) {
    ASSIGN_OR_RETURN(const v1::InodeRecord directory, at.LoadDirectory());
    path.push_back(directory.name());
  }
  InodeId live = LiveTargetOf(view, job.order());
  for (; !path.empty(); path.pop_back()) {
    live = InodeId(LoadEntry(view, live, path.back()).value_or(v1::DentryRecord()).inode());
  }
  return live;
}

Status CheckNoOverlap(const ReadView& view, const v1::TreeJobOrder& order,
                      const std::vector<v1::TreeJobRecord>& jobs) {
  const auto replaces = [&](const v1::TreeJobOrder& outer, const v1::TreeJobOrder& inner) {
    if (!outer.is_in_place() || inner.kind() == v1::TreeJobOrder::CLONE) return false;
    const InodeId top = LiveTargetOf(view, outer);
    return top != InodeId() && (top == LiveTargetOf(view, inner) ||
                                LiesInTree(view, InodeId(inner.directory()), top).value_or(false));
  };
  for (const v1::TreeJobRecord& job : jobs) {
    if (IsDecided(job) || !(replaces(job.order(), order) || replaces(order, job.order()))) continue;
    return Status::Error(
        ErrorCode::kTextBusy,
        "job {0} is restoring the same tree: wait for it, or run 'cairn job cancel {0}'", job.id());
  }
  return OkStatus();
}

}  // namespace cairn
