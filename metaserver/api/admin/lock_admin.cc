#include "metaserver/api/admin/lock_admin.h"

#include <memory>
#include <utility>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/methods.pb.h"
#include "common/logging.h"
#include "metaserver/reports/search/lock_listing.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

class LockAdmin {
 public:
  explicit LockAdmin(LockAdminParts parts) : parts_(std::move(parts)) {}

  Result<v1::ListLocksResponse> List(const v1::ListLocksRequest& request) {
    return ListLocks(*parts_.state->View(), request);
  }
  void Break(const Call<v1::BreakLockRequest, v1::BreakLockResponse>& call);
  void Evict(const Call<v1::EvictSessionRequest, v1::EvictSessionResponse>& call);

 private:
  const LockAdminParts parts_;
};

void LockAdmin::Break(const Call<v1::BreakLockRequest, v1::BreakLockResponse>& call) {
  const v1::BreakLockRequest& request = call.request();
  if (request.inode() == 0) {
    return call.Fail(Status(ErrorCode::kInvalidArgument, "no file specified"));
  }
  v1::Command command;
  command.mutable_break_lock()->set_inode(request.inode());
  command.mutable_break_lock()->set_session(request.session());
  command.mutable_break_lock()->set_owner(request.owner());
  parts_.state->Propose(std::move(command), [this, call](const Result<v1::Outcome>& outcome) {
    if (const Status status = StatusOfOutcome(outcome); !status.ok()) return call.Fail(status);
    parts_.tell(*outcome);
    LOG_WARN("locks broken by an operator inode={} locks={}", call.request().inode(),
             outcome->broken_locks());
    v1::BreakLockResponse response;
    response.set_broken(outcome->broken_locks());
    call.Reply(response);
  });
}

void LockAdmin::Evict(const Call<v1::EvictSessionRequest, v1::EvictSessionResponse>& call) {
  const SessionId session(call.request().session());
  const auto row = LoadRow<v1::SessionRecord>(*parts_.state->View(), schema::SessionKey(session));
  if (!row) return call.Fail(row.error());
  if (!*row) return call.Fail(Status::Error(ErrorCode::kNotFound, "no session {}", session));
  parts_.shut_out(session, [call, session](const Status& status) {
    if (!status.ok()) return call.Fail(status);
    LOG_WARN("session evicted by an operator session={}", session);
    call.Reply({});
  });
}

}  // namespace

void RegisterLockAdmin(Dispatcher& dispatcher, LockAdminParts parts) {
  const auto admin = std::make_shared<LockAdmin>(std::move(parts));
  dispatcher.Handle<v1::ListLocksRequest, v1::ListLocksResponse>(
      v1::ADMIN_LIST_LOCKS,
      [admin](const auto& call) { call.Finish(admin->List(call.request())); });
  dispatcher.Handle<v1::BreakLockRequest, v1::BreakLockResponse>(
      v1::ADMIN_BREAK_LOCK, [admin](const auto& call) { admin->Break(call); });
  dispatcher.Handle<v1::EvictSessionRequest, v1::EvictSessionResponse>(
      v1::ADMIN_EVICT_SESSION, [admin](const auto& call) { admin->Evict(call); });
}

}  // namespace cairn
