#include "client/metadata/call_requests.h"

#include <algorithm>
#include <vector>

#include "cairn/v1/files.pb.h"

namespace cairn::client {
namespace {

Status ReadOnlyDescriptor() {
  return {ErrorCode::kReadOnly, "no changes are allowed through this descriptor"};
}

template <typename Request, bool kChanges>
Result<PreparedCall> PrepareCall(const v1::Caller& caller, const CallOrigin& origin,
                                 std::string_view bytes) {
  const auto request = std::make_shared<Request>();
  if (!request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Fail(ErrorCode::kInvalidArgument, "cannot parse the request as {}",
                request->GetTypeName());
  }
  request->DiscardUnknownFields();  // A later release may have one that names another file.
  if constexpr (requires { request->clear_path(); }) request->clear_path();
  request->set_inode(origin.inode.value);
  *request->mutable_caller() = caller;
  if constexpr (requires { request->barriers(); }) {
    ASSIGN_OR_RETURN(const std::vector<uint64_t> barriers, origin.find_barriers());
    request->mutable_barriers()->Assign(barriers.begin(), barriers.end());
  }
  if constexpr (requires { request->hidden_directories(); }) {
    ASSIGN_OR_RETURN(const std::vector<uint64_t> hidden, origin.find_hidden());
    request->mutable_hidden_directories()->Assign(hidden.begin(), hidden.end());
  }
  PreparedCall call{.request = request, .changes = kChanges};
  if constexpr (requires { request->dry_run(); }) call.changes = kChanges && !request->dry_run();
  if constexpr (requires { request->wait_ms(); }) call.wait_ms = request->wait_ms();
  if (call.changes && !origin.may_change) return Fail(ReadOnlyDescriptor());
  return call;
}

struct FileCall {
  v1::Method method;
  Result<PreparedCall> (*prepare)(const v1::Caller&, const CallOrigin&, std::string_view);
};

template <typename Request>
constexpr FileCall Reading(v1::Method method) {
  return {method, PrepareCall<Request, false>};
}

template <typename Request>
constexpr FileCall Changing(v1::Method method) {
  return {method, PrepareCall<Request, true>};
}

constexpr FileCall kFileCalls[] = {
    Reading<v1::ReadChangesRequest>(v1::FILES_READ_CHANGES),
    Reading<v1::GetUsageRequest>(v1::FILES_GET_USAGE),
    Reading<v1::GetQuotasRequest>(v1::FILES_GET_QUOTAS),
    Reading<v1::GetUserHealthRequest>(v1::FILES_GET_USER_HEALTH),
    Reading<v1::GetQueueRequest>(v1::FILES_GET_QUEUE),
    Reading<v1::LocateRequest>(v1::FILES_LOCATE),
    Changing<v1::CreateSnapshotRequest>(v1::FILES_CREATE_SNAPSHOT),
    Reading<v1::ListSnapshotsRequest>(v1::FILES_LIST_SNAPSHOTS),
    Changing<v1::RemoveSnapshotRequest>(v1::FILES_REMOVE_SNAPSHOT),
    Reading<v1::DiffSnapshotsRequest>(v1::FILES_DIFF_SNAPSHOTS),
    Changing<v1::ScheduleSnapshotsRequest>(v1::FILES_SCHEDULE_SNAPSHOTS),
    Reading<v1::ListMirrorsRequest>(v1::FILES_LIST_MIRRORS),
    Changing<v1::SetMirrorRequest>(v1::FILES_SET_MIRROR),
    Reading<v1::AdvanceMirrorRequest>(v1::FILES_ADVANCE_MIRROR),  // It changes no file.
    Changing<v1::CloneRequest>(v1::FILES_CLONE),
    Reading<v1::ListTreeJobsRequest>(v1::FILES_LIST_TREE_JOBS),
    Changing<v1::CancelTreeJobRequest>(v1::FILES_CANCEL_TREE_JOB),
    Reading<v1::ListTrashRequest>(v1::FILES_LIST_TRASH),
    Changing<v1::RestoreTrashRequest>(v1::FILES_RESTORE_TRASH),
    Changing<v1::EmptyTrashRequest>(v1::FILES_EMPTY_TRASH),
    Changing<v1::SetTrashRequest>(v1::FILES_SET_TRASH),
    Reading<v1::ListFrozenTreesRequest>(v1::FILES_LIST_FROZEN_TREES),
};

}  // namespace

Result<PreparedCall> PrepareFileCall(v1::Method method, const v1::Caller& caller,
                                     const CallOrigin& origin, std::string_view bytes) {
  for (const FileCall& call : kFileCalls) {
    if (call.method == method) return call.prepare(caller, origin, bytes);
  }
  return Fail(ErrorCode::kUnimplemented, "this mount does not support method {}",
              static_cast<int>(method));
}

Result<v1::TransactRequest> PrepareTransaction(const v1::Caller& caller,
                                               const TransactionOrigin& origin,
                                               std::string_view bytes) {
  v1::TransactRequest request;
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Fail(ErrorCode::kInvalidArgument, "cannot parse the request as a transaction");
  }
  request.DiscardUnknownFields();  // A later release may have one that names another file.
  request.clear_id();
  request.clear_path();
  request.set_inode(origin.directory.value);
  *request.mutable_caller() = caller;
  request.set_owner(origin.owner);
  request.set_pid(origin.pid);
  request.mutable_barriers()->Assign(origin.barriers.begin(), origin.barriers.end());
  if (!OnlyGets(request) && !origin.may_change) return Fail(ReadOnlyDescriptor());
  return request;
}

bool OnlyGets(const v1::TransactRequest& request) {
  return std::ranges::all_of(request.steps(),
                             [](const v1::Step& step) { return step.kind() == v1::Step::GET; });
}

}  // namespace cairn::client
