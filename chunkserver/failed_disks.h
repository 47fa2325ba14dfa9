// Tells the metaservers of disks that cannot be opened, so that health names them and no placement
// group waits for them after a power cut (decision 0027).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cairn/v1/cluster.pb.h"
#include "chunkserver/replication/cluster_link.h"
#include "common/file.h"
#include "common/periodic_thread.h"
#include "common/status.h"

namespace cairn {

// Copies `identity` to `spare/identity` unless that names the same disk already. The copy serves
// only to say which disk has failed when `identity` itself is damaged. REQUIRES: the format is 3 or
// later.
Status KeepSpareIdentity(FileSystem& files, const std::string& directory);

// Counts `spare/identity` and the synced mark of the index if they are there and cannot be read. A
// start replaces both and loses nothing, but the disk has shown a fault.
uint64_t CountDamagedSideFiles(FileSystem& files, const std::string& directory);

// Thread-compatible. `metaserver` must outlive it.
class FailedDisks {
 public:
  explicit FailedDisks(MetaserverCaller& metaserver) : metaserver_(metaserver) {}

  // Ignores a directory that another process uses, or that has no readable identity. It also
  // ignores one below format 3, because an older metaserver would take the report for a join.
  // `frames` is where this process listens. REQUIRES: Start() was not called.
  void Add(FileSystem& files, const std::string& directory, const Status& cause,
           const v1::Endpoint& frames);
  // Reports each disk once. Blocks for a few seconds at most. Returns whether a leader answered.
  bool Report();
  // Repeats the reports until the object is destroyed, because a new leader knows nothing of them.
  void Start();

 private:
  MetaserverCaller& metaserver_;
  std::vector<v1::JoinRequest> reports_;
  PeriodicThread thread_;
};

}  // namespace cairn
