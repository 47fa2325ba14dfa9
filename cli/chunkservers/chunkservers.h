// How verbs describe and change chunkservers.
#pragma once

#include <cstdint>
#include <string>

#include "cairn/v1/admin.pb.h"
#include "cli/chunkservers/disk_target.h"
#include "cli/connection/cluster_lookup.h"
#include "cli/connection/fleet.h"
#include "cli/output/output.h"
#include "common/clock.h"
#include "common/exit_code.h"
#include "common/status.h"

namespace cairn {

// "up", "silent 3.2 s", "draining", "maintenance until 2026-11-26 12:30:05", and together.
std::string ServerStateText(const v1::ChunkserverStatus& server, WallTime now);
bool InMaintenance(const v1::ChunkserverStatus& server, WallTime now);
Colour ServerColour(const v1::ChunkserverStatus& server, WallTime now);
// "HOST:PORT", of its frames.
std::string FramesText(const v1::ChunkserverStatus& server);
// The room that its chunks take, or "-" if it is not up.
std::string StoredText(const v1::ChunkserverStatus& server);
// Of the whole file system under its directory.
uint64_t UsedBytes(const v1::ChunkserverStatus& server);
// Rounded down; REQUIRES: its size is known.
uint64_t UsedPercent(const v1::ChunkserverStatus& server);

// Asks the leader for the change of each disk that is meant; `told` is what people read afterwards,
// behind the target's name. JSON is the requests, one a line. Asking again does what is left.
Result<ExitCode> ChangeServer(const ClusterOptions& options, const DiskTarget& target,
                              v1::SetServerRequest request, const std::string& told,
                              const Console& console);

// Ends a drain or a maintenance.
v1::SetServerRequest BackInService();

}  // namespace cairn
