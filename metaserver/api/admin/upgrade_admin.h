// The Admin calls that raise the cluster version (decision 0015).
#pragma once

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/group/metaserver_group.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Everything must outlive the dispatcher's use.
struct UpgradeAdminParts {
  ReplicatedState* state = nullptr;
  MapCache* maps = nullptr;
  ServerRegistry* registry = nullptr;
  MetaserverGroup* group = nullptr;
};

// ADMIN_FINALIZE_UPGRADE and ADMIN_PREPARE_UPGRADE.
void RegisterUpgradeAdmin(Dispatcher& dispatcher, UpgradeAdminParts parts);

}  // namespace cairn
