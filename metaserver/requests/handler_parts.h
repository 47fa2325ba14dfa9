// What the handlers of the Metadata service work with. MetadataService owns or outlives all of it.
#pragma once

#include <functional>

#include "metaserver/access/authorizer.h"
#include "metaserver/requests/batch_check.h"
#include "metaserver/requests/cluster_view.h"
#include "metaserver/requests/delegation_grants.h"
#include "metaserver/requests/entry_replies.h"
#include "metaserver/requests/loss_reports.h"
#include "metaserver/requests/orphan_release.h"
#include "metaserver/requests/proposer.h"
#include "metaserver/requests/session_keeper.h"
#include "metaserver/requests/token_grants.h"

namespace cairn {

namespace v1 {
class GetHealthResponse;
class GetQuotasResponse;
}  // namespace v1

class ChangeFeed;
class Coordination;
class Snapshots;
class TreeJobRunner;

// Returns the health report for an ordinary user to whom these quotas apply.
using UserHealthQuery = std::function<Result<v1::GetHealthResponse>(const v1::GetQuotasResponse&)>;

struct HandlerParts {
  ReplicatedState& state;
  SessionTable& sessions;
  Notices& notices;
  LeaseTable& leases;
  const ClusterSpace& space;
  PlacementGroups& groups;
  Authorizer& authorizer;
  QuotaWatch& quotas;
  Proposer& proposer;
  EntryReplies& replies;
  TokenGrants& tokens;
  OrphanRelease& orphans;
  SessionKeeper& keeper;
  DelegationGrants& grants;
  BatchCheck& batches;
  LossReports& loss_reports;
  ChangeFeed& feed;
  Coordination& coordination;
  Snapshots& snapshots;
  TreeJobRunner& tree_jobs;
  const UserHealthQuery& user_health;
};

}  // namespace cairn
