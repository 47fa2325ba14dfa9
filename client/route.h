// Where the requests for one chunk go.
#pragma once

#include "common/ids.h"
#include "rpc/address.h"

namespace cairn::client {

struct Route {
  PgId group;
  Epoch epoch;
  ServerId primary;
  Address address;  // All disks of the primary's chunkserver share this address.
};

}  // namespace cairn::client
