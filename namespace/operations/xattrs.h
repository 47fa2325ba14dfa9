// The rows of an inode's extended attributes, and their number in the inode. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/records.pb.h"
#include "common/status.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Names and values of one inode.
inline constexpr size_t kMaxXattrTotalBytes = 1u << 20;

// Callers of these store `inode` afterwards.
// kNoSpace: more than one inode may have.
Status PutXattr(std::string_view name, std::string_view value, v1::InodeRecord& inode,
                MetadataTransaction& txn);
// False: there was none.
Result<bool> RemoveXattr(std::string_view name, v1::InodeRecord& inode, MetadataTransaction& txn);

// The file changed: what it lent to whoever ran it ends. True if there was something.
Result<bool> DropCapability(v1::InodeRecord& inode, MetadataTransaction& txn);

}  // namespace cairn
