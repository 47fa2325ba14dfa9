#include "metaserver/machine/jobs/entry_moves.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "common/printable.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/jobs/hidden_tree.h"
#include "metaserver/machine/queues/jobs.h"
#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/parents.h"
#include "namespace/times.h"

namespace cairn {
namespace {

constexpr std::string_view kReplacedPrefix = "before-restore-";

}  // namespace

bool IsNameOfReplacedTree(std::string_view name, uint64_t last_job) {
  uint64_t job = 0;
  return name.starts_with(kReplacedPrefix) &&
         absl::SimpleAtoi(std::string(name.substr(kReplacedPrefix.size())), &job) &&
         job <= last_job;
}

Result<std::string> FindKeptName(const v1::TreeJobRecord& job, const ReadView& view) {
  constexpr int kMostKeptNamesTried = 100;
  const v1::TreeJobOrder& order = job.order();
  std::string name = order.name();
  // Without a dot, the replaced version would be a job too.
  if (order.is_in_place() && !name.empty() && FindQueue(view, InodeId(order.directory())))
    name.insert(0, ".");
  for (int number = 1; number <= kMostKeptNamesTried; ++number) {
    std::string kept = fmt::format("{}{}{}", name.empty() ? "" : ".", kReplacedPrefix, job.id());
    if (number > 1) kept += fmt::format("-{}", number);
    size_t length = std::min(name.size(), kMaxNameBytes - kept.size());
    // It ends between two UTF-8 characters.
    while (order.is_in_place() && length > 0 && (name[length] & 0xC0) == 0x80) --length;
    kept.insert(0, name, 0, length);
    ASSIGN_OR_RETURN(const auto old, FindEntry(view, InodeId(order.directory()), kept));
    ASSIGN_OR_RETURN(const auto restored, FindEntry(view, InodeId(job.top()), kept));
    if (!old && !restored) return kept;
  }
  return Fail(ErrorCode::kExists,
              "cannot find an unused name under which to keep the replaced files");
}

Status MoveAside(const v1::Caller& caller, InodeId parent, const v1::DentryRecord& entry,
                 const EntryPlace& to, const v1::Time& now, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const v1::InodeRecord moved, LoadInode(txn, InodeId(entry.inode())));
  Status status = IsDirectory(moved) ? OkStatus() : CheckNotFrozen(txn, moved);
  v1::Command command;
  *command.mutable_time() = now;
  v1::RenameRequest& rename = *command.mutable_rename();
  *rename.mutable_caller() = caller;
  rename.set_parent(parent.value);
  rename.set_name(entry.name());
  rename.set_new_parent(to.directory.value);
  rename.set_new_name(to.name);
  if (status.ok()) status = internal::StatusOf(Rename(command, txn));
  if (!status.ok()) {
    return Status::Error(status.code(), "{} cannot be moved aside: {}", Printable(entry.name()),
                         status.message());
  }
  txn.EndChange(now);
  return OkStatus();
}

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

Result<InodeId> MakeKeptDirectory(const v1::InodeRecord& directory, const EntryPlace& place,
                                  const v1::Time& now, const v1::TreeJobRecord& job,
                                  MetadataTransaction& txn, std::vector<v1::XattrRecord> xattrs) {
  v1::TreeJobOrder order = job.order();
  order.set_keeps_owners(true);
  SourceEntry model;
  model.inode = directory;
  model.xattrs = std::move(xattrs);
  ASSIGN_OR_RETURN(v1::InodeRecord kept, InodeCopier(order, directory, now).Copy(model, txn));
  RETURN_IF_ERROR(ShowUnder(place.directory, place.name, kept, now, txn));
  return InodeId(kept.attributes().inode());
}

Status ShowEntry(v1::InodeRecord& hidden, const v1::DentryRecord& entry, InodeId directory,
                 const v1::Time& now, MetadataTransaction& txn) {
  const InodeId from(hidden.attributes().inode());
  txn.RemoveEntry(from, entry.name(), InodeId(entry.inode()));
  EndHiddenChange(now, txn);
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(txn, InodeId(entry.inode())));
  if (IsDirectory(inode)) hidden.mutable_attributes()->set_links(hidden.attributes().links() - 1);
  RemoveParent(from, entry.name(), inode);
  RETURN_IF_ERROR(ShowUnder(directory, entry.name(), inode, now, txn));
  OrderRestoredJob(inode.attributes(), now, txn);
  return OkStatus();
}

}  // namespace cairn
