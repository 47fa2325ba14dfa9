#include "metaserver/jobs/job_target.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/printable.h"
#include "metaserver/frozen/frozen_trees.h"
#include "metaserver/jobs/hidden_tree.h"
#include "metaserver/jobs/tree_job_rows.h"
#include "metaserver/quotas/standing.h"
#include "namespace/names.h"
#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/parents.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr int kMostKeptNamesTried = 100;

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
                       "one step cannot move more than {} entries of a directory: restore it to "
                       "another place with --to",
                       kMostEntriesReplaced);
}

// The name is free in the target's directory, and also in the hidden top.
Result<std::string> FindKeptName(const v1::TreeJobRecord& job, const ReadView& view) {
  const std::string& name = job.order().name();
  for (int number = 1; number <= kMostKeptNamesTried; ++number) {
    std::string kept = fmt::format("{}before-restore-{}", name.empty() ? "" : ".", job.id());
    if (number > 1) kept += fmt::format("-{}", number);
    kept.insert(0, name, 0, kMaxNameBytes - kept.size());
    ASSIGN_OR_RETURN(const auto old, FindEntry(view, InodeId(job.order().directory()), kept));
    ASSIGN_OR_RETURN(const auto restored, FindEntry(view, InodeId(job.top()), kept));
    if (!old && !restored) return kept;
  }
  return Fail(ErrorCode::kExists, "no name is free for what would be replaced");
}

// It needs the rights of rename(2).
Status MoveAside(const v1::TreeJobOrder& order, const v1::DentryRecord& entry, InodeId new_parent,
                 const std::string& new_name, const v1::Time& now, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const v1::InodeRecord moved, LoadInode(txn, InodeId(entry.inode())));
  Status status = IsDirectory(moved) ? OkStatus() : CheckNotFrozen(txn, moved);
  v1::Command command;
  *command.mutable_time() = now;
  v1::RenameRequest& rename = *command.mutable_rename();
  *rename.mutable_caller() = order.caller();
  rename.set_parent(order.directory());
  rename.set_name(entry.name());
  rename.set_new_parent(new_parent.value);
  rename.set_new_name(new_name);
  if (status.ok()) status = internal::StatusOf(Rename(command, txn));
  if (!status.ok()) {
    return Status::Error(status.code(), "{} cannot be moved aside: {}", Printable(entry.name()),
                         status.message());
  }
  txn.EndChange(now);
  return OkStatus();
}

// The feed tells of one new name, whatever lies below it.
Status ShowUnder(InodeId directory, const std::string& name, v1::InodeRecord& inode,
                 const v1::Time& now, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadDirectory(txn, directory));
  if (IsDirectory(inode)) {
    if (parent.attributes().links() >= kMaxLinks) {
      return {ErrorCode::kTooManyLinks, "the directory has too many subdirectories"};
    }
    parent.mutable_attributes()->set_links(parent.attributes().links() + 1);
  }
  AddParent(directory, inode);
  HoldOnlyName(txn.state(), directory, name, inode);
  MarkChanged(inode, now);
  inode.attributes().version() == 0 ? txn.AddInode(inode) : txn.StoreInode(inode);
  txn.AddEntry(directory, name, InodeId(inode.attributes().inode()), inode.attributes().mode());
  MarkModified(parent, now);
  txn.StoreInode(parent);
  txn.EndChange(now);
  return OkStatus();
}

// It guards its entries as the directory did.
Result<InodeId> MakeKeptDirectory(const v1::InodeRecord& directory, const v1::Time& now,
                                  const v1::TreeJobRecord& job, MetadataTransaction& txn) {
  v1::TreeJobOrder order = job.order();
  order.set_keeps_owners(true);
  SourceEntry model;
  model.inode = directory;
  ASSIGN_OR_RETURN(v1::InodeRecord kept, InodeCopier(order, directory, now).Copy(model, txn));
  RETURN_IF_ERROR(ShowUnder(InodeId(order.directory()), job.kept_name(), kept, now, txn));
  return InodeId(kept.attributes().inode());
}

// The directory stays, with its snapshots, its schedule, its quota and its exports.
Status MoveEntriesAside(const v1::InodeRecord& directory, const v1::Time& now,
                        v1::TreeJobRecord& job, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto entries, LoadFirstEntries(txn, InodeId(job.order().directory())));
  if (entries.size() > kMostEntriesReplaced) return TooManyEntriesForOneStep();
  if (entries.empty()) return OkStatus();
  ASSIGN_OR_RETURN(*job.mutable_kept_name(), FindKeptName(job, txn));
  ASSIGN_OR_RETURN(const InodeId kept, MakeKeptDirectory(directory, now, job, txn));
  for (const v1::DentryRecord& entry : entries) {
    RETURN_IF_ERROR(MoveAside(job.order(), entry, kept, entry.name(), now, txn));
  }
  return OkStatus();
}

