#include "namespace/operations/xattrs.h"

#include "namespace/rows/scan_rows.h"
#include "permissions/xattr_rules.h"

namespace cairn {

namespace {

constexpr size_t kRoomForAclNames = 64;  // in the list

struct Sizes {
  size_t list = 0;  // of listxattr(2)
  size_t total = 0;
  void Add(std::string_view name, std::string_view value) {
    list += name.size() + 1;
    total += name.size() + value.size();
  }
};

}  // namespace

Status PutXattr(std::string_view name, std::string_view value, v1::InodeRecord& inode,
                MetadataTransaction& txn) {
  v1::Attributes& attributes = *inode.mutable_attributes();
  const InodeId id(attributes.inode());
  Sizes sizes;
  sizes.Add(name, value);
  bool replaces = false;
  if (attributes.xattrs() > 0) {
    RETURN_IF_ERROR(VisitRows<v1::XattrRecord>(
        txn, schema::XattrPrefix(id), [&](auto, const v1::XattrRecord& row) {
          row.name() == name ? void(replaces = true) : sizes.Add(row.name(), row.value());
        }));
  }
  if (sizes.list > kMaxXattrListBytes - kRoomForAclNames || sizes.total > kMaxXattrTotalBytes) {
    return Status::Error(ErrorCode::kNoSpace,
                         "{} bytes of extended attributes exceed the limit for inode {}",
                         sizes.total, id);
  }
  v1::XattrRecord row;
  row.set_name(name.data(), name.size());
  row.set_value(value.data(), value.size());
  txn.ChangeXattr(schema::XattrKey(id, name), &row);
  if (!replaces) attributes.set_xattrs(attributes.xattrs() + 1);
  return OkStatus();
}

Result<bool> RemoveXattr(std::string_view name, v1::InodeRecord& inode, MetadataTransaction& txn) {
  v1::Attributes& attributes = *inode.mutable_attributes();
  if (attributes.xattrs() == 0) return false;
  std::string key = schema::XattrKey(InodeId(attributes.inode()), name);
  ASSIGN_OR_RETURN(const auto row, txn.Get(key));
  if (!row) return false;
  txn.ChangeXattr(std::move(key), nullptr);
  attributes.set_xattrs(attributes.xattrs() - 1);
  return true;
}

Result<bool> DropCapability(v1::InodeRecord& inode, MetadataTransaction& txn) {
  return RemoveXattr(kCapabilityName, inode, txn);
}

}  // namespace cairn
