// Tells the metaservers of disks that are closed, so that health names them, and so that no
// placement group waits for a failed one after a power cut (decision 0027).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cairn/v1/cluster.pb.h"
#include "chunkserver/replication/map/cluster_link.h"
#include "common/data_directory.h"
#include "common/file.h"
#include "common/status.h"

namespace cairn {

// Copies `identity` to `spare/identity` unless that names the same disk already. The copy serves
// only to say which disk has failed when `identity` itself is damaged. REQUIRES: the format is 3 or
// later.
Status KeepSpareIdentity(FileSystem& files, const std::string& directory);

// Counts `spare/identity` and the synced mark of the index if they are there and cannot be read. A
// start replaces both and loses nothing, but the disk has shown a fault.
uint64_t CountDamagedSideFiles(FileSystem& files, const std::string& directory);

// Returns nothing if neither file can be read.
std::optional<IdentityFile> LoadIdentityOrSpare(FileSystem& files, const std::string& directory);

// Says nothing of a directory that another process uses. Neither does it of one below format 3,
// because an older metaserver would take the report for a join. `frames` is where this process
// listens. Blocks for a few seconds at most, and returns false if no leader has answered.
bool ReportClosedDisk(MetaserverCaller& metaserver, const IdentityFile& disk, const Status& cause,
                      const v1::Endpoint& frames);

}  // namespace cairn
