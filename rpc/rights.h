// Decides by rpc/method_table.cc which role may call which method. The Dispatcher asks before every
// handler, so the answer holds for frames and for gRPC, on metaservers and on chunkservers.
#pragma once

#include "cairn/v1/hello.pb.h"
#include "cairn/v1/methods.pb.h"

namespace cairn {

// ROLE_NONE may call everything here; the services restrict ordinary users of a UNIX socket.
bool RoleMayCall(v1::Role role, v1::Method method);

}  // namespace cairn
