#include "metaserver/reports/overview/group_health.h"

#include "health/metaserver_health.h"

namespace cairn {
namespace {

MemberView ViewOfMember(const v1::MetaserverInfo& info, const v1::Overview& overview) {
  MemberView member;
  member.server = info.server();
  member.host = info.address().frames().host();
  member.part = info.part();
  member.needs_snapshot = info.needs_snapshot();
  member.heard = info.heard();
  // A member that the leader hears is up, even if it was too slow to answer here.
  if (info.heard()) member.role = "follower";
  for (const v1::ListMetaserversResponse& says : overview.members()) {
    if (says.server() == info.server()) member.TakeAnswer(says);
  }
  return member;
}

}  // namespace

std::vector<v1::HealthItem> DiagnoseMetaserverGroup(const v1::Overview& overview) {
  GroupView group;
  group.cluster_id = overview.group().cluster_id();
  group.leader = overview.led() ? overview.group().server() : 0;
  if (group.cluster_id.empty() || overview.group().members().empty()) {
    group.members.emplace_back().TakeAnswer(overview.group());
    return DiagnoseMetaservers(group);
  }
  for (const v1::MetaserverInfo& info : overview.group().members()) {
    group.members.push_back(ViewOfMember(info, overview));
  }
  return DiagnoseMetaservers(group);
}

}  // namespace cairn
