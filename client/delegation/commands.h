// What a mount must know of a command besides namespace/operations/commands.h.
#pragma once

#include "cairn/v1/command.pb.h"
#include "common/ids.h"
#include "namespace/operations/commands.h"

namespace cairn::client {

bool IsPlainOpen(const v1::Command& command);
// Returns whether the command only opens or locks a file, or reports a read. Such a command needs
// no place in the order of the mount's changes, and an fsync does not wait for it.
bool OnlyUsesFile(const v1::Command& command);

// Names the session in the commands whose effect depends on it.
void SetSession(v1::Command& command, SessionId session);

}  // namespace cairn::client
