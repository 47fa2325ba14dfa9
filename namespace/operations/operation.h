// One row of the command table.
#pragma once

#include <cstdint>

#include "cairn/v1/command.pb.h"
#include "common/status.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// How much of the metaserver's disk must be free (see metaserver/runtime/disk_reserve.h).
enum class RoomNeeded {
  kNone,         // The command frees room, or nobody could free any without it.
  kChangesRows,  // It changes rows that exist.
  kAddsRows,     // It adds rows, or bytes that a user chooses.
};

// Whether a quota may refuse the command. It must not once a program has been told that the change
// succeeded, nor for a removal (rule Q2).
enum class QuotaRule { kNoQuota, kQuota };

// Whether a frozen tree refuses the command (rule F1). It refuses changes by users, but not the
// cleanup after changes from before the freeze.
enum class FreezeRule { kNoFreeze, kFreeze };

// No column has a default, so a new command must state each.
struct Operation {
  using Run = Result<v1::Outcome> (*)(const v1::Command& command, MetadataTransaction& txn);

  Run run;
  // This is the lowest cluster version in which all metaservers apply the command alike. Version 1
  // is release 0.1, so no new command has it.
  uint32_t version;
  RoomNeeded room;
  QuotaRule quota;
  FreezeRule freeze;
};

}  // namespace cairn
