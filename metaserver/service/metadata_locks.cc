#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "metaserver/operations/lock_queue.h"
#include "metaserver/service/metadata_service.h"
#include "namespace/rows/rows.h"

namespace cairn {

namespace {

bool IsOf(const v1::LockEntry& entry, const v1::RequestId& id) {
  return entry.session() == id.session() && entry.sequence() == id.sequence();
}

// Of an outcome, or of the reply row that keeps it.
template <typename Outcome>
v1::LockResponse AnswerOf(const Outcome& outcome) {
  v1::LockResponse response;
  response.set_granted(!outcome.waits());
  response.set_fencing_term(outcome.fencing_term());
  response.set_fencing_index(outcome.fencing_index());
  return response;
}

// Without the token if the lock was made part of another, or let go, since.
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

// It waits for its turn alone, and would be let past if nothing moved for long enough.
bool OnlyInLine(const v1::LockRecord& locks, const v1::LockEntry& waiting, int ahead) {
  v1::Time end;
  end.set_seconds(std::numeric_limits<int64_t>::max() / 2);
  return CanHave(locks, waiting, ahead, end);
}

struct Standing {
  std::optional<v1::LockResponse> answer;  // none: it is a new request, or was refused
  bool only_in_line = false;
};

// A mount asks again for as long as it waits, which may be for days: its request is known by its
// place in the queue, not by its number, which was answered. Once it is there no more it was
// granted: only a cancel, or the session's end, takes it out otherwise.
Result<Standing> StandingOf(const ReadView& view, const v1::LockRequest& request) {
  const v1::RequestId& id = request.id();
  ASSIGN_OR_RETURN(const v1::LockRecord locks, LocksOf(view, request.inode()));
  for (int i = 0; i < locks.waiting_size(); ++i) {
    if (!IsOf(locks.waiting(i), id)) continue;
    return Standing{v1::LockResponse(), OnlyInLine(locks, locks.waiting(i), i)};
  }
  const std::string reply_key = schema::ReplyKey(SessionId(id.session()), id.sequence());
  ASSIGN_OR_RETURN(const auto reply, LoadRow<v1::ReplyRecord>(view, reply_key));
  if (reply && reply->code() == 0) return Standing{AnswerOf(*reply), false};
  ASSIGN_OR_RETURN(const auto session,
                   LoadRow<v1::SessionRecord>(view, schema::SessionKey(SessionId(id.session()))));
  const bool answered = session && id.sequence() < session->lowest_unanswered();
  if (!request.wait() || !answered) return Standing();
  return Standing{GrantedBefore(locks, id), false};
}

// To let go of nothing, for nobody: the queue is looked at again.
v1::Command LookAtQueue(uint64_t inode) {
  v1::Command command;
  command.mutable_lock()->set_inode(inode);
  return command;
}

}  // namespace

// An ordinary user's own mount locks what it has open.
Status MetadataService::AdmitLock(const PeerIdentity& peer, SessionId session, InodeId inode) {
  RETURN_IF_ERROR(Hear(peer, session));
  if (IsTrusted(peer) || sessions_.MayHold(session, inode)) return OkStatus();
  return Status::Error(ErrorCode::kPermission, "session {} has not opened inode {}", session,
                       inode);
}

void MetadataService::Lock(Call<v1::LockRequest, v1::LockResponse> call) {
  const v1::LockRequest& request = call.request();
  const Status admitted =
      AdmitLock(call.peer(), SessionId(request.id().session()), InodeId(request.inode()));
  if (!admitted.ok()) return call.Fail(admitted);
  const Result<Standing> standing = StandingOf(*state_.View(), request);
  if (!standing) return call.Fail(standing.error());
  if (standing->only_in_line) return AnswerAfterLook(call);
  if (standing->answer) return call.Reply(*standing->answer);
  v1::Command command;
  *command.mutable_lock() = request;
  Propose(std::move(command), [call](const Result<v1::Outcome>& outcome) {
    outcome ? call.Reply(AnswerOf(*outcome)) : call.Fail(outcome.error());
  });
}

void MetadataService::AnswerAfterLook(const Call<v1::LockRequest, v1::LockResponse>& call) {
  Propose(LookAtQueue(call.request().inode()), [this, call](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    const Result<Standing> standing = StandingOf(*state_.View(), call.request());
    if (!standing) return call.Fail(standing.error());
    standing->answer ? call.Reply(*standing->answer) : Lock(call);
  });
}

void MetadataService::CancelLock(Call<v1::CancelLockRequest, v1::LockResponse> call) {
  const Status heard = Hear(call.peer(), SessionId(call.request().id().session()));
  if (!heard.ok()) return call.Fail(heard);
  v1::Command command;
  *command.mutable_cancel_lock() = call.request();
  Propose(std::move(command), [call](const Result<v1::Outcome>& outcome) {
    outcome ? call.Reply(AnswerOf(*outcome)) : call.Fail(outcome.error());
  });
}

void MetadataService::TestLock(Call<v1::TestLockRequest, v1::TestLockResponse> call) {
  const v1::TestLockRequest& request = call.request();
  const Status admitted =
      AdmitLock(call.peer(), SessionId(request.session()), InodeId(request.inode()));
  if (!admitted.ok()) return call.Fail(admitted);
  const Result<v1::LockRecord> locks = LocksOf(*state_.View(), request.inode());
  if (!locks) return call.Fail(locks.error());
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

// After what was granted can be read: whoever is told asks at once.
void MetadataService::TellWoken(const v1::Outcome& outcome) {
  for (int i = 0; i + 1 < outcome.woken_size(); i += 2) {
    notices_.LockDecided(SessionId(outcome.woken(i)), outcome.woken(i + 1));
  }
}

}  // namespace cairn
