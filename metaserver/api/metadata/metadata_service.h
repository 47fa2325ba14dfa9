// Owns the parts that serve the namespace, and registers their handlers. README.md describes them.
#pragma once

#include <memory>

#include "metaserver/api/metadata/handler_parts.h"
#include "metaserver/leader/sessions/change_follower.h"
#include "metaserver/runtime/task_scheduler.h"
#include "rpc/dispatcher.h"

namespace cairn {

// It must outlive the proposals of its state, so stop the state before this is destroyed.
class MetadataService {
 public:
  MetadataService(ReplicatedState& state, SessionTable& sessions, Notices& notices,
                  LeaseTable& leases, const ClusterSpace& space, PlacementGroups& groups,
                  TokenIssuer& issuer, TaskScheduler& tasks);
  ~MetadataService();  // Stops the scheduler.

  void Register(Dispatcher& dispatcher) const;
  // REQUIRES: no request is served yet.
  void SetUserHealthQuery(const UserHealthQuery& query) { user_health_ = query; }

  SessionKeeper& keeper() { return keeper_; }
  Proposer& proposer() { return proposer_; }
  ChangeFeed& feed() { return *feed_; }
  Coordination& coordination() { return *coordination_; }
  Snapshots& snapshots() { return *snapshots_; }

 private:
  TaskScheduler& tasks_;
  ChangeFollower follower_;
  Authorizer authorizer_;
  QuotaWatch quotas_;
  Proposer proposer_;
  EntryReplies replies_;
  TokenGrants tokens_;
  OrphanRelease orphans_;
  SessionKeeper keeper_;
  DelegationGrants grants_;
  BatchCheck batches_;
  LossReports loss_reports_;
  const std::unique_ptr<ChangeFeed> feed_;
  const std::unique_ptr<Coordination> coordination_;
  const std::unique_ptr<Snapshots> snapshots_;
  const std::unique_ptr<TreeJobRunner> tree_jobs_;
  UserHealthQuery user_health_;
  const HandlerParts parts_;
};

}  // namespace cairn
