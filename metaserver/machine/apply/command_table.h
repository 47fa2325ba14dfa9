// One row for each command of the log: what applies it, and what must hold before. Pure.
#pragma once

#include <vector>

#include "cairn/v1/command.pb.h"
#include "common/ids.h"
#include "namespace/operations/operation.h"

namespace cairn {

struct CommandTraits {
  Operation operation;  // It has no function if this program does not know the command.
  // Points into a command that a mount may retry and that must run once (rule M3); otherwise null.
  const v1::RequestId* request_id = nullptr;
  // Set for the restore's own commands, and a few that change neither files nor placement groups.
  bool runs_during_restore = false;
};

CommandTraits TraitsOf(const v1::Command& command);
// The id of the request inside a command; nullptr for commands of the metaserver itself.
const v1::RequestId* RequestIdOf(const v1::Command& command);
// Has the request inside this command run?
bool HasReply(const ReadView& view, const v1::Command& command);
// Returns the inodes that the command names by number and that mounts may have cached. The leader
// recalls their leases first, and the handler adds those that it finds by name.
std::vector<InodeId> InodesChangedBy(const v1::Command& command);

}  // namespace cairn
