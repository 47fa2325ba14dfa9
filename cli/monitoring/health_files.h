// The files that health items are about.
#pragma once

#include "cli/connection/admin_client.h"
#include "cli/output/output.h"

namespace cairn {

// `cairn health` waits for the files until so long after its start.
inline constexpr Duration kHealthFilesTime = std::chrono::seconds(1);

// The leader searches for files only after it has been asked, so this asks again while it searches.
// It returns the last answer when the deadline has passed or the leader fails to give another.
v1::GetHealthResponse AwaitHealthFiles(AdminClient& client, const Address& leader,
                                       v1::GetHealthResponse health, Deadline deadline);

// Adds the paths from each mount's latest event to WRITES_LOST, if the caller may list events.
void NameLostWrites(AdminClient& client, const Address& leader, v1::GetHealthResponse& health,
                    Deadline deadline);

void PrintHealthFiles(const v1::GetHealthResponse& health, const Console& console);

}  // namespace cairn
