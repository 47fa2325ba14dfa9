// The calls by which administrators set and list quotas.
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

void RegisterQuotaAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
