// The Admin calls that raise the cluster version (decision 0015).
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

// ADMIN_FINALIZE_UPGRADE and ADMIN_PREPARE_UPGRADE.
void RegisterUpgradeAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
