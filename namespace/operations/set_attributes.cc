#include <sys/stat.h>

#include "common/cluster_version.h"
#include "namespace/operations/file_cuts.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/xattrs.h"
#include "namespace/rows/schema.h"
#include "namespace/times.h"
#include "permissions/access.h"
#include "permissions/acl.h"

namespace cairn {

namespace {

Status CheckMode(const v1::SetAttributesRequest& request, const v1::InodeRecord& inode) {
  if (!request.has_mode()) return OkStatus();
  if (IsSymlink(inode)) {
    return Status(ErrorCode::kNotSupported, "cannot change the mode of a symbolic link");
  }
  if (IsOwner(inode.attributes(), request.caller())) return OkStatus();
  return Status::Error(ErrorCode::kPermission, "cannot change the mode of inode {}",
                       request.inode());
}

// chown(2) that names nobody new. Kernels also ask so, in the name of whoever is about to write,
// for what a changed file lends no longer.
bool OnlyTakesLentRights(const v1::SetAttributesRequest& request) {
  const bool times = request.has_access_time() || request.has_modify_time() ||
                     request.access_time_now() || request.modify_time_now();
  return !times && !request.has_mode() && !request.has_uid() && !request.has_gid() &&
         !request.has_size();
}

// One who writes through a descriptor may not have the right any more. Then nothing changes here:
// the commit of what is written takes the bits.
bool MayTakeLentRights(const v1::Attributes& attributes, const v1::Caller& caller) {
  const bool lends =
      !S_ISDIR(attributes.mode()) && WithoutSetId(attributes, caller) != attributes.mode();
  return !lends || IsOwner(attributes, caller) || CheckAccess(attributes, caller, kMayWrite).ok();
}

bool ChangesOwnership(const v1::SetAttributesRequest& request) {
  return request.has_uid() || request.has_gid() || OnlyTakesLentRights(request);
}

Status CheckOwnership(const v1::SetAttributesRequest& request, const v1::InodeRecord& inode) {
  const v1::Attributes& attributes = inode.attributes();
  const v1::Caller& caller = request.caller();
  if (IsRoot(caller) || !ChangesOwnership(request)) return OkStatus();
  const bool owner = caller.uid() == attributes.uid();
  const bool uid_ok = !request.has_uid() || (owner && request.uid() == attributes.uid());
  const bool gid_ok =
      !request.has_gid() ||
      (owner && (request.gid() == attributes.gid() || InGroup(caller, request.gid())));
  if (uid_ok && gid_ok) return OkStatus();
  return Status::Error(ErrorCode::kPermission, "cannot change the ownership of inode {}",
                       request.inode());
}

Status CheckTimes(const v1::SetAttributesRequest& request, const v1::InodeRecord& inode) {
  RETURN_IF_ERROR(CheckTime(request.access_time()));
  RETURN_IF_ERROR(CheckTime(request.modify_time()));
  const bool chosen = request.has_access_time() || request.has_modify_time();
  const bool now = request.access_time_now() || request.modify_time_now();
  if ((!chosen && !now) || IsOwner(inode.attributes(), request.caller())) return OkStatus();
  // As Linux has it: whoever may write may set both to now, and nothing else.
  const bool touch = request.access_time_now() && request.modify_time_now();
  if (chosen || !touch) {
    return Status::Error(ErrorCode::kPermission, "cannot change the timestamps of inode {}",
                         request.inode());
  }
  return CheckAccess(inode.attributes(), request.caller(), kMayWrite);
}

Status CheckSize(const v1::SetAttributesRequest& request, const v1::InodeRecord& inode) {
  if (!request.has_size()) return OkStatus();
  if (IsDirectory(inode)) {
    return Status::Error(ErrorCode::kIsDirectory, "cannot truncate inode {}: not a regular file",
                         request.inode());
  }
  if (!IsRegularFile(inode)) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "cannot truncate inode {}: not a regular file", request.inode());
  }
  if (request.by_open_handle()) return OkStatus();
  return CheckAccess(inode.attributes(), request.caller(), kMayWrite);
}

Status SetOwnership(const v1::SetAttributesRequest& request, v1::InodeRecord& inode,
                    MetadataTransaction& txn) {
  if (!ChangesOwnership(request)) return OkStatus();
  v1::Attributes& attributes = *inode.mutable_attributes();
  if (!S_ISDIR(attributes.mode())) {
    attributes.set_mode(WithoutSetId(attributes, request.caller()));
    RETURN_IF_ERROR(DropCapability(inode, txn));
  }
  if (request.has_uid()) attributes.set_uid(request.uid());
  if (request.has_gid()) attributes.set_gid(request.gid());
  return OkStatus();
}

void SetMode(const v1::SetAttributesRequest& request, v1::Attributes& attributes) {
  if (!request.has_mode()) return;
  uint32_t bits = request.mode() & 07777;
  if (!IsRoot(request.caller()) && !InGroup(request.caller(), attributes.gid())) bits &= ~02000u;
  attributes.set_mode((attributes.mode() & S_IFMT) | bits);
  FitAclToMode(attributes);
}

void SetTimes(const v1::SetAttributesRequest& request, const v1::Time& now,
              v1::Attributes& attributes) {
  if (request.has_access_time()) *attributes.mutable_access_time() = request.access_time();
  if (request.has_modify_time()) *attributes.mutable_modify_time() = request.modify_time();
  if (request.access_time_now()) *attributes.mutable_access_time() = now;
  if (request.modify_time_now()) *attributes.mutable_modify_time() = now;
}

