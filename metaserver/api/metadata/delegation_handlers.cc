// Commits the changes that a mount has made under a delegation, and grants more (decision 0019).
#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/logging.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/apply/command_table.h"
#include "namespace/limits.h"

namespace cairn {
namespace {

using BatchCall = PendingRequest<v1::CommitChangesRequest, v1::CommitChangesResponse>;

constexpr int kMaxTokensPerCommit = 4096;
constexpr uint32_t kMaxDelegatedIds = 65536;

Status CheckBatchLimits(const v1::CommitChangesRequest& request) {
  if (request.id().session() == 0) {
    return Status(ErrorCode::kInvalidArgument, "the request requires a session");
  }
  if (request.tokens_for_size() > kMaxTokensPerCommit ||
      request.reserve_inodes() > kMaxDelegatedIds) {
    return Status::Error(ErrorCode::kTooLarge,
                         "too many tokens ({}) or inode ids ({}) in one request",
                         request.tokens_for_size(), request.reserve_inodes());
  }
  return OkStatus();
}

bool RemovesDirectory(const v1::CommitChangesRequest& request) {
  return std::ranges::any_of(request.changes(), [](const v1::QueuedChange& change) {
    return std::ranges::any_of(
        change.uses(), [](const v1::InodeUse& use) { return S_ISDIR(use.removed().mode()); });
  });
}

// `checked` is null unless the mount is confined.
void NoteUse(const HandlerParts& parts, SessionId session, const v1::InodeUse& use,
             const CheckedBatch* checked) {
  const InodeId inode(use.inode());
  if (!use.open()) parts.sessions.RegisterClose(session, inode);
  if (checked != nullptr && !checked->inodes.contains(inode)) return;
  if (use.open() && checked != nullptr && checked->inodes.at(inode)) {
    parts.sessions.RegisterUnderDelegation(session, inode);
  }
  if (use.open() && checked == nullptr) parts.sessions.RegisterNew(session, inode);
  if (use.lease() != v1::LEASE_NONE) {
    parts.leases.NoteDelegatedUse(session, inode, use.lease());
  } else if (checked != nullptr) {
    parts.replies.ForgetIfGone(inode);
  } else {
    parts.leases.Forget(inode);
  }
}

// This runs when views show the changes, because the requests that wait for the release read next.
void NoteCommittedBatch(const HandlerParts& parts, const BatchCall& call,
                        const v1::Outcome& outcome, const CheckedBatch* checked) {
  const SessionId session = call.session();
  if (outcome.differing_inode() != 0) {
    LOG_ERROR("mount and metaserver computed different outcomes session={} inode={}", session,
              outcome.differing_inode());
  }
  for (const v1::QueuedChange& change : call.request().changes()) {
    for (const v1::InodeUse& use : change.uses()) NoteUse(parts, session, use, checked);
  }
  // A slow link may need longer for the queue than a recall allows. An ordinary user gets no more
  // time.
  if (!call.request().changes().empty() && !call.principal().is_local_user()) {
    parts.leases.NoteDelegationProgress(session);
  }
  if (call.request().release()) parts.leases.EndDelegation(session);
}

// A batch on its way through the log.
struct Batch {
  DelegationGrants::Verdict verdict = DelegationGrants::Verdict::kRefused;
  std::vector<InodeId> neighbours;
  std::optional<CheckedBatch> checked;

