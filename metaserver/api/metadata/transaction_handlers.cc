// The requests for transactions, and those that look at a queue or wait for its next job.
#include <algorithm>
#include <memory>
#include <utility>

#include "common/cluster_version.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/transactions/coordination.h"
#include "metaserver/machine/queues/job_access.h"
#include "metaserver/machine/queues/queue_status.h"
#include "metaserver/machine/transactions/request_check.h"
#include "metaserver/machine/transactions/transaction_run.h"
#include "metaserver/machine/usage/readiness.h"

namespace cairn {
namespace {

using TransactCall = PendingRequest<v1::TransactRequest, v1::TransactResponse>;
using QueueCall = PendingRequest<v1::GetQueueRequest, v1::QueueStatus>;

constexpr std::chrono::milliseconds kLongestJobWait = std::chrono::seconds(20);

Status CheckServesTransactions(const ReadView& view) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  return CheckHasTransactions(state);
}

Status CheckServesSharedHosts(const ReadView& view) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  if (state.cluster_version() >= kSharedHostsClusterVersion) return OkStatus();
  return {ErrorCode::kNotSupported, "this needs cluster version 4: run 'cairn upgrade finalize'"};
}

void RunCheckedTransaction(const HandlerParts& parts, const TransactCall& call) {
  v1::TransactCommand transact;
  *transact.mutable_request() = call.request();
  transact.mutable_request()->clear_path();
  transact.DiscardUnknownFields();  // A later release would apply them otherwise (rule M7).
  parts.coordination.transactor().Run(
      std::move(transact), [call] { return !call.IsOverdue() && !call.IsAbandoned(); },
      [call](const Result<v1::TransactResponse>& response) { call.Finish(response); });
}

void HandleTransact(const HandlerParts& parts, const TransactCall& call) {
  const auto has_step = [&](v1::Step::Kind kind) {
    return std::ranges::count(call.request().steps(), kind, &v1::Step::kind) > 0;
  };
  Status valid = CheckServesTransactions(*parts.state.View());
  if (valid.ok()) valid = CheckTransaction(call.request());
  if (valid.ok() && has_step(v1::Step::RECORD_FAILURE))
    valid = CheckServesSharedHosts(*parts.state.View());
  if (!valid.ok()) return call.Fail(valid);
  if (!has_step(v1::Step::FREEZE)) return RunCheckedTransaction(parts, call);
  parts.coordination.freeze_check().Run(call.request(), [&parts, call](const Status& allowed) {
    allowed.ok() ? RunCheckedTransaction(parts, call) : call.Fail(allowed);
  });
}

Result<v1::QueueStatus> ReadQueue(const HandlerParts& parts, const v1::GetQueueRequest& request) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  RETURN_IF_ERROR(CheckServesTransactions(*view));
  const InodeId inode(request.inode());
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(*view, inode));
  RETURN_IF_ERROR(AsSystemError(CheckAccess(directory.attributes(), request.caller(),
                                            request.only_settings() ? kMayExecute : kMayRead)));
  ASSIGN_OR_RETURN(const v1::QueueRecord queue, LoadQueue(*view, inode));
  v1::QueueStatus status;
  *status.mutable_settings() = queue.settings();
  if (request.only_settings()) return status;
  ASSIGN_OR_RETURN(status, DescribeQueue(*view, inode, parts.state.Now()));
  if (status.ready() == 0 || !CheckServesSharedHosts(*view).ok()) return status;
  ASSIGN_OR_RETURN(const InodeId job,
                   FindJobFor(*view, directory.attributes(), queue, request.caller()));
  status.set_is_blocked(job == InodeId());
  return status;
}

void HandleGetQueue(const HandlerParts& parts, const QueueCall& call) {
  const v1::GetQueueRequest& request = call.request();
  const Result<v1::QueueStatus> status = ReadQueue(parts, request);
  if (!status || (status->ready() > 0 && !status->is_blocked()) || request.wait_ms() == 0)
    return call.Finish(status);
  const Status waits = parts.coordination.waiters().Wait(
      InodeId(request.inode()), request.caller().uid(),
      std::min(std::chrono::milliseconds(request.wait_ms()), kLongestJobWait),
      [&parts, call] { call.Finish(ReadQueue(parts, call.request())); }, status->ready());
  if (!waits.ok()) call.Fail(waits);
}

}  // namespace

void RegisterTransactionHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_TRANSACT, Effect::kWrite, HandleTransact);
  pipeline.Serve(v1::FILES_GET_QUEUE, Effect::kQuery, HandleGetQueue);
}

}  // namespace cairn