// A file that can be seen must have no hidden name, because that changes without a recall.
Result<bool> MayAppearInParts(const v1::TreeJobRecord& job, const ReadView& view) {
  bool may = !job.order().replaces();
  const std::string prefix = LinkedCopyPrefix(job.id());
  RETURN_IF_ERROR(
      view.Scan(prefix, prefix, [&](std::string_view, std::string_view) { return may = false; }));
  return may;
}

Status ShowEntries(const v1::Time& now, v1::TreeJobRecord& job, MetadataTransaction& txn) {
  const InodeId directory(job.order().directory());
  const InodeId top_id(job.top());
  ASSIGN_OR_RETURN(v1::InodeRecord top, LoadDirectory(txn, top_id));
  ASSIGN_OR_RETURN(auto entries, LoadFirstEntries(txn, top_id, job.emptied_key()));
  const bool is_last_part = entries.size() <= kMostEntriesReplaced;
  if (!is_last_part) {
    ASSIGN_OR_RETURN(const bool may, MayAppearInParts(job, txn));
    if (!may) return TooManyEntriesForOneStep();
    entries.pop_back();
    job.set_emptied_key(schema::DentryKey(top_id, entries.back().name()));
  }
  for (const v1::DentryRecord& entry : entries) {
    ASSIGN_OR_RETURN(const auto taken, FindEntry(txn, directory, entry.name()));
    if (taken) return Status::Error(ErrorCode::kExists, "{} exists", Printable(entry.name()));
    txn.RemoveEntry(top_id, entry.name(), InodeId(entry.inode()));
    EndHiddenChange(now, txn);
    ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(txn, InodeId(entry.inode())));
    if (IsDirectory(inode)) top.mutable_attributes()->set_links(top.attributes().links() - 1);
    RemoveParent(top_id, entry.name(), inode);
    RETURN_IF_ERROR(ShowUnder(directory, entry.name(), inode, now, txn));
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
  ASSIGN_OR_RETURN(auto directory, LoadRow<v1::InodeRecord>(txn, schema::InodeKey(id)));
  if (!directory || !IsDirectory(*directory)) {
    return Fail(ErrorCode::kNotFound, "the directory of the target was removed");
  }
  if (order.name().empty() && order.replaces()) {
    if (!IsOwner(directory->attributes(), order.caller())) {
      return Fail(ErrorCode::kPermission, "only its owner may replace all entries of a directory");
    }
    ASSIGN_OR_RETURN(const auto entries, LoadFirstEntries(txn, id));
    if (entries.size() > kMostEntriesReplaced) return Fail(TooManyEntriesForOneStep());
  } else if (!order.name().empty()) {
    RETURN_IF_ERROR(CheckName(order.name()));
    ASSIGN_OR_RETURN(const auto entry, FindEntry(txn, id, order.name()));
    if (entry && !order.replaces() &&
        CheckAccess(directory->attributes(), order.caller(), kMayExecute).ok()) {
      return Fail(ErrorCode::kExists, "{} exists", Printable(order.name()));
    }
  }
  if (!CheckAccess(directory->attributes(), order.caller(), kMayWrite | kMayExecute).ok()) {
    return Fail(ErrorCode::kAccessDenied, "user {} may not write the directory of the target",
                order.caller().uid());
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
      Status room = standing->CheckRoom(part, needed.*part, now);
      if (room.code() == ErrorCode::kQuotaExceeded) return room;
    }
  }
  return OkStatus();
}

// What cannot be read counts as absent, because the command reads it again.
std::vector<InodeId> FindInodesAtTarget(const v1::TreeJobOrder& order, const ReadView& view) {
  const InodeId directory(order.directory());
  std::vector<InodeId> inodes{directory};
  if (!order.replaces()) return inodes;
  if (!order.name().empty()) {
    const auto entry = FindEntry(view, directory, order.name());
    if (entry && *entry) inodes.emplace_back((*entry)->inode());
  } else if (const auto entries = LoadFirstEntries(view, directory)) {
    for (const v1::DentryRecord& entry : *entries) inodes.emplace_back(entry.inode());
  }
  return inodes;
}

Status PlaceResult(v1::InodeRecord& result, const v1::Time& now, v1::TreeJobRecord& job,
                   MetadataTransaction& txn) {
  const v1::TreeJobOrder& order = job.order();
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, CheckJobTarget(order, txn));
  if (order.name().empty()) {
    if (!IsDirectory(result)) {
      return {ErrorCode::kIsDirectory, "a file cannot take the place of this directory"};
    }
    if (order.replaces()) RETURN_IF_ERROR(MoveEntriesAside(directory, now, job, txn));
    return ShowEntries(now, job, txn);
  }
  const InodeId id(order.directory());
  ASSIGN_OR_RETURN(const auto old, FindEntry(txn, id, order.name()));
  if (old) {
    ASSIGN_OR_RETURN(*job.mutable_kept_name(), FindKeptName(job, txn));
    RETURN_IF_ERROR(MoveAside(order, *old, id, job.kept_name(), now, txn));
  }
  job.clear_top();
  return ShowUnder(id, order.name(), result, now, txn);
}

}  // namespace cairn
