// Every change of names, attributes and file sizes, one function and one file each. They are
// pure: only the command and the rows decide, never a clock, randomness or I/O (rule M7). A failed
// operation may leave changes in the transaction, and its caller rolls them back.
#pragma once

#include "cairn/v1/command.pb.h"
#include "common/status.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// The namespace. Outcome.inode is the inode made or changed; for those that take a name away, the
// one that lost it.
Result<v1::Outcome> SetAttributes(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> SetXattr(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Create(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> MakeNode(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> MakeDirectory(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> MakeSymlink(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Link(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Unlink(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RemoveDirectory(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Rename(const v1::Command& command, MetadataTransaction& txn);

// Bytes of files.
Result<v1::Outcome> CommitWrite(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Extend(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> EndExtend(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> OpenTruncate(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> ReleaseOrphan(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RemoveOrphan(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> FinishTrim(const v1::Command& command, MetadataTransaction& txn);

}  // namespace cairn
