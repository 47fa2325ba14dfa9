// Commits the changes that a mount has made under a delegation, and grants more (decision 0019).
#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/logging.h"
#include "metaserver/requests/pipeline.h"

namespace cairn {
namespace {

using BatchCall = PendingRequest<v1::CommitChangesRequest, v1::CommitChangesResponse>;

constexpr int kMaxTokensPerCommit = 4096;
constexpr uint32_t kMaxDelegatedIds = 65536;

Status CheckBatchLimits(const v1::CommitChangesRequest& request) {
  if (request.id().session() == 0) return Status(ErrorCode::kInvalidArgument, "no session");
  if (request.tokens_for_size() > kMaxTokensPerCommit ||
      request.reserve_inodes() > kMaxDelegatedIds) {
    return Status::Error(ErrorCode::kTooLarge, "{} tokens and {} inode ids",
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

// This runs when views show the changes, because the requests that wait for the release read next.
void NoteCommittedBatch(const HandlerParts& parts, const BatchCall& call,
                        const v1::Outcome& outcome) {
  const SessionId session = call.session();
  if (outcome.differing_inode() != 0) {
    LOG_ERROR("a mount computed another outcome than this metaserver session={} inode={}", session,
              outcome.differing_inode());
  }
  for (const v1::QueuedChange& change : call.request().changes()) {
    for (const v1::InodeUse& use : change.uses()) {
      const InodeId inode(use.inode());
      if (use.open()) {
        parts.sessions.RegisterNew(session, inode);
      } else {
        parts.sessions.RegisterClose(session, inode);
      }
      if (use.lease() == v1::LEASE_NONE) {
        parts.leases.Forget(inode);
      } else {
        parts.leases.NoteDelegatedUse(session, inode, use.lease());
      }
    }
  }
  if (call.request().release()) parts.leases.EndDelegation(session);
}

void ReplyToBatch(const HandlerParts& parts, const BatchCall& call,
                  v1::CommitChangesResponse& response) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  for (const uint64_t inode : call.request().tokens_for()) {
    response.add_tokens(parts.tokens.IssueDeferred(*view, call.session(), InodeId(inode)));
  }
  *response.mutable_now() = parts.state.Now();
  response.set_may_delegate(parts.grants.MayDelegate(call.session()));
  call.Reply(response);
}

// If the changes cannot be applied, the mount has shown a state that will never exist. Ending its
// session makes it forget that state and report the loss.
void FailBatch(const HandlerParts& parts, const BatchCall& call, const Status& cause) {
  if (cause.code() != ErrorCode::kInternal) return call.Fail(cause);
  LOG_ERROR("changes of a mount cannot be applied, its session ends session={} cause=\"{}\"",
            call.session(), cause);
  parts.keeper.ShutOut(call.session(), [call](const Status& status) {
    call.Fail(status.ok() ? Status::Error(ErrorCode::kUnknownSession, "session {}", call.session())
                          : status);
  });
}

void HandleBatch(const HandlerParts& parts, const BatchCall& call) {
  const v1::CommitChangesRequest& request = call.request();
  if (const Status fits = CheckBatchLimits(request); !fits.ok()) return call.Fail(fits);

  using Verdict = DelegationGrants::Verdict;
  const bool acquires = request.has_acquire() && !request.release();
  const Verdict verdict =
      acquires ? parts.grants.Reserve(call.session(), request.acquire()) : Verdict::kRefused;
  const bool is_reserved = verdict == Verdict::kReserved;
  v1::CommitChangesResponse response;
  response.set_too_many_names(verdict == Verdict::kTooManyNames);
  // A refusal alone needs no entry in the log.
  if (acquires && !is_reserved && request.changes().empty()) {
    return ReplyToBatch(parts, call, response);
  }

  v1::Command command = CommandOf(request);
  if (!is_reserved) command.mutable_commit_changes()->clear_acquire();
  std::vector<InodeId> neighbours;
  if (is_reserved && RemovesDirectory(request)) {
    const InodeId directory(request.acquire().directory());
    neighbours = parts.grants.ReserveNeighbours(call.session(), directory);
  }
  for (const InodeId directory : neighbours) command.add_also_delegated(directory.value);
  parts.proposer.Propose(std::move(command), [=, &parts](const auto& outcome) mutable {
    if (!outcome) return FailBatch(parts, call, outcome.error());
    if (!outcome->replayed()) NoteCommittedBatch(parts, call, *outcome);
    response.set_first_inode(outcome->inode());
    response.set_differing_inode(outcome->differing_inode());
    if (is_reserved) {
      const Status granted =
          parts.grants.Grant(call.session(), call.request().acquire(), neighbours, response);
      if (!granted.ok()) return call.Fail(granted);
    }
    ReplyToBatch(parts, call, response);
  });
}

}  // namespace

void RegisterDelegationHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_COMMIT_CHANGES, Effect::kSession, HandleBatch);
}

}  // namespace cairn
