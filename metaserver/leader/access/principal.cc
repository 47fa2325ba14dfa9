#include "metaserver/leader/access/principal.h"

#include <utility>

#include "metaserver/leader/access/export_scope.h"
#include "permissions/access.h"
#include "permissions/confinement.h"
#include "rpc/peer_trust.h"

namespace cairn {

Principal::Principal(const PeerIdentity& peer, std::optional<v1::Export> rule) {
  if (rule) *confinement_.mutable_export_rule() = *std::move(rule);
  if (IsTrusted(peer)) return;
  v1::Caller& user = *confinement_.mutable_user();
  user.set_uid(peer.uid);
  user.set_gid(peer.gid);
  user.mutable_groups()->Add(peer.groups.begin(), peer.groups.end());
}

Status Principal::Adopt(v1::Caller& caller) const {
  SquashCaller(confinement_.export_rule(), caller);
  if (!is_local_user() || SpeaksFor(confinement_, caller)) return OkStatus();
  if (user().uid() != caller.uid()) {
    return Status::Error(ErrorCode::kPermission, "user {} may not act as user {}", user().uid(),
                         caller.uid());
  }
  return Status::Error(ErrorCode::kPermission,
                       "user {} is not a member of the groups in the request", user().uid());
}

bool Principal::May(const v1::Attributes& attributes, uint32_t mask) const {
  if (is_local_user()) return CheckAccess(attributes, user(), mask).ok();
  return export_rule() == nullptr || SomeCallerMay(*export_rule(), attributes, mask);
}

bool Principal::ActsAs(uint32_t uid) const {
  if (is_local_user()) return user().uid() == uid;
  v1::Caller caller;
  caller.set_uid(uid);
  SquashCaller(confinement_.export_rule(), caller);
  return caller.uid() == uid || IsRoot(caller);
}

}  // namespace cairn
