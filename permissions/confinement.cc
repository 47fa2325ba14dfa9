#include "permissions/confinement.h"

#include <algorithm>
#include <cstdint>

#include "permissions/access.h"

namespace cairn {

void SquashCaller(const v1::Export& rule, v1::Caller& caller) {
  if (rule.squash() == v1::SQUASH_NONE) return;
  if (rule.squash() == v1::SQUASH_ALL || caller.uid() == 0) {
    caller.set_uid(rule.anonymous_uid());
    caller.set_gid(rule.anonymous_gid());
    caller.clear_groups();
    return;
  }
  if (caller.gid() == 0) caller.set_gid(rule.anonymous_gid());
  for (uint32_t& group : *caller.mutable_groups()) {
    if (group == 0) group = rule.anonymous_gid();
  }
}

bool SpeaksFor(const v1::Confinement& confinement, const v1::Caller& caller) {
  if (confinement.has_user()) {
    const auto is_own = [&](uint32_t gid) { return InGroup(confinement.user(), gid); };
    return caller.uid() == confinement.user().uid() && is_own(caller.gid()) &&
           std::ranges::all_of(caller.groups(), is_own);
  }
  v1::Caller squashed = caller;
  SquashCaller(confinement.export_rule(), squashed);
  return squashed.uid() == caller.uid() && squashed.gid() == caller.gid() &&
         std::ranges::equal(squashed.groups(), caller.groups());
}

}  // namespace cairn
