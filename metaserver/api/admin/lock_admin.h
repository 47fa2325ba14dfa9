// Admin calls about locks and sessions: what is locked by whom, and taking it away.
#pragma once

#include <functional>

#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Everything must outlive the dispatcher's use.
struct LockAdminParts {
  ReplicatedState* state = nullptr;
  std::function<void(const v1::Outcome&)> tell;  // hears whose requests for locks wait no longer
  std::function<void(SessionId, std::function<void(const Status&)> done)> shut_out;
};

void RegisterLockAdmin(Dispatcher& dispatcher, LockAdminParts parts);

}  // namespace cairn
