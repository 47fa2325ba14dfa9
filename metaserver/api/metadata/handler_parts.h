// What the handlers of the Metadata service work with. MetadataService owns or outlives all of it.
#pragma once

#include <functional>

#include "metaserver/api/metadata/batch_check.h"
#include "metaserver/api/metadata/token_grants.h"
#include "metaserver/leader/access/authorizer.h"
#include "metaserver/leader/expiry/session_keeper.h"
#include "metaserver/leader/proposals/delegation_grants.h"
#include "metaserver/leader/proposals/entry_replies.h"
#include "metaserver/leader/proposals/orphan_release.h"
#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/leader/sessions/cluster_view.h"
#include "metaserver/leader/sessions/loss_reports.h"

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
