// The command that takes, removes and schedules snapshots (decision 0050).
#pragma once

#include <vector>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// All steps of a command take effect, or none. Those that take snapshots share one new era, which
// asks for a sync, and each snapshot has the era before that.
//
// TAKE fails with kBusy while a living session has a delegation in the tree or writes a file of it
// that the command does not list as recalled (rule S2). A command takes one of a directory. It
// fails with kExists for a name that is taken. With the nonce of the snapshot that has the name, it
// does nothing. FINISH and REMOVE change the directory, so its leases must be recalled.
// COLLECT must wait until an era has passed that began after REMOVE (rule S7).
Result<v1::Outcome> RunSnapshotCommand(const v1::Command& command, MetadataTransaction& txn);

// Returns the delegated directories and the files with writers that TAKE has to know of.
Result<std::vector<InodeId>> FindBusyInodes(const ReadView& view, InodeId directory);

}  // namespace cairn
