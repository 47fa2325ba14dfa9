// The Admin call that changes a pool, and with it all files in that pool.
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

// ADMIN_SET_POOL. A change of copies or class fails as in placement/layout_checks.h.
void RegisterPoolAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