bool IsRewrittenSince(const v1::LossMark& loss, const v1::InodeRecord& inode) {
  if (WasEmptiedSince(inode, loss.generation())) return true;
  return loss.has_change_time() && WasEmptiedIn(inode, loss.generation()) &&
         IsLater(inode.emptied_time(), loss.change_time());
}

Status SetIncomplete(const v1::Command& command, v1::InodeRecord& inode, MetadataTransaction& txn) {
  const v1::SetAttributesRequest& request = command.set_attributes();
  v1::Attributes& attributes = *inode.mutable_attributes();
  const bool marks = request.has_mark_incomplete();
  if (!IsOwner(attributes, request.caller()) && !(marks && request.by_open_handle()))
    RETURN_IF_ERROR(CheckAccess(attributes, request.caller(), kMayWrite));
  if (!IsRegularFile(inode) || marks == attributes.is_incomplete() ||
      (marks && IsRewrittenSince(request.mark_incomplete(), inode)))
    return OkStatus();
  attributes.set_is_incomplete(marks);
  MarkChanged(inode, command.time());
  txn.StoreInode(inode);
  txn.NoteEvent(marks ? v1::CHANGE_CHANGED : v1::CHANGE_WRITTEN, inode);  // It arrives now.
  return OkStatus();
}

// Returns false if the row has no file that the caller may mark.
bool MarkKept(const v1::SetAttributesRequest& request, v1::TrashedInode& kept) {
  if (!IsRegularFile(kept.inode())) return false;
  v1::InodeRecord& file = *kept.mutable_inode();
  if (!IsOwner(file.attributes(), request.caller()) && !request.by_open_handle()) return false;
  if (IsRewrittenSince(request.mark_incomplete(), file)) return true;
  file.set_has_lost_writes(true);
  file.mutable_attributes()->set_is_incomplete(true);
  return true;
}

// A file without chunks is kept in the queue, and only the entry of its name leads there.
Result<bool> MarkInTrashQueue(const v1::SetAttributesRequest& request, MetadataTransaction& txn) {
  const v1::LossMark& mark = request.mark_incomplete();
  if (mark.directory() == 0) return false;
  const std::string name_key = schema::TrashedNameKey(InodeId(mark.directory()), mark.name());
  ASSIGN_OR_RETURN(const auto name, LoadRow<v1::TrashedName>(txn, name_key));
  if (!name) return false;
  for (const v1::TrashEntry& entry : name->entries()) {
    if (entry.inode() != request.inode()) continue;
    const std::string key = schema::TrashQueueKey(entry.is_large(), entry.due_ms(), entry.id());
    ASSIGN_OR_RETURN(auto queued, LoadRow<v1::QueuedTrash>(txn, key));
    if (!queued || !queued->has_kept() || !MarkKept(request, *queued->mutable_kept())) continue;
    txn.Put(key, *queued);
    return true;
  }
  return false;
}

// Returns false if the trash does not have the file's contents.
Result<bool> MarkInTrash(const v1::SetAttributesRequest& request, MetadataTransaction& txn) {
  if (!request.has_mark_incomplete() || txn.state().cluster_version() < kSharedHostsClusterVersion)
    return false;
  const std::string key = schema::TrashedInodeKey(InodeId(request.inode()));
  ASSIGN_OR_RETURN(auto kept, LoadRow<v1::TrashedInode>(txn, key));
  if (!kept) return MarkInTrashQueue(request, txn);
  if (!MarkKept(request, *kept)) return false;
  txn.Put(key, *kept);
  return true;
}

}  // namespace

Result<v1::Outcome> SetAttributes(const v1::Command& command, MetadataTransaction& txn) {
  const v1::SetAttributesRequest& request = command.set_attributes();
  v1::Outcome outcome;
  outcome.set_inode(request.inode());
  ASSIGN_OR_RETURN(const bool is_in_trash, MarkInTrash(request, txn));
  if (is_in_trash) return outcome;
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(txn, InodeId(request.inode())));
  RETURN_IF_ERROR(CheckMode(request, inode));
  RETURN_IF_ERROR(CheckOwnership(request, inode));
  RETURN_IF_ERROR(CheckTimes(request, inode));
  RETURN_IF_ERROR(CheckSize(request, inode));
  if ((request.has_mark_incomplete() || request.accept_incomplete()) &&
      txn.state().cluster_version() >= kSharedHostsClusterVersion) {
    RETURN_IF_ERROR(SetIncomplete(command, inode, txn));
    return outcome;
  }
  if (OnlyTakesLentRights(request) && !MayTakeLentRights(inode.attributes(), request.caller())) {
    return outcome;
  }

  if (request.has_size()) {
    RETURN_IF_ERROR(TruncateFile(command, request.caller(), request.size(), inode, txn));
  }
  v1::Attributes& attributes = *inode.mutable_attributes();
  RETURN_IF_ERROR(SetOwnership(request, inode, txn));
  SetMode(request, attributes);
  SetTimes(request, command.time(), attributes);
  MarkChanged(inode, command.time());
  txn.StoreInode(inode);
  txn.NoteEvent(request.has_size() ? v1::CHANGE_MODIFIED : v1::CHANGE_CHANGED, inode);
  return outcome;
}

}  // namespace cairn
