#include "health/metaserver_health.h"

#include <fmt/format.h>

#include <string>

#include "common/clock_skew.h"
#include "common/disk_room.h"
#include "health/item.h"

namespace cairn {
namespace {

std::string NameOf(const MemberView& member) {
  const std::string& address = member.address.empty() ? member.grpc : member.address;
  return fmt::format("metaserver {}{}{}", member.server, address.empty() ? "" : " at ", address);
}

std::string WhyDown(const MemberView& member) {
  if (member.role == "unborn") {
    return fmt::format(
        "its data directory is empty; remove it with 'cairn meta remove {}', then add it again "
        "with 'cairn meta add'",
        member.server);
  }
  return member.trouble.empty() ? "unreachable" : "unreachable: " + member.trouble;
}

void DiagnoseGroup(const GroupView& group, std::vector<v1::HealthItem>& items) {
  if (group.voters() == 0 && !group.members.empty()) {
    items.push_back(MakeHealthItem(HealthCode::kMetaUnborn, "metaservers",
                                   "no reachable metaserver belongs to a cluster: the cluster is "
                                   "not initialized, or the data directories are lost"));
  }
  if (group.voters() > 0 && !group.HasQuorum()) {
    items.push_back(MakeHealthItem(
        HealthCode::kMetaNoQuorum, "metaservers",
        fmt::format("{} of {} are reachable, and a quorum needs {}: requests are blocked",
                    group.answering_voters(), group.voters(), group.voters() / 2 + 1)));
  }
  if (group.voters() > 0 && group.leader == 0) {
    items.push_back(MakeHealthItem(HealthCode::kMetaNoLeader, "metaservers",
                                   "no leader is elected: requests are blocked"));
  }
}

void DiagnoseMember(const MemberView& member, std::vector<v1::HealthItem>& items) {
  bool explained = false;
  for (const v1::HealthItem& finding : member.findings) {
    items.emplace_back(finding).set_subject(NameOf(member));
    explained = explained || finding.text() == member.trouble;
  }
  if (!member.Answers() || member.role == "unborn") {
    items.push_back(MakeHealthItem(HealthCode::kMetaDown, NameOf(member), WhyDown(member)));
  } else if (!explained && (member.needs_snapshot || !member.trouble.empty())) {
    items.push_back(MakeHealthItem(HealthCode::kMetaBehind, NameOf(member),
                                   member.trouble.empty() ? "needs a snapshot" : member.trouble));
  }
}

void DiagnoseRoom(const MemberView& member, std::vector<v1::HealthItem>& items) {
  if (IsFull(member.disk_total_bytes, member.disk_writable_bytes)) {
    items.push_back(MakeHealthItem(
        HealthCode::kMetaFull, NameOf(member),
        "its disk is full: while it is the leader, files can be deleted but not created"));
  } else if (IsNearFull(member.disk_total_bytes, member.disk_writable_bytes)) {
    items.push_back(
        MakeHealthItem(HealthCode::kMetaNearFull, NameOf(member),
                       fmt::format("{} MiB are left on its disk before new files are refused",
                                   member.disk_writable_bytes >> 20)));
  }
}

void DiagnoseClock(const MemberView& member, const MemberView* leader,
                   std::vector<v1::HealthItem>& items) {
  if (leader == nullptr || !leader->clock_seconds || !member.clock_seconds) return;
  const int64_t ahead = SecondsAhead(*member.clock_seconds, *leader->clock_seconds);
  if (!IsClockSkewed(ahead)) return;
  items.push_back(MakeHealthItem(HealthCode::kClockSkew,
                                 fmt::format("metaserver {}", member.server),
                                 fmt::format("on {}: {}", member.host, ClockSkewText(ahead))));
}

}  // namespace

std::vector<v1::HealthItem> DiagnoseMetaservers(const GroupView& group) {
  std::vector<v1::HealthItem> items;
  DiagnoseGroup(group, items);
  for (const MemberView& member : group.members) {
    if (member.part.empty()) continue;
    DiagnoseMember(member, items);
    DiagnoseRoom(member, items);
    DiagnoseClock(member, group.Find(group.leader), items);
  }
  return items;
}

}  // namespace cairn
