#include "metaserver/api/metadata/metadata_service.h"

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/accounting/change_feed.h"
#include "metaserver/leader/jobs/tree_job_runner.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/leader/transactions/coordination.h"

namespace cairn {

MetadataService::MetadataService(ReplicatedState& state, SessionTable& sessions, Notices& notices,
                                 LeaseTable& leases, const ClusterSpace& space,
                                 PlacementGroups& groups, TokenIssuer& issuer, TaskScheduler& tasks)
    : tasks_(tasks),
      follower_(state, sessions, leases),
      authorizer_(state, sessions, issuer),
      quotas_(state, sessions, notices, leases),
      proposer_(state, notices, leases, quotas_),
      replies_(state, leases, proposer_, follower_.removed()),
      tokens_(sessions, authorizer_, issuer),
      orphans_(state, sessions, leases, proposer_, replies_),
      keeper_(state, sessions, notices, leases, follower_, proposer_, tasks),
      grants_(state, sessions, leases, authorizer_, quotas_, proposer_.gate()),
      batches_(state, leases, authorizer_),
      feed_(std::make_unique<ChangeFeed>(state)),
      coordination_(std::make_unique<Coordination>(
          Transactor::Parts{state, sessions, leases, proposer_, orphans_}, tasks)),
      snapshots_(std::make_unique<Snapshots>(state, tasks, notices, leases, proposer_, space)),
      tree_jobs_(std::make_unique<TreeJobRunner>(
          TreeJobRunner::Parts{state, leases, proposer_, snapshots_->taker(),
                               snapshots_->cold_files(), sessions.clock(), sessions, orphans_,
                               space, snapshots_->loop()},
          tasks)),
      parts_{state,       sessions,    notices,     leases,        space,   groups,
             authorizer_, quotas_,     proposer_,   replies_,      tokens_, orphans_,
             keeper_,     grants_,     batches_,    loss_reports_, *feed_,  *coordination_,
             *snapshots_, *tree_jobs_, user_health_} {
  snapshots_->SetLossMarkCheck(
      [&sessions, &groups] { return sessions.AwaitsPowerLossChecks(groups.CountPowerLosses()); });
  tasks.OnBatchApplied([this] { feed_->NoteApplied(); });
  tasks.OnStop([this] { feed_->Stop(); });
}

MetadataService::~MetadataService() {
  tasks_.Stop();
}

void MetadataService::Register(Dispatcher& dispatcher) const {
  RequestPipeline pipeline(dispatcher, parts_);
  RegisterAttributeHandlers(pipeline);
  RegisterCloneHandlers(pipeline);
  RegisterClusterHandlers(pipeline);
  RegisterDelegationHandlers(pipeline);
  RegisterFilesHandlers(pipeline);
  RegisterWaitHandlers(pipeline);
  RegisterJobHandlers(pipeline);
  RegisterLockHandlers(pipeline);
  RegisterLookupHandlers(pipeline);
  RegisterMirrorHandlers(pipeline);
  RegisterNameHandlers(pipeline);
  RegisterOpenHandlers(pipeline);
  RegisterPeekHandlers(pipeline);
  RegisterQuotaHandlers(pipeline);
  RegisterRemovalHandlers(pipeline);
  RegisterSessionHandlers(pipeline);
  RegisterSnapshotHandlers(pipeline);
  RegisterTokenHandlers(pipeline);
  RegisterTransactionHandlers(pipeline);
  RegisterTrashHandlers(pipeline);
  RegisterWriteHandlers(pipeline);
  RegisterXattrHandlers(pipeline);
}

}  // namespace cairn
