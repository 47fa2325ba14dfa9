#include "metaserver/machine/jobs/inode_copier.h"

#include <sys/stat.h>

#include <algorithm>

#include "common/database_files.h"
#include "common/hash.h"
#include "metaserver/machine/layers/file_layers.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"
#include "permissions/xattr_rules.h"

namespace cairn {
namespace {

constexpr int kMaxFormerInodes = 8;

// Lets a directory's `.snapshots` show the snapshots from before the restore, and a later restore
// find a database in them.
void RecordFormerInodes(const v1::InodeRecord& source, v1::InodeRecord& copy) {
  AddFormerInode(LiveInodeOf(InodeId(source.attributes().inode())).value, copy);
  for (const uint64_t former : source.former_inodes()) AddFormerInode(former, copy);
}

}  // namespace

void AddFormerInode(uint64_t former, v1::InodeRecord& directory) {
  if (directory.former_inodes_size() < kMaxFormerInodes &&
      std::ranges::count(directory.former_inodes(), former) == 0) {
    directory.add_former_inodes(former);
  }
}

InodeId TakeInodeNumber(MetadataTransaction& txn) {
  const InodeId inode(txn.state().next_inode());
  txn.mutable_state().set_next_inode(inode.value + 1);
  return inode;
}

InodeCopier::InodeCopier(const v1::TreeJobOrder& order, const v1::InodeRecord& directory,
                         const v1::Time& now)
    : order_(order),
      now_(now),
      new_group_((directory.attributes().mode() & S_ISGID) != 0 ? directory.attributes().gid()
                                                                : order.caller().gid()) {}

Status InodeCopier::CheckRights(const v1::InodeRecord& source) const {
  if (order_.keeps_owners()) return OkStatus();
  const v1::Attributes& attributes = source.attributes();
  const uint32_t mode = attributes.mode();
  // A character device 0 is an overlay's whiteout, which anybody may make.
  const bool is_device = S_ISBLK(mode) || (S_ISCHR(mode) && attributes.device() != 0);
  if (is_device) return {ErrorCode::kPermission, "only root may copy a device"};
  if (!S_ISDIR(mode) && !S_ISREG(mode)) return OkStatus();
  const uint32_t rights = S_ISDIR(mode) ? kMayRead | kMayExecute : kMayRead;
  if (CheckAccess(attributes, order_.caller(), rights).ok()) return OkStatus();
  return Status::Error(ErrorCode::kAccessDenied, "user {} has no read permission",
                       order_.caller().uid());
}

// Nobody but root gets a program that runs with the rights of another user or group.
void InodeCopier::SetOwners(v1::Attributes& attributes) const {
  const v1::Caller& caller = order_.caller();
  if (IsRoot(caller)) return;
  const bool is_owner = attributes.uid() == caller.uid();
  const bool is_member = InGroup(caller, attributes.gid());
  if (!S_ISDIR(attributes.mode())) {
    if (!is_owner) attributes.set_mode(attributes.mode() & ~uint32_t{S_ISUID | S_ISGID});
    if (!is_member) attributes.set_mode(attributes.mode() & ~uint32_t{S_ISGID});
  }
  if (order_.keeps_owners()) return;
  attributes.set_uid(caller.uid());
  if (!is_member) attributes.set_gid(new_group_);
}

bool InodeCopier::Keeps(const v1::XattrRecord& xattr) const {
  if (IsRoot(order_.caller())) return true;
  return order_.keeps_owners() ? xattr.name() != kCapabilityName
                               : xattr.name().starts_with("user.");
}

// Only what is named here is copied, so a copy is never frozen and has no snapshots.
Result<v1::InodeRecord> InodeCopier::Copy(const SourceEntry& source,
                                          MetadataTransaction& txn) const {
  const v1::Attributes& from = source.inode.attributes();
  const InodeId id = TakeInodeNumber(txn);
  v1::InodeRecord copy;
  v1::Attributes& to = *copy.mutable_attributes();
  to.set_inode(id.value);
  to.set_mode(from.mode());
  to.set_links(IsDirectory(source.inode) ? 2 : 1);
  to.set_uid(from.uid());
  to.set_gid(from.gid());
  to.set_device(from.device());
  *to.mutable_access_time() = from.access_time();
  *to.mutable_modify_time() = from.modify_time();
  *to.mutable_change_time() = now_;
  *to.mutable_birth_time() = now_;
  to.set_access_acl(from.access_acl());
  to.set_default_acl(from.default_acl());
  SetOwners(to);
  for (const v1::XattrRecord& xattr : source.xattrs) {
    if (!Keeps(xattr)) continue;
    txn.Put(schema::XattrKey(id, xattr.name()), xattr);
    to.set_xattrs(to.xattrs() + 1);
  }
  if (IsRegularFile(source.inode)) {
    copy.set_is_database(source.inode.is_database());
    if (order_.relinks() && HasWholePages(from.size())) RecordFormerInodes(source.inode, copy);
    *copy.mutable_file()->mutable_layout() = source.inode.file().layout();
    if (source.inode.file().has_placement()) {
      *copy.mutable_file()->mutable_placement() = source.inode.file().placement();
    }
    // Without chunks to share, copies need not lie where their source does.
    copy.mutable_file()->mutable_layout()->set_seed(MixBits(id.value));
    RETURN_IF_ERROR(ShareBytes(source.inode, from.size(), copy, txn));
    return copy;
  }
  if (order_.relinks() && IsDirectory(copy)) RecordFormerInodes(source.inode, copy);
  to.set_size(from.size());
  copy.set_symlink_target(source.inode.symlink_target());
  if (source.inode.has_trash_seconds()) copy.set_trash_seconds(source.inode.trash_seconds());
  if (source.inode.has_layout_policy()) {
    *copy.mutable_layout_policy() = source.inode.layout_policy();
  }
  return copy;
}

}  // namespace cairn
