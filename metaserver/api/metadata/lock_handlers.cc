// The requests about locks. One that has to wait is answered "not yet". The mount is told when it
// is decided, and asks again with the same id.
#include <limits>
#include <optional>
#include <utility>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

using LockCall = PendingRequest<v1::LockRequest, v1::LockResponse>;

bool IsOf(const v1::LockEntry& entry, const v1::RequestId& id) {
  return entry.session() == id.session() && entry.sequence() == id.sequence();
}

// It takes an outcome, or the reply row that keeps one.
template <typename Outcome>
v1::LockResponse LockResponseOf(const Outcome& outcome) {
  v1::LockResponse response;
  response.set_granted(!outcome.waits());
  response.set_fencing_term(outcome.fencing_term());
  response.set_fencing_index(outcome.fencing_index());
  return response;
}

// The token is missing if the lock has become part of another, or was released since.
v1::LockResponse GrantedBefore(const v1::LockRecord& locks, const v1::RequestId& id) {
  v1::LockResponse response;
  response.set_granted(true);
  for (const v1::LockEntry& lock : locks.held()) {
    if (!IsOf(lock, id)) continue;
    response.set_fencing_term(lock.fencing_term());
    response.set_fencing_index(lock.fencing_index());
  }
  return response;
}

Result<v1::LockRecord> LocksOf(const ReadView& view, uint64_t inode) {
  ASSIGN_OR_RETURN(auto locks, LoadRow<v1::LockRecord>(view, schema::LockKey(InodeId(inode))));
  return std::move(locks).value_or(v1::LockRecord());
}

// Such a request waits only for its turn, and is let past if nothing moves for long enough.
bool IsOnlyInLine(const v1::LockRecord& locks, const v1::LockEntry& waiting, int ahead) {
  v1::Time end;
  end.set_seconds(std::numeric_limits<int64_t>::max() / 2);
  return CanHave(locks, waiting, ahead, end);
}

// A silent hard mount keeps its byte-range locks only while nobody else locks the file.
void NoteLocksWanted(const HandlerParts& parts, const v1::LockRecord& locks, SessionId asker) {
  for (const v1::LockEntry& lock : locks.held()) {
    if (lock.session() != asker.value) parts.sessions.NoteLockWanted(SessionId(lock.session()));
  }
}

struct LockStanding {
  std::optional<v1::LockResponse> answer;  // It is unset if the request is new, or was refused.
  bool is_only_in_line = false;
};

// A mount may ask again for days, so its request is known by its place in the queue and not by its
// number. If it has left the queue it was granted, for a cancel or the session's end is known.
Result<LockStanding> StandingOf(const ReadView& view, const v1::LockRecord& locks,
                                const v1::LockRequest& request) {
  const v1::RequestId& id = request.id();
  for (int i = 0; i < locks.waiting_size(); ++i) {
    if (!IsOf(locks.waiting(i), id)) continue;
    return LockStanding{v1::LockResponse(), IsOnlyInLine(locks, locks.waiting(i), i)};
  }
  const std::string reply_key = schema::ReplyKey(SessionId(id.session()), id.sequence());
  ASSIGN_OR_RETURN(const auto reply, LoadRow<v1::ReplyRecord>(view, reply_key));
  if (reply && reply->code() == 0) return LockStanding{LockResponseOf(*reply), false};
  ASSIGN_OR_RETURN(const auto session,
                   LoadRow<v1::SessionRecord>(view, schema::SessionKey(SessionId(id.session()))));
  const bool answered = session && id.sequence() < session->lowest_unanswered();
  if (!request.wait() || !answered) return LockStanding();
  return LockStanding{GrantedBefore(locks, id), false};
}

Result<LockStanding> NoteLockRequest(const HandlerParts& parts, const LockCall& call) {
  const auto view = parts.state.View();
  ASSIGN_OR_RETURN(const v1::LockRecord locks, LocksOf(*view, call.request().inode()));
  NoteLocksWanted(parts, locks, call.session());
  return StandingOf(*view, locks, call.request());
}

