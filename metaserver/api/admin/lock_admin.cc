#include "metaserver/api/admin/lock_admin.h"

#include <utility>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/methods.pb.h"
#include "common/logging.h"
#include "metaserver/reports/search/lock_listing.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

Result<v1::ListLocksResponse> ServeListLocks(const AdminContext& parts,
                                             const v1::ListLocksRequest& request) {
  return ListLocks(*parts.state->View(), request);
}

void ServeBreakLock(const AdminContext& parts,
                    const Call<v1::BreakLockRequest, v1::BreakLockResponse>& call) {
  const v1::BreakLockRequest& request = call.request();
  if (request.inode() == 0) {
    return call.Fail(Status(ErrorCode::kInvalidArgument, "no file specified"));
  }
  v1::Command command;
  command.mutable_break_lock()->set_inode(request.inode());
  command.mutable_break_lock()->set_session(request.session());
  command.mutable_break_lock()->set_owner(request.owner());
  ProposeFor(call, *parts.state, std::move(command), [parts, call](const v1::Outcome& outcome) {
    parts.tell(outcome);
    LOG_WARN("locks broken by an operator inode={} locks={}", call.request().inode(),
             outcome.broken_locks());
    v1::BreakLockResponse response;
    response.set_broken(outcome.broken_locks());
    call.Reply(response);
  });
}

void EvictSession(const AdminContext& parts,
                  const Call<v1::EvictSessionRequest, v1::EvictSessionResponse>& call) {
  const SessionId session(call.request().session());
  const auto row = LoadRow<v1::SessionRecord>(*parts.state->View(), schema::SessionKey(session));
  if (!row) return call.Fail(row.error());
  if (!*row) return call.Fail(Status::Error(ErrorCode::kNotFound, "no session {}", session));
  parts.shut_out(session, [call, session](const Status& status) {
    if (!status.ok()) return call.Fail(status);
    LOG_WARN("session evicted by an operator session={}", session);
    call.Reply({});
  });
}

}  // namespace

void RegisterLockAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  AddHandler(dispatcher, v1::ADMIN_LIST_LOCKS, parts, ServeListLocks);
  AddHandler(dispatcher, v1::ADMIN_BREAK_LOCK, parts, ServeBreakLock);
  AddHandler(dispatcher, v1::ADMIN_EVICT_SESSION, parts, EvictSession);
}

}  // namespace cairn
