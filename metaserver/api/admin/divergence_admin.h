// Admin calls that list chunks whose replicas differ, and forward requests about them to disks.
#pragma once

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/channel_pool.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Everything must outlive the dispatcher's use.
struct DivergenceAdminParts {
  ReplicatedState* state = nullptr;
  MapCache* maps = nullptr;
  ServerRegistry* registry = nullptr;
  ChannelPool* channels = nullptr;
};

void RegisterDivergenceAdmin(Dispatcher& dispatcher, DivergenceAdminParts parts);

}  // namespace cairn
