// Admin calls about locks and sessions: what is locked by whom, and taking it away.
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

void RegisterLockAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
