// The Admin calls that set, remove and list exports.
#pragma once

#include <functional>

#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Everything must outlive the dispatcher's use.
struct ExportAdminParts {
  ReplicatedState* state = nullptr;
  // Ends a session and fences it, which also voids its tokens.
  std::function<void(SessionId, std::function<void(const Status&)>)> shut_out;
};

// A change is answered after the sessions whose rights it changes have been ended.
void RegisterExportAdmin(Dispatcher& dispatcher, const ExportAdminParts& parts);

}  // namespace cairn
