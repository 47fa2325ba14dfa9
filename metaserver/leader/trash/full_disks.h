// Tells when the trash has to give way to the chunks of live files.
#pragma once

#include <cstdint>

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/trash/trash_purger.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// Returns how many bytes the disks together have to free. That is 0 unless Cairn's chunks take more
// than 85 % of the room that the cluster has for them (decision 0040), or a disk that writes cannot
// pass by is more than 99 % full. What the disks will delete by themselves counts as free.
// Only the second rule applies while one host may be rebooting. A class that a pool uses is listed
// once it is 75 % full, and has to keep 6 % free.
SpaceShortage FindShortage(const MapSnapshot& map, const ServerRegistry& registry);

}  // namespace cairn
