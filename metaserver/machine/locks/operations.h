// Locks. Grant, refusal, wait and cancel are all commands (rule L8). Each tells in Outcome.woken
// whose requests wait no longer because of it: session and sequence, one after the other.
#pragma once

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

Result<v1::Outcome> Lock(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> CancelLock(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> BreakLock(const v1::Command& command, MetadataTransaction& txn);

}  // namespace cairn
