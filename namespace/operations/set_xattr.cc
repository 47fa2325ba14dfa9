#include <sys/stat.h>
#include <sys/xattr.h>

#include "namespace/operations/operations.h"
#include "namespace/operations/xattrs.h"
#include "namespace/times.h"
#include "permissions/access.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"

namespace cairn {

namespace {

Status CheckRequest(const v1::SetXattrRequest& request, const v1::Attributes& attributes) {
  const bool odd_flags = (request.flags() & ~uint32_t{XATTR_CREATE | XATTR_REPLACE}) != 0;
  if (odd_flags) {
    return Status::Error(ErrorCode::kInvalidArgument, "invalid setxattr flags {}", request.flags());
  }
  if (request.value().size() > kMaxXattrBytes) {
    return Status::Error(ErrorCode::kTooLarge, "the extended attribute value is {} bytes long",
                         request.value().size());
  }
  const Status allowed = CheckXattr(attributes, request.caller(), request.name(), XattrUse::kWrite);
  // Kernels take it off in the name of whoever is about to write to the file.
  const bool before_write = request.remove() && request.name() == kCapabilityName;
  if (!allowed.ok() && before_write) {
    return CheckAccess(attributes, request.caller(), kMayWrite);
  }
  return allowed;
}

Status CheckPresence(const v1::SetXattrRequest& request, bool present) {
  if (present && (request.flags() & XATTR_CREATE) != 0) {
    return Status::Error(ErrorCode::kExists, "{} of inode {}", request.name(), request.inode());
  }
  if (!present && (request.remove() || (request.flags() & XATTR_REPLACE) != 0)) {
    return Status::Error(ErrorCode::kNoData, "{} of inode {}", request.name(), request.inode());
  }
  return OkStatus();
}

// An ACL that is not there is taken away without a word. False: nothing changed.
Result<bool> ChangeAcl(const v1::SetXattrRequest& request, v1::Attributes& attributes) {
  Acl acl;
  if (!request.remove()) {
    ASSIGN_OR_RETURN(acl, ParseAcl(request.value()));
  }
  if (request.name() == kAccessAclName) {
    if (acl.empty() && attributes.access_acl().empty()) return false;
    SetAccessAcl(std::move(acl), request.caller(), attributes);
    return true;
  }
  if (!S_ISDIR(attributes.mode())) {
    if (acl.empty()) return false;
    return Fail(ErrorCode::kAccessDenied, "cannot set a default ACL on inode {}: not a directory",
                request.inode());
  }
  if (acl.empty() && attributes.default_acl().empty()) return false;
  attributes.set_default_acl(AclBytes(acl));
  return true;
}

Result<bool> ChangeRow(const v1::SetXattrRequest& request, v1::InodeRecord& inode,
                       MetadataTransaction& txn) {
  const std::string key = schema::XattrKey(InodeId(request.inode()), request.name());
  ASSIGN_OR_RETURN(const auto row, txn.Get(key));
  RETURN_IF_ERROR(CheckPresence(request, row.has_value()));
  if (request.remove()) return RemoveXattr(request.name(), inode, txn);
  RETURN_IF_ERROR(PutXattr(request.name(), request.value(), inode, txn));
  return true;
}

}  // namespace

Result<v1::Outcome> SetXattr(const v1::Command& command, MetadataTransaction& txn) {
  const v1::SetXattrRequest& request = command.set_xattr();
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(txn, InodeId(request.inode())));
  RETURN_IF_ERROR(CheckRequest(request, inode.attributes()));
  Result<bool> changed = IsAclName(request.name()) ? ChangeAcl(request, *inode.mutable_attributes())
                                                   : ChangeRow(request, inode, txn);
  RETURN_IF_ERROR(changed);
  v1::Outcome outcome;
  outcome.set_inode(request.inode());
  if (!*changed) return outcome;
  MarkChanged(inode, command.time());
  txn.StoreInode(inode);
  txn.NoteEvent(v1::CHANGE_CHANGED, inode);
  return outcome;
}

}  // namespace cairn
