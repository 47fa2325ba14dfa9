#include "metaserver/dashboard/group_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/clock_skew.h"
#include "common/disk_room.h"

namespace cairn {
namespace {

class GroupDiagnosis {
 public:
  explicit GroupDiagnosis(const v1::Overview& overview) : overview_(overview) {}

  std::vector<v1::HealthItem> Run() && {
    if (overview_.group().cluster_id().empty()) {
      Add("META_UNBORN", "error", "metaservers", "this metaserver belongs to no cluster");
      return std::move(items_);
    }
    if (!overview_.led()) JudgeLeaderless();
    for (const v1::MetaserverInfo& member : overview_.group().members()) JudgeMember(member);
    return std::move(items_);
  }

 private:
  void Add(const char* code, const char* severity, std::string subject, std::string text) {
    v1::HealthItem& item = items_.emplace_back();
    item.set_code(code);
    item.set_severity(severity);
    item.set_subject(std::move(subject));
    item.set_text(std::move(text));
  }

  const v1::ListMetaserversResponse* AnswerOf(const v1::MetaserverInfo& member) const {
    for (const v1::ListMetaserversResponse& answer : overview_.members()) {
      if (answer.server() == member.server()) return &answer;
    }
    return nullptr;
  }

  void JudgeLeaderless() {
    int voters = 0;
    int answering = 0;
    for (const v1::MetaserverInfo& member : overview_.group().members()) {
      if (member.part() != "voter") continue;
      ++voters;
      if (AnswerOf(member) != nullptr) ++answering;
    }
    if (answering <= voters / 2) {
      Add("META_NO_QUORUM", "error", "metaservers",
          fmt::format("{} of {} answer, {} are needed: all requests wait", answering, voters,
                      voters / 2 + 1));
    }
    Add("META_NO_LEADER", "error", "metaservers", "no leader answers: nothing is served");
  }

  void JudgeMember(const v1::MetaserverInfo& member) {
    const std::string name = fmt::format("metaserver {}", member.server());
    const v1::ListMetaserversResponse* answer = AnswerOf(member);
    if (answer == nullptr) {
      if (!member.heard()) Add("META_DOWN", "warning", name, "does not answer");
      return;
    }
    bool explained = false;
    for (const v1::HealthItem& finding : answer->findings()) {
      items_.emplace_back(finding).set_subject(name);
      explained = explained || finding.text() == answer->trouble();
    }
    if (!explained && (member.needs_snapshot() || !answer->trouble().empty())) {
      Add("META_BEHIND", "warning", name,
          answer->trouble().empty() ? "needs a snapshot" : answer->trouble());
    }
    if (IsFull(answer->disk_total_bytes(), answer->disk_available_bytes())) {
      Add("META_FULL", "error", name, "its disk is full: while it leads new files are refused");
    } else if (IsNearFull(answer->disk_total_bytes(), answer->disk_available_bytes())) {
      Add("META_NEAR_FULL", "warning", name,
          fmt::format("{} MiB are left on its disk", answer->disk_available_bytes() >> 20));
    }
    const int64_t ahead =
        SecondsAhead(answer->time().seconds(), overview_.group().time().seconds());
    if (overview_.led() && answer->has_time() && IsClockSkewed(ahead)) {
      Add("CLOCK_SKEW", "warning", name, ClockSkewText(ahead));
    }
  }

  const v1::Overview& overview_;
  std::vector<v1::HealthItem> items_;
};

}  // namespace

std::vector<v1::HealthItem> DiagnoseMetaserverGroup(const v1::Overview& overview) {
  return GroupDiagnosis(overview).Run();
}

}  // namespace cairn
