#include "metaserver/requests/metadata_service.h"

#include "metaserver/books/change_feed.h"
#include "metaserver/requests/pipeline.h"
#include "metaserver/transactions/coordination.h"

namespace cairn {

MetadataService::MetadataService(ReplicatedState& state, SessionTable& sessions, Notices& notices,
                                 LeaseTable& leases, const ClusterSpace& space,
                                 PlacementGroups& groups, TokenIssuer& issuer)
    : follower_(state, sessions, leases),
      authorizer_(state, sessions, issuer),
      quotas_(state, sessions, notices, leases),
      proposer_(state, notices, leases, quotas_),
      replies_(state, leases, proposer_, follower_.removed()),
      tokens_(sessions, authorizer_, issuer),
      orphans_(state, sessions, leases, proposer_, replies_),
      keeper_(state, sessions, notices, leases, follower_, proposer_),
      grants_(state, sessions, leases, authorizer_, quotas_),
      batches_(state, leases, authorizer_),
      feed_(std::make_unique<ChangeFeed>(state)),
      coordination_(std::make_unique<Coordination>(
          Transactor::Parts{state, sessions, leases, proposer_, orphans_})),
      parts_{state,       sessions, notices,   leases,        space,   groups,
             authorizer_, quotas_,  proposer_, replies_,      tokens_, orphans_,
             keeper_,     grants_,  batches_,  loss_reports_, *feed_,  *coordination_} {}

MetadataService::~MetadataService() {
  feed_->Stop();
  coordination_->Stop();
}

void MetadataService::Register(Dispatcher& dispatcher) const {
  RequestPipeline pipeline(dispatcher, parts_);
  RegisterAttributeHandlers(pipeline);
  RegisterClusterHandlers(pipeline);
  RegisterDelegationHandlers(pipeline);
  RegisterFilesHandlers(pipeline);
  RegisterLockHandlers(pipeline);
  RegisterLookupHandlers(pipeline);
  RegisterNameHandlers(pipeline);
  RegisterOpenHandlers(pipeline);
  RegisterPeekHandlers(pipeline);
  RegisterQuotaHandlers(pipeline);
  RegisterRemovalHandlers(pipeline);
  RegisterSessionHandlers(pipeline);
  RegisterTransactionHandlers(pipeline);
  RegisterWriteHandlers(pipeline);
  RegisterXattrHandlers(pipeline);
}

}  // namespace cairn
