#include "metaserver/access/principal.h"

#include <algorithm>
#include <utility>

#include "metaserver/access/export_scope.h"
#include "permissions/access.h"
#include "rpc/peer_trust.h"

namespace cairn {

Principal::Principal(const PeerIdentity& peer, std::optional<v1::Export> rule)
    : rule_(std::move(rule)) {
  if (IsTrusted(peer)) return;
  v1::Caller& user = user_.emplace();
  user.set_uid(peer.uid);
  user.set_gid(peer.gid);
  user.mutable_groups()->Add(peer.groups.begin(), peer.groups.end());
}

Status Principal::Adopt(v1::Caller& caller) const {
  if (rule_) SquashCaller(*rule_, caller);
  if (!user_) return OkStatus();
  if (user_->uid() != caller.uid()) {
    return Status::Error(ErrorCode::kPermission, "user {} may not speak for user {}", user_->uid(),
                         caller.uid());
  }
  const auto is_own = [&](uint32_t gid) { return InGroup(*user_, gid); };
  if (is_own(caller.gid()) && std::ranges::all_of(caller.groups(), is_own)) return OkStatus();
  return Status::Error(ErrorCode::kPermission, "user {} is not in the groups it names",
                       user_->uid());
}

bool Principal::May(const v1::Attributes& attributes, uint32_t mask) const {
  if (user_) return CheckAccess(attributes, *user_, mask).ok();
  return !rule_ || SomeCallerMay(*rule_, attributes, mask);
}

}  // namespace cairn
