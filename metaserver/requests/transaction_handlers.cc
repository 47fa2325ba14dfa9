// The requests for transactions, and those that look at a queue or wait for its next job.
#include <algorithm>
#include <memory>
#include <utility>

#include "metaserver/books/bookkeeper.h"
#include "metaserver/queues/queue_status.h"
#include "metaserver/requests/pipeline.h"
#include "metaserver/transactions/coordination.h"
#include "metaserver/transactions/request_check.h"

namespace cairn {
namespace {

using QueueCall = PendingRequest<v1::GetQueueRequest, v1::QueueStatus>;

constexpr std::chrono::milliseconds kLongestJobWait = std::chrono::seconds(20);

Status CheckServesTransactions(const ReadView& view) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  return CheckHasTransactions(state);
}

void HandleTransact(const HandlerParts& parts,
                    const PendingRequest<v1::TransactRequest, v1::TransactResponse>& call) {
  Status valid = CheckServesTransactions(*parts.state.View());
  if (valid.ok()) valid = CheckTransaction(call.request());
  if (!valid.ok()) return call.Fail(valid);
  v1::TransactCommand transact;
  *transact.mutable_request() = call.request();
  transact.mutable_request()->clear_path();
  transact.DiscardUnknownFields();  // A later release would apply them otherwise (rule M7).
  parts.coordination.transactor().Run(
      std::move(transact), [call] { return !call.IsOverdue() && !call.IsAbandoned(); },
      [call](const Result<v1::TransactResponse>& response) { call.Finish(response); });
}

Result<v1::QueueStatus> ReadQueue(const HandlerParts& parts, const v1::GetQueueRequest& request) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  RETURN_IF_ERROR(CheckServesTransactions(*view));
  const InodeId inode(request.inode());
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(*view, inode));
  RETURN_IF_ERROR(CheckAccess(directory.attributes(), request.caller(), kMayRead));
  return DescribeQueue(*view, inode, parts.state.Now());
}

void HandleGetQueue(const HandlerParts& parts, const QueueCall& call) {
  const v1::GetQueueRequest& request = call.request();
  const Result<v1::QueueStatus> status = ReadQueue(parts, request);
  if (!status || status->ready() > 0 || request.wait_ms() == 0) return call.Finish(status);
  const Status waits = parts.coordination.waiters().Wait(
      InodeId(request.inode()), request.caller().uid(),
      std::min(std::chrono::milliseconds(request.wait_ms()), kLongestJobWait),
      [&parts, call] { call.Finish(ReadQueue(parts, call.request())); });
  if (!waits.ok()) call.Fail(waits);
}

}  // namespace

void RegisterTransactionHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_TRANSACT, Effect::kWrite, HandleTransact);
  pipeline.Serve(v1::FILES_GET_QUEUE, Effect::kQuery, HandleGetQueue);
}

}  // namespace cairn
