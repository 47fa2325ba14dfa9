// Where a mount still is when it has been taken away from one place: bind mounts, and the mount
// namespaces that began while it was there, as those of containers do.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "common/mount_table.h"

namespace cairn {

struct MountPlace {
  pid_t process = 0;  // one that has it in a mount namespace of its own; 0: it is in ours
  std::string mount_point;
};

// Whether the kernel still has the file system of `mount`, for whomever.
bool IsInUse(const MountEntry& mount);

// One place in ours and one in each other namespace that we may look into.
std::vector<MountPlace> FindPlaces(const MountEntry& mount);

// "/srv/data", "/mnt for process 4711 (nginx)".
std::string PlaceText(const MountPlace& place);

// Has the mount write back all that is buffered, as it does when it ends. Never hangs.
Status WriteBackAt(const MountPlace& place, Duration time);

}  // namespace cairn
