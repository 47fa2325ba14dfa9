// What a removal of disks would lose, by the leader's knowledge.
#pragma once

#include <string>
#include <vector>

#include "cli/chunkservers/remove_disks.h"
#include "cli/connection/admin_client.h"

namespace cairn {

// Lists every file that would or might lose data without `disks`, and changes nothing. The exit
// code is kRefused if there is one, or if not all files could be looked at.
Result<ExitCode> ShowRemovalLoss(AdminClient& client, const Removal& removal,
                                 const std::vector<v1::ChunkserverStatus>& disks,
                                 const Console& console);

// Returns lines for the end of a refusal, each after a line feed: the bytes and the first paths.
// It searches only for a few seconds. It is empty if the leader is too old to tell.
std::string FetchLossText(AdminClient& client, uint32_t disk, bool json, const Console& console);

}  // namespace cairn
