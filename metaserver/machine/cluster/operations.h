// The commands that change the cluster and its sessions, one function and one file each. A failed
// one may leave changes in the transaction, which ApplyCommand rolls back.
#pragma once

#include "cairn/v1/command.pb.h"
#include "common/status.h"
#include "namespace/operations/operations.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// The cluster and its sessions.
Result<v1::Outcome> FoundCluster(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> OpenSession(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> CloseSession(const v1::Command& command, MetadataTransaction& txn);
// Runs the changes that a mount has queued. Outcome.inode is the first of the reserved ids.
Result<v1::Outcome> CommitChanges(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> CommitWrites(const v1::Command& command, MetadataTransaction& txn);
// Outcome.changed says whether the file has grown.
Result<v1::Outcome> RecoverAppends(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RotateTokenKey(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> ReserveInodes(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RaiseClusterVersion(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> SetExport(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RemoveExport(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> KeepBooks(const v1::Command& command, MetadataTransaction& txn);

// Servers and placement. Each change of the map takes the next map version.
Result<v1::Outcome> JoinServer(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> NoteFault(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> CreateGroups(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> UpdateGroups(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> ActivateGroups(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> SetPool(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> SetServer(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RemoveServer(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> SetSettings(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> StartScrub(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> SetLayout(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> NoteRepair(const v1::Command& command, MetadataTransaction& txn);

// The metaservers themselves.
Result<v1::Outcome> Restore(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> NameMetaserver(const v1::Command& command, MetadataTransaction& txn);

}  // namespace cairn
