// One row for each command of the log: what must hold before it is proposed and applied. Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/command.pb.h"

namespace cairn {

// How much of the metaserver's disk must be free (see disk_reserve.h).
enum class RoomNeeded {
  kNone,         // The command frees room, or nobody could free any without it.
  kChangesRows,  // It changes rows that exist.
  kAddsRows,     // It adds rows, or bytes that a user chooses.
};

struct CommandTraits {
  // The lowest cluster version in which all metaservers apply the command alike. Version 1 is
  // release 0.1, so no new command has it.
  uint32_t version;
  RoomNeeded room;
  // Points into a command that a mount may retry and that must run once (rule M3); otherwise null.
  const v1::RequestId* request_id;
};

CommandTraits TraitsOf(const v1::Command& command);

}  // namespace cairn
