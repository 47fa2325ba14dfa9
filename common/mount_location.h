// What a mount tells the metaserver about its location.
#pragma once

#include <string>

namespace cairn {

struct MountLocation {
  std::string mount_point;  // Only shown to operators.
  std::string directory;    // Path of the mounted directory in the cluster, or empty for its root.
};

}  // namespace cairn