// An ordinary user's own mount locks only what it has open.
template <typename Call>
Status CheckMayLock(const HandlerParts& parts, const Call& call) {
  const InodeId inode(call.request().inode());
  if (!call.principal().is_local_user() || parts.sessions.MayHold(call.session(), inode)) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kPermission, "session {} has not opened inode {}", call.session(),
                       inode);
}

// Nobody locks a file of a snapshot exclusively, so a shared lock needs no row.
Result<v1::LockResponse> LockInSnapshot(const v1::LockRequest& request) {
  if (request.type() == v1::LOCK_EXCLUSIVE) return Fail(SnapshotIsReadOnly());
  v1::LockResponse response;
  response.set_granted(true);
  return response;
}

template <typename Request>
void ProposeLockCommand(const HandlerParts& parts,
                        const PendingRequest<Request, v1::LockResponse>& call) {
  parts.proposer.Propose(CommandOf(call.request()), [call](const Result<v1::Outcome>& outcome) {
    outcome ? call.Reply(LockResponseOf(*outcome)) : call.Fail(outcome.error());
  });
}

void HandleLock(const HandlerParts& parts, const LockCall& call) {
  if (const Status may = CheckMayLock(parts, call); !may.ok()) return call.Fail(may);
  if (IsInSnapshot(InodeId(call.request().inode())))
    return call.Finish(LockInSnapshot(call.request()));
  const Result<LockStanding> standing = NoteLockRequest(parts, call);
  if (!standing) return call.Fail(standing.error());
  if (!standing->answer) return ProposeLockCommand(parts, call);
  if (!standing->is_only_in_line) return call.Reply(*standing->answer);

  // A command that releases nothing has the queue looked at again.
  v1::Command look;
  look.mutable_lock()->set_inode(call.request().inode());
  parts.proposer.Propose(std::move(look), [&parts, call](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    const Result<LockStanding> now = NoteLockRequest(parts, call);
    if (!now) return call.Fail(now.error());
    now->answer ? call.Reply(*now->answer) : HandleLock(parts, call);
  });
}

Result<v1::TestLockResponse> FindOwnToken(const ReadView& view,
                                          const v1::TestLockRequest& request) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasTransactions(state));
  ASSIGN_OR_RETURN(const v1::LockRecord locks, LocksOf(view, request.inode()));
  v1::TestLockResponse response;
  response.set_token(0);
  for (const v1::LockEntry& lock : locks.held()) {
    if (lock.flock() && lock.session() == request.session() && lock.owner() == request.owner()) {
      response.set_token(TokenOf(lock, state));
    }
  }
  return response;
}

void HandleTestLock(const HandlerParts& parts,
                    const PendingRequest<v1::TestLockRequest, v1::TestLockResponse>& call) {
  if (const Status may = CheckMayLock(parts, call); !may.ok()) return call.Fail(may);
  const v1::TestLockRequest& request = call.request();
  if (request.wants_token()) return call.Finish(FindOwnToken(*parts.state.View(), request));
  const Result<v1::LockRecord> locks = LocksOf(*parts.state.View(), request.inode());
  if (!locks) return call.Fail(locks.error());
  NoteLocksWanted(parts, *locks, call.session());
  v1::LockEntry wanted;
  wanted.set_session(request.session());
  wanted.set_owner(request.owner());
  wanted.set_exclusive(request.type() == v1::LOCK_EXCLUSIVE);
  wanted.set_first(request.first());
  wanted.set_last(request.last());
  v1::TestLockResponse response;
  if (const v1::LockEntry* lock = FindConflict(locks->held(), wanted)) {
    response.set_type(lock->exclusive() ? v1::LOCK_EXCLUSIVE : v1::LOCK_SHARED);
    if (lock->session() == request.session()) response.set_pid(lock->pid());
    response.set_first(lock->first());
    response.set_last(lock->last());
  }
  call.Reply(response);
}

}  // namespace

void RegisterLockHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_LOCK, Effect::kSession, HandleLock);
  pipeline.Serve(v1::METADATA_TEST_LOCK, Effect::kSession, HandleTestLock);
  pipeline.Serve(v1::METADATA_CANCEL_LOCK, Effect::kSession,
                 &ProposeLockCommand<v1::CancelLockRequest>);
}

}  // namespace cairn
