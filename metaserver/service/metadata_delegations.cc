// Commits the changes that a mount has made under a delegation (decision 0019).
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "common/logging.h"
#include "metaserver/service/metadata_service.h"
#include "namespace/rows/rows.h"

namespace cairn {

namespace {

constexpr int kMaxTokensPerCommit = 4096;
constexpr uint32_t kMaxDelegatedIds = 65536;

Status CheckCommitChanges(const PeerIdentity& peer, const v1::CommitChangesRequest& request) {
  if (!IsTrusted(peer)) {
    return Status::Error(ErrorCode::kPermission, "user {} gets no delegation", peer.uid);
  }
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

}  // namespace

void MetadataService::CommitChanges(CommitChangesCall call) {
  const v1::CommitChangesRequest& request = call.request();
  const SessionId session(request.id().session());
  Status status = CheckCommitChanges(call.peer(), request);
  if (status.ok()) status = Hear(call.peer(), session);
  if (!status.ok()) return call.Fail(status);

  using Verdict = DelegationGrants::Verdict;
  const bool acquires = request.has_acquire() && !request.release();
  const Verdict verdict =
      acquires ? grants_.Reserve(session, request.acquire()) : Verdict::kRefused;
  v1::CommitChangesResponse response;
  response.set_too_many_names(verdict == Verdict::kTooManyNames);
  // A refusal alone needs no entry in the log.
  if (acquires && verdict != Verdict::kReserved && request.changes().empty()) {
    return ReplyToCommitChanges(call, std::move(response));
  }

  v1::Command command;
  *command.mutable_commit_changes() = request;
  if (verdict != Verdict::kReserved) command.mutable_commit_changes()->clear_acquire();
  std::vector<InodeId> neighbours;
  if (verdict == Verdict::kReserved && RemovesDirectory(request)) {
    neighbours = grants_.ReserveNeighbours(session, InodeId(request.acquire().directory()));
  }
  for (const InodeId directory : neighbours) command.add_also_delegated(directory.value);
  Propose(std::move(command), [=, this,
                               call = std::move(call)](const Result<v1::Outcome>& outcome) mutable {
    if (!outcome) return FailCommitChanges(call, outcome.error());
    if (!outcome->replayed()) NoteCommittedChanges(call.request(), *outcome);
    response.set_first_inode(outcome->inode());
    response.set_differing_inode(outcome->differing_inode());
    if (verdict == Verdict::kReserved) {
      const Status granted = grants_.Grant(session, call.request().acquire(), neighbours, response);
      if (!granted.ok()) return call.Fail(granted);
    }
    ReplyToCommitChanges(call, std::move(response));
  });
}

// This runs when views show the changes, because whoever waits for the release reads them next.
void MetadataService::NoteCommittedChanges(const v1::CommitChangesRequest& request,
                                           const v1::Outcome& outcome) {
  const SessionId session(request.id().session());
  if (outcome.differing_inode() != 0) {
    LOG_ERROR("a mount computed another outcome than this metaserver session={} inode={}", session,
              outcome.differing_inode());
  }
  for (const v1::QueuedChange& change : request.changes()) {
    for (const v1::InodeUse& use : change.uses()) {
      const InodeId inode(use.inode());
      if (use.open()) {
        sessions_.RegisterNew(session, inode);
      } else {
        sessions_.RegisterClose(session, inode);
      }
      if (use.has_removed()) removed_.Add(use.removed(), state_.Now());
      if (use.lease() == v1::LEASE_NONE) {
        leases_.Forget(inode);
      } else {
        leases_.NoteDelegatedUse(session, inode, use.lease());
      }
    }
  }
  if (request.release()) leases_.EndDelegation(session);
}

void MetadataService::ReplyToCommitChanges(const CommitChangesCall& call,
                                           v1::CommitChangesResponse response) {
  const SessionId session(call.request().id().session());
  const std::unique_ptr<ReadView> view = state_.View();
  for (const uint64_t id : call.request().tokens_for()) {
    const Result<v1::InodeRecord> file = LoadRegularFile(*view, InodeId(id));
    response.add_tokens(
        file ? tokens_.Issue(session, InodeId(id), TokenRights(O_RDWR), file->file().generation())
             : std::string());
  }
  *response.mutable_now() = state_.Now();
  response.set_may_delegate(grants_.MayDelegate(session));
  call.Reply(response);
}

// If the changes cannot be applied, the mount has shown a state that will never exist. Ending its
// session makes it forget that state and report the loss.
void MetadataService::FailCommitChanges(const CommitChangesCall& call, const Status& cause) {
  if (cause.code() != ErrorCode::kInternal) return call.Fail(cause);
  const SessionId session(call.request().id().session());
  LOG_ERROR("changes of a mount cannot be applied, its session ends session={} cause=\"{}\"",
            session, cause);
  ShutOut(session, [call, session](const Status& status) {
    call.Fail(status.ok() ? Status::Error(ErrorCode::kUnknownSession, "session {}", session)
                          : status);
  });
}

}  // namespace cairn
