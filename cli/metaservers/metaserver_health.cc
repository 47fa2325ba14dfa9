#include "cli/metaservers/metaserver_health.h"

#include <fmt/format.h>

#include "common/clock_skew.h"
#include "common/disk_room.h"

namespace cairn {

namespace {
v1::HealthItem Item(const char* code, const char* severity, std::string subject, std::string text) {
  v1::HealthItem item;
  item.set_code(code);
  item.set_severity(severity);
  item.set_subject(std::move(subject));
  item.set_text(std::move(text));
  return item;
}

std::string NameOf(const MemberView& member) {
  const std::string& address = member.address.empty() ? member.grpc : member.address;
  return fmt::format("metaserver {} at {}", member.server, address);
}

std::string WhyDown(const MemberView& member) {
  if (member.role == "unborn") {
    return fmt::format(
        "its directory is empty: it is not the member it was; take it out with "
        "'cairn meta remove {}' and in again with 'cairn meta add'",
        member.server);
  }
  return member.trouble.empty() ? "does not answer" : "does not answer: " + member.trouble;
}

std::string WhyBehind(const MemberView& member) {
  if (!member.trouble.empty()) return member.trouble;
  return "needs a snapshot";
}

void DiagnoseRoom(const MemberView& member, std::vector<v1::HealthItem>& items) {
  if (IsFull(member.disk_total_bytes, member.disk_writable_bytes)) {
    items.push_back(Item("META_FULL", "error", NameOf(member),
                         "its disk is full: while it leads new files are refused, removing works"));
  } else if (IsNearFull(member.disk_total_bytes, member.disk_writable_bytes)) {
    items.push_back(Item("META_NEAR_FULL", "warning", NameOf(member),
                         fmt::format("{} MiB are left on its disk before new files are refused",
                                     member.disk_writable_bytes >> 20)));
  }
}
}  // namespace

std::vector<v1::HealthItem> DiagnoseMetaservers(const GroupView& group) {
  std::vector<v1::HealthItem> items;
  if (group.voters() == 0 && !group.members.empty()) {
    items.push_back(Item("META_UNBORN", "error", "metaservers",
                         "none of the metaservers that answer belongs to a cluster: never founded, "
                         "or their directories are lost"));
  }
  if (group.voters() > 0 && !group.HasQuorum()) {
    items.push_back(
        Item("META_NO_QUORUM", "error", "metaservers",
             fmt::format("{} of {} answer, {} are needed: all requests wait",
                         group.answering_voters(), group.voters(), group.voters() / 2 + 1)));
  }
  if (group.voters() > 0 && group.leader == 0) {
    items.push_back(Item("META_NO_LEADER", "error", "metaservers",
                         "none of those that answer knows a leader: nothing is served"));
  }
  for (const MemberView& member : group.members) {
    if (member.part.empty()) continue;
    bool explained = false;
    for (const v1::HealthItem& finding : member.findings) {
      items.emplace_back(finding).set_subject(NameOf(member));
      explained = explained || finding.text() == member.trouble;
    }
    if (!member.Answers() || member.role == "unborn") {
      items.push_back(Item("META_DOWN", "warning", NameOf(member), WhyDown(member)));
    } else if (!explained && (member.needs_snapshot || !member.trouble.empty())) {
      items.push_back(Item("META_BEHIND", "warning", NameOf(member), WhyBehind(member)));
    }
    DiagnoseRoom(member, items);
  }
  return items;
}

std::vector<v1::HealthItem> DiagnoseMetaserverClocks(const Survey& survey) {
  std::vector<v1::HealthItem> items;
  const MemberAnswer* leader = BestOf(survey);
  if (leader == nullptr || !leader->Leads() || !leader->says.has_time()) return items;
  for (const MemberAnswer& member : survey) {
    const int64_t ahead = SecondsAhead(member.says.time().seconds(), leader->says.time().seconds());
    if (!member.says.has_time() || !IsClockSkewed(ahead)) continue;
    items.push_back(Item("CLOCK_SKEW", "warning",
                         fmt::format("metaserver {}", member.says.server()),
                         fmt::format("on {}: {}", member.address.host, ClockSkewText(ahead))));
  }
  return items;
}

}  // namespace cairn
