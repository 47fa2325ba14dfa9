#include "rpc/dispatcher.h"

#include "rpc/refusal_log.h"
#include "rpc/rights.h"
#include "rpc/roles.h"

namespace cairn {
namespace {

void RefuseForRole(v1::Method method, ServerCall& call) {
  const PeerIdentity& peer = call.peer();
  const Status why = Status::Error(
      ErrorCode::kPermission, "the {} certificate \"{}\" may not call {}{}",
      CertificateRoleName(peer.role), peer.name, v1::Method_Name(method),
      RoleMayCall(v1::ROLE_ADMIN, method) ? "; use an admin certificate" : "");
  LogRefusal(
      fmt::format("call refused peer={} cause={}", WithoutPort(peer.address), why.message()));
  call.Fail(why);
}

}  // namespace

void Dispatcher::HandleRaw(v1::Method method, RawHandler handler) {
  bool is_new = handlers_.emplace(method, std::move(handler)).second;
  CAIRN_CHECK(is_new);
}

std::vector<v1::Method> Dispatcher::Methods() const {
  std::vector<v1::Method> methods;
  for (const auto& entry : handlers_) methods.push_back(static_cast<v1::Method>(entry.first));
  return methods;
}

void Dispatcher::Dispatch(v1::Method method, std::shared_ptr<ServerCall> call) const {
  auto found = handlers_.find(method);
  if (found == handlers_.end()) {
    call->Fail(Status::Error(ErrorCode::kUnimplemented, "this server does not implement method {}",
                             static_cast<int>(method)));
    return;
  }
  if (!RoleMayCall(call->peer().role, method)) return RefuseForRole(method, *call);
  found->second(std::move(call));
}

}  // namespace cairn
