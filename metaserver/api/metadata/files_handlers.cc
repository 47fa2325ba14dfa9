// The service Files: the change feed, sums, quotas, and where the chunks of a file lie.

#include "cairn/v1/files.pb.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/accounting/change_feed.h"
#include "metaserver/machine/frozen/frozen_listing.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/usage/usage.h"
#include "permissions/access.h"

namespace cairn {
namespace {

void HandleReadChanges(
    const HandlerParts& parts,
    const PendingRequest<v1::ReadChangesRequest, v1::ReadChangesResponse>& call) {
  if (IsInSnapshot(InodeId(call.request().inode()))) {
    return call.Fail({ErrorCode::kNotSupported, "a snapshot has no changes to watch"});
  }
  FeedScope scope{.is_vouched = !call.principal().is_local_user()};
  if (const v1::Export* rule = call.principal().export_rule()) scope.top = InodeId(rule->inode());
  const auto reply = [&parts, call](const Result<v1::ReadChangesResponse>& changes) {
    if (!changes) return call.Fail(FinalOnlyOnLeader(parts.state, changes.error()));
    if (changes->changes().empty()) return call.Reply(*changes);
    // The client may have lost its export, or its way to the directory, while it has waited.
    v1::ReadChangesRequest request = call.request();
    const auto still = parts.authorizer.Authorize(call.peer(), Effect::kQuery, request);
    still ? call.Reply(*changes) : call.Fail(FinalOnlyOnLeader(parts.state, still.error()));
  };
  parts.feed.Read(call.request(), scope, reply);
}

// A snapshot keeps only the sums that its top had. So that has no parts.
Result<v1::GetUsageResponse> ReadUsageOfSnapshot(const ReadView& view,
                                                 const v1::GetUsageRequest& request) {
  const InodeId inode(request.inode());
  ASSIGN_OR_RETURN(const v1::InodeRecord top, LoadDirectory(view, inode));
  RETURN_IF_ERROR(CheckAccess(top.attributes(), request.caller(), kMayRead | kMayExecute));
  v1::GetUsageResponse response;
  if (request.finds_linked_incomplete()) {  // The mount searches the tree unless this is 0.
    ASSIGN_OR_RETURN(const auto snapshot, FindSnapshotOfSlot(view, SlotOf(inode)));
    if (snapshot)
      response.mutable_total()->set_incomplete_files(snapshot->sums().incomplete_files());
    return response;
  }
  const bool has_owners = request.parts() != v1::GetUsageRequest::NONE &&
                          request.parts() != v1::GetUsageRequest::SUBDIRECTORIES;
  if (SlotOf(InodeId(top.parent())) != kListingSlot || has_owners) {
    return Fail(ErrorCode::kNotSupported, "usage totals are available only for a whole snapshot");
  }
  ASSIGN_OR_RETURN(const v1::SnapshotRow snapshot,
                   LoadShownSnapshot(view, LiveInodeOf(inode), top.name()));
  *response.mutable_total() = snapshot.sums();
  return response;
}

void HandleGetUsage(const HandlerParts& parts,
                    const PendingRequest<v1::GetUsageRequest, v1::GetUsageResponse>& call) {
  if (IsInSnapshot(InodeId(call.request().inode()))) {
    return call.Finish(ReadUsageOfSnapshot(*parts.state.View(), call.request()));
  }
  const bool sees_all = !call.principal().is_confined() && IsRoot(call.request().caller());
  const auto answer = [&parts, call, sees_all] {
    call.Finish(ReadUsage(*parts.state.View(), call.request(), sees_all));
  };
  // Only root may slow all mounts down to see what they have queued.
  sees_all&& call.request().first() == 0 ? parts.leases.RecallAllDelegations(answer) : answer();
}

void HandleGetQuotas(const HandlerParts& parts,
                     const PendingRequest<v1::GetQuotasRequest, v1::GetQuotasResponse>& call) {
  const bool sees_all = !call.principal().is_confined() && IsRoot(call.request().caller());
  call.Finish(ReadQuotas(*parts.state.View(), call.request(), sees_all, parts.state.Now()));
}

void HandleGetUserHealth(
    const HandlerParts& parts,
    const PendingRequest<v1::GetUserHealthRequest, v1::GetHealthResponse>& call) {
  if (!parts.user_health) return call.Fail({ErrorCode::kUnimplemented, "health is not reported"});
  v1::GetQuotasRequest request;
  *request.mutable_caller() = call.request().caller();
  request.set_inode(call.request().inode());
  // Health is also reported while the usage totals are unavailable.
  const auto quotas =
      ReadQuotas(*parts.state.View(), request, /*sees_all_owners=*/false, parts.state.Now());
  call.Finish(parts.user_health(quotas.value_or(v1::GetQuotasResponse())));
}

void HandleLocate(const HandlerParts& parts,
                  const PendingRequest<v1::LocateRequest, v1::WhereResponse>& call) {
  v1::WhereResponse where;
  const Status found = parts.groups.Locate(InodeId(call.request().inode()), where);
  found.ok() ? call.Reply(where) : call.Fail(found);
}

void HandleListFrozenTrees(
    const HandlerParts& parts,
    const PendingRequest<v1::ListFrozenTreesRequest, v1::ListFrozenTreesResponse>& call) {
  const v1::Export* rule = call.principal().export_rule();
  call.Finish(ListFrozenTrees(*parts.state.View(), call.request(),
                              rule == nullptr ? kRootInode : InodeId(rule->inode())));
}

}  // namespace

void RegisterFilesHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_READ_CHANGES, Effect::kQuery, HandleReadChanges);
  pipeline.Serve(v1::FILES_GET_USAGE, Effect::kQuery, HandleGetUsage);
  pipeline.Serve(v1::FILES_GET_QUOTAS, Effect::kQuery, HandleGetQuotas);
  pipeline.Serve(v1::FILES_GET_USER_HEALTH, Effect::kQuery, HandleGetUserHealth);
  pipeline.Serve(v1::FILES_LOCATE, Effect::kQuery, HandleLocate);
  pipeline.Serve(v1::FILES_LIST_FROZEN_TREES, Effect::kQuery, HandleListFrozenTrees);
}

}  // namespace cairn
