// The Admin calls that set, remove and list exports.
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

// A change is answered after the sessions whose rights it changes have been ended.
void RegisterExportAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
