// Lets a chunkserver stop its other disks in order while one hangs.
#pragma once

#include <functional>
#include <set>

#include "chunkserver/disk_server.h"

namespace cairn {

// Runs `work` on another thread and waits for it. Returns false if `gives_up` said so first. The
// work then goes on, and the process must end without destroying anything that it uses.
bool RunOrAbandon(std::function<void()> work, const std::function<bool()>& gives_up);

// The disks that a stop has given up waiting for. Their threads may still run, so they are neither
// closed nor destroyed. Thread-compatible.
class HungDisks {
 public:
  // Returns true if the disk hangs or was abandoned before. It is abandoned from then on.
  bool Abandons(const DiskServer& disk);
  // Takes one step of the disk's stop. Returns false if the disk was abandoned before or meanwhile.
  bool Run(const DiskServer& disk, std::function<void()> step);
  // Closes the disk. kUnavailable: it is abandoned.
  Status Close(DiskServer& disk);
  bool empty() const { return abandoned_.empty(); }

 private:
  std::set<const DiskServer*> abandoned_;
};

}  // namespace cairn
