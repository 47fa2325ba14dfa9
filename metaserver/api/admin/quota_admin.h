// The calls by which administrators set and list quotas.
#pragma once

#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/notices.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// All of these must outlive the dispatcher's use.
struct QuotaAdminParts {
  ReplicatedState* state = nullptr;
  Proposer* proposer = nullptr;
  LeaseTable* leases = nullptr;
  const Notices* notices = nullptr;
};

void RegisterQuotaAdmin(Dispatcher& dispatcher, QuotaAdminParts parts);

}  // namespace cairn
