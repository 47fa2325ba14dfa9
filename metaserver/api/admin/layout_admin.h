// The Admin call that says what new files of a directory get.
#pragma once

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Everything must outlive the dispatcher's use.
struct LayoutAdminParts {
  ReplicatedState* state = nullptr;
  MapCache* maps = nullptr;
  ServerRegistry* registry = nullptr;
  LeaseTable* leases = nullptr;
};

// ADMIN_SET_LAYOUT. Beyond what the operation checks, kInvalidArgument: more copies than there are
// chunkservers in service; kNotLeader: only the leader knows those.
void RegisterLayoutAdmin(Dispatcher& dispatcher, LayoutAdminParts parts);

}  // namespace cairn
