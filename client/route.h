// Where the requests for one chunk go.
#pragma once

#include "common/ids.h"
#include "rpc/address.h"

namespace cairn::client {

struct Route {
  PgId group;
  Epoch epoch;
  ServerId server;        // This is the primary, unless a read has chosen another copy.
  Address address;        // All disks of a chunkserver share its address.
  bool is_coded = false;  // The group has one part of the chunk, and is the first that has a disk.
};

// How far a disk is from the mount. The nearer ones compare as less.
enum class Distance { kOwnHost, kOwnRack, kFar };

// An active member of a group, from which its chunks can be read.
struct Copy {
  Route route;
  Distance distance = Distance::kFar;
  bool is_primary = false;
  bool is_slow = false;  // The leader says so.
  bool decodes = false;  // It holds another part of a coded chunk, and has to ask further disks.
};

}  // namespace cairn::client
