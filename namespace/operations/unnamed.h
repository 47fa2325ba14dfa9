// Files that are made without a name, open(O_TMPFILE): an orphan from birth, held by the session
// that made it. Pure.
#pragma once

#include "cairn/v1/command.pb.h"
#include "common/status.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Whether the request says so.
bool MakesUnnamed(const v1::CreateRequest& request);

// The directory whose rights, group and layout such a file gets; it stays as it is.
// kInvalidArgument: a name all the same, or no session that would hold the file.
Result<v1::InodeRecord> LoadParentOfUnnamed(const MetadataTransaction& txn,
                                            const v1::CreateRequest& request);
Result<v1::Outcome> StoreUnnamed(const v1::CreateRequest& request, v1::InodeRecord& child,
                                 MetadataTransaction& txn);

// link(2) may give it a name, once, unless it was made with O_EXCL. What is remembered for that is
// the directory it was made in, as its parent.
bool MayGetFirstName(const v1::InodeRecord& inode);
// The caller of this function stores `inode`.
void GiveFirstName(v1::InodeRecord& inode, MetadataTransaction& txn);

}  // namespace cairn
