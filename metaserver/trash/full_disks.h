// Tells when the trash has to give way to the chunks of live files.
#pragma once

#include <cstdint>

#include "metaserver/cluster/server_registry.h"
#include "metaserver/map/map_cache.h"

namespace cairn {

// Returns 0 unless a disk is more than 85 % full. The chunks of a file lie on any disk, so all have
// to free as much as the fullest one, and this is their sum.
uint64_t FindExcessBytes(const MapSnapshot& map, const ServerRegistry& registry);

}  // namespace cairn
