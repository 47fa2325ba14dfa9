// The stream Files.Watch. It is a loop over Files.ReadChanges, so a server keeps nothing else for
// it and a slow client holds nothing back.
#pragma once

#include <grpcpp/generic/async_generic_service.h>

#include "rpc/dispatcher.h"

namespace cairn {

inline constexpr char kWatchMethod[] = "/cairn.v1.Files/Watch";

// The stream ends with the first error, or when the client goes away. It deletes itself.
grpc::ServerGenericBidiReactor* NewWatchStream(const Dispatcher& dispatcher,
                                               grpc::GenericCallbackServerContext& context);

}  // namespace cairn
