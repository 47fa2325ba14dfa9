// Admin calls that list chunks whose replicas differ, and forward requests about them to disks.
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

void RegisterDivergenceAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
