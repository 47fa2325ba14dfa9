// One row for each command of the log: what must hold before it is proposed and applied. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "common/ids.h"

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
  // The command names these inodes and changes what mounts may cache of them, so the leader first
  // recalls their leases. Unused places are 0. The handler adds inodes that it finds by name.
  std::array<uint64_t, 2> inodes;
};

CommandTraits TraitsOf(const v1::Command& command);
// Returns the column `inodes` without its unused places.
std::vector<InodeId> InodesChangedBy(const v1::Command& command);

}  // namespace cairn
