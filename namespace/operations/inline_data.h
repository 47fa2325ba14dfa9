// Contents of small files inside their inode (rule L6). Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/command.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "namespace/limits.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// The inode holds all that was written to the file. An empty file is not inline.
inline bool IsInline(const v1::InodeRecord& inode) { return !inode.file().inline_data().empty(); }

// A mount before release 0.4 would read zeros past kMaxInlineBytes of such a file.
inline bool IsInlineJournal(const v1::FileMap& file) {
  return file.inline_data().size() > kMaxInlineBytes;
}

// Takes the contents that a commit brings, but for their size.
// kStaleGeneration: they replace others than the writer knew, or the file has chunks or was cut;
// kWouldBlock: another session may be writing chunks.
Status TakeInlineData(const v1::CommitWriteRequest& request, v1::InodeRecord& inode,
                      MetadataTransaction& txn);

// A commit brings chunks: they take the place of inline data, if there is any.
// kStaleGeneration: it is not what the writer put into them.
Status LeaveInode(const v1::CommitWriteRequest& request, v1::InodeRecord& inode);

// Whether there may be chunks, now or later, of a file that is inline: its own are strays, written
// by sessions other than `except`.
Result<bool> MayHaveStrays(InodeId inode, SessionId except, const MetadataTransaction& txn);

}  // namespace cairn