  bool is_reserved() const {
    return verdict == DelegationGrants::Verdict::kReserved ||
           verdict == DelegationGrants::Verdict::kReservedWithoutNames;
  }
};

void ReplyToBatch(const HandlerParts& parts, const BatchCall& call, const Batch& batch,
                  v1::CommitChangesResponse response) {
  const DelegationGrants::Asker asker{call.principal(), call.session()};
  response.set_too_many_names(batch.verdict == DelegationGrants::Verdict::kTooManyNames);
  if (batch.is_reserved()) {
    const Status granted = parts.grants.Grant(asker, call.request().acquire(), batch.verdict,
                                              batch.neighbours, response);
    if (!granted.ok()) return call.Fail(granted);
  }
  const std::unique_ptr<ReadView> view = parts.state.View();
  for (const uint64_t inode : call.request().tokens_for()) {
    response.add_tokens(
        parts.tokens.IssueDeferred(*view, call.principal(), call.session(), InodeId(inode)));
  }
  *response.mutable_now() = parts.state.Now();
  const bool is_in_reach = !batch.checked || batch.checked->is_in_reach;
  response.set_may_delegate(is_in_reach && parts.grants.MayDelegate(asker));
  // A confined mount might not return the delegation by itself.
  if (batch.checked && !response.may_delegate()) parts.leases.RecallDelegationOf(call.session());
  call.Reply(response);
}

// If the changes cannot be applied, the mount has shown a state that will never exist. Ending its
// session makes it forget that state and report the loss.
void FailBatch(const HandlerParts& parts, const BatchCall& call, const Status& cause) {
  if (cause.code() != ErrorCode::kInternal) return call.Fail(cause);
  LOG_ERROR("cannot apply the changes of a mount, closing its session session={} cause=\"{}\"",
            call.session(), cause);
  parts.keeper.ShutOut(call.session(), [call](const Status& status) {
    call.Fail(status.ok() ? Status::Error(ErrorCode::kUnknownSession, "session {}", call.session())
                          : status);
  });
}

void ProposeBatch(const HandlerParts& parts, const BatchCall& call, Batch batch) {
  v1::Command command = CommandOf(call.request());
  if (!batch.is_reserved()) command.mutable_commit_changes()->clear_acquire();
  for (const InodeId directory : batch.neighbours) command.add_also_delegated(directory.value);
  if (call.principal().is_confined()) {
    Result<CheckedBatch> checked = parts.batches.Begin(call.principal(), command);
    if (!checked) return FailBatch(parts, call, checked.error());
    batch.checked = *std::move(checked);
    // A mount that may not go on has only its queue left to send. The room for that is set aside.
    const bool may_go_on = parts.grants.MayDelegate({call.principal(), call.session()});
    const uint64_t bytes = may_go_on ? 0 : command.ByteSizeLong();
    // A retry does not count, or lost replies alone would cost a correct mount its queue.
    const bool is_retry = !may_go_on && HasReply(*parts.state.View(), command);
    if (!is_retry &&
        parts.sessions.AddUninvitedBytes(call.session(), bytes) > 3 * kMaxQueuedBytes) {
      parts.batches.End(call.session());
      return FailBatch(
          parts, call,
          {ErrorCode::kInternal, "the mount keeps sending changes without a delegation"});
    }
  }
  auto reply = [&parts, call, batch = std::move(batch)](const Result<v1::Outcome>& outcome) {
    if (outcome && !outcome->replayed()) {
      NoteCommittedBatch(parts, call, *outcome, batch.checked ? &*batch.checked : nullptr);
    }
    if (batch.checked) parts.batches.End(call.session());
    if (!outcome) return FailBatch(parts, call, outcome.error());
    v1::CommitChangesResponse response;
    response.set_first_inode(outcome->inode());
    response.set_differing_inode(outcome->differing_inode());
    ReplyToBatch(parts, call, batch, std::move(response));
  };
  parts.proposer.Propose(std::move(command), std::move(reply));
}

void HandleBatch(const HandlerParts& parts, const BatchCall& call) {
  const v1::CommitChangesRequest& request = call.request();
  if (const Status fits = CheckBatchLimits(request); !fits.ok()) return call.Fail(fits);
  Batch batch;
  if (!request.has_acquire() || request.release()) return ProposeBatch(parts, call, batch);

  const DelegationGrants::Asker asker{call.principal(), call.session()};
  const InodeId directory(request.acquire().directory());
  batch.verdict = parts.grants.Reserve(asker, request.acquire());
  // A refusal alone needs no entry in the log, and neither does more of a directory that has one.
  const bool needs_no_row =
      !batch.is_reserved() ||
      (request.reserve_inodes() == 0 && parts.grants.IsRecorded(call.session(), directory));
  if (request.changes().empty() && needs_no_row) return ReplyToBatch(parts, call, batch, {});
  if (batch.is_reserved() && RemovesDirectory(request)) {
    batch.neighbours = parts.grants.ReserveNeighbours(asker, directory);
  }
  ProposeBatch(parts, call, std::move(batch));
}

}  // namespace

void RegisterDelegationHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_COMMIT_CHANGES, Effect::kSession, HandleBatch);
}

}  // namespace cairn
