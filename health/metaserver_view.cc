#include "health/metaserver_view.h"

#include <algorithm>

namespace cairn {
namespace {

// Could vote for what the leader proposes.
bool Takes(const MemberView& member) {
  return member.role != "unborn" && (member.Answers() || member.heard);
}

struct Count {
  size_t all = 0, taking = 0;
};
Count CountPart(const GroupView& group, const std::string& part) {
  Count count;
  for (const MemberView& member : group.members) {
    if (member.part != part) continue;
    ++count.all;
    if (Takes(member)) ++count.taking;
  }
  return count;
}

}  // namespace

void MemberView::TakeAnswer(const v1::ListMetaserversResponse& says) {
  term = says.term();
  last_index = says.last_index();
  applied_index = says.applied_index();
  role = says.role().empty() ? "unborn" : says.role();
  disk_total_bytes = says.disk_total_bytes();
  disk_writable_bytes = says.disk_available_bytes();
  trouble = says.trouble();
  findings.assign(says.findings().begin(), says.findings().end());
  if (says.has_time()) clock_seconds = says.time().seconds();
}

const MemberView* GroupView::Find(uint32_t server) const {
  const auto found = std::find_if(members.begin(), members.end(), [&](const MemberView& member) {
    return member.server == server && !member.part.empty();
  });
  return found == members.end() ? nullptr : &*found;
}

size_t GroupView::voters() const {
  return CountPart(*this, "voter").all;
}

size_t GroupView::answering_voters() const {
  return CountPart(*this, "voter").taking;
}

bool GroupView::HasQuorum() const {
  const Count voters = CountPart(*this, "voter");
  const Count outgoing = CountPart(*this, "outgoing");
  return voters.taking > voters.all / 2 &&
         voters.taking + outgoing.taking > (voters.all + outgoing.all) / 2;
}

}  // namespace cairn
