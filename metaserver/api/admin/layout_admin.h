// The Admin call that says what new files of a directory get.
#pragma once

#include "metaserver/api/admin/handlers.h"

namespace cairn {

// ADMIN_SET_LAYOUT. Beyond what the operation checks, kInvalidArgument: more copies than there are
// chunkservers in service; kNotLeader: only the leader knows those.
void RegisterLayoutAdmin(Dispatcher& dispatcher, const AdminContext& parts);

}  // namespace cairn
