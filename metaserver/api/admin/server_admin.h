// Admin calls about chunkservers and repair: taking servers out of use, how a repair stands, what
// happened.
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

void RegisterServerAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
