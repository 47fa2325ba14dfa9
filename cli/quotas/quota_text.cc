#include "cli/quotas/quota_text.h"

#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "cli/files/owner_names.h"

namespace cairn {
namespace {

bool IsDefaultQuota(const v1::QuotaSubject& subject) {
  return subject.kind() == v1::QuotaSubject::DEFAULT_USER ||
         subject.kind() == v1::QuotaSubject::DEFAULT_GROUP;
}

std::string SubjectName(const v1::QuotaSubject& subject) {
  if (subject.kind() == v1::QuotaSubject::DIRECTORY) return subject.path();
  if (IsDefaultQuota(subject))
    return subject.kind() == v1::QuotaSubject::DEFAULT_USER ? "default user" : "default group";
  return OwnerName(static_cast<uint32_t>(subject.id()), subject.kind() == v1::QuotaSubject::USER);
}

std::string KindText(const v1::QuotaSubject& subject) {
  return absl::AsciiStrToLower(v1::QuotaSubject::Kind_Name(subject.kind()));
}

std::string GraceText(uint64_t seconds) {
  if (seconds <= 90) return fmt::format("{} s", seconds);
  if (seconds <= 5400) return fmt::format("{} min", (seconds + 30) / 60);
  if (seconds <= 172'800) return fmt::format("{} h", (seconds + 1800) / 3600);
  return fmt::format("{} d", (seconds + 43'200) / 86'400);
}

std::string QuotaStateText(const v1::QuotaStatus& quota) {
  switch (quota.state()) {
    case v1::QuotaStatus::OK:
      return "ok";
    case v1::QuotaStatus::NEARLY_FULL:
      return "nearly full";
    case v1::QuotaStatus::IN_GRACE:
      return "grace ends in " + GraceText(quota.grace_seconds_left());
    default:
      const bool has_ended = quota.has_grace_seconds_left() && quota.grace_seconds_left() == 0;
      return has_ended ? "full, grace has ended" : "full";
  }
}

Json LimitJson(uint64_t limit) {
  return limit == 0 ? Json() : Json(std::to_string(limit));
}

std::vector<std::string> QuotaRow(const v1::QuotaStatus& quota) {
  const auto bytes = [](uint64_t limit) { return limit == 0 ? "-" : FormatBytes(limit); };
  const auto inodes = [](uint64_t limit) { return limit == 0 ? "-" : std::to_string(limit); };
  const v1::QuotaLimits& limits = quota.limits();
  return {FormatBytes(quota.used().bytes()),
          bytes(limits.soft().bytes()),
          bytes(limits.hard().bytes()),
          std::to_string(quota.used().inodes()),
          inodes(limits.soft().inodes()),
          inodes(limits.hard().inodes()),
          QuotaStateText(quota),
          SubjectText(quota.subject()) + (quota.is_inherited() ? " (default)" : "")};
}

}  // namespace

std::string SubjectText(const v1::QuotaSubject& subject) {
  if (IsDefaultQuota(subject)) return SubjectName(subject);
  const std::string name = SubjectName(subject);
  return KindText(subject) + " " + (name.empty() ? "above the mount" : name);
}

Json QuotaJson(const v1::QuotaStatus& quota) {
  const v1::QuotaLimits& limits = quota.limits();
  return {{"kind", KindText(quota.subject())},
          {"id", std::to_string(quota.subject().id())},
          {"name", SubjectName(quota.subject())},
          {"inherited", quota.is_inherited()},
          {"state", absl::AsciiStrToLower(v1::QuotaStatus::State_Name(quota.state()))},
          {"used_bytes", std::to_string(quota.used().bytes())},
          {"used_inodes", std::to_string(quota.used().inodes())},
          {"reserved_bytes", std::to_string(quota.reserved().bytes())},
          {"reserved_inodes", std::to_string(quota.reserved().inodes())},
          {"bytes", LimitJson(limits.hard().bytes())},
          {"inodes", LimitJson(limits.hard().inodes())},
          {"soft_bytes", LimitJson(limits.soft().bytes())},
          {"soft_inodes", LimitJson(limits.soft().inodes())},
          {"grace_seconds", limits.grace_seconds()},
          {"grace_seconds_left",
           quota.has_grace_seconds_left() ? Json(quota.grace_seconds_left()) : Json()}};
}

void PrintQuotas(const std::vector<v1::QuotaStatus>& quotas, const std::string& if_none, bool json,
                 const Console& console) {
  Table table({"USED", "SOFT", "HARD", "INODES", "SOFT", "HARD", "STATE", "OF"});
  Json rows = Json::array();
  for (const v1::QuotaStatus& quota : quotas) {
    if (json) {
      rows.push_back(QuotaJson(quota));
      continue;
    }
    const Colour warning = quota.state() == v1::QuotaStatus::FULL ? Colour::kBad : Colour::kWarning;
    table.Add(QuotaRow(quota), quota.state() == v1::QuotaStatus::OK ? Colour::kNone : warning);
  }
  if (json) return PrintJson({{"quotas", rows}}, console);
  if (!table.empty()) return table.Print(console);
  console.out << if_none << "\n";
}

std::vector<std::string> RemarksOn(const v1::SetQuotaResponse& set) {
  const v1::QuotaAmount& hard = set.quota().limits().hard();
  const v1::QuotaAmount& used = set.quota().used();
  std::vector<std::string> remarks;
  if (hard.bytes() > 0 && used.bytes() > hard.bytes()) {
    remarks.push_back(
        fmt::format("{} are already in use: existing data is kept, but files cannot grow",
                    FormatBytes(used.bytes())));
  }
  if (hard.inodes() > 0 && used.inodes() > hard.inodes()) {
    remarks.push_back(
        fmt::format("{} are already in use: existing files are kept, but no more can be created",
                    CountText(used.inodes(), "inode")));
  }
  for (const v1::QuotaStatus& above : set.above()) {
    const v1::QuotaAmount& outer = above.limits().hard();
    const auto remark = [&](const std::string& limit) {
      remarks.push_back(
          fmt::format("the directory is inside {}, whose smaller limit of {} also applies",
                      above.subject().path(), limit));
    };
    if (outer.bytes() > 0 && outer.bytes() < hard.bytes()) remark(FormatBytes(outer.bytes()));
    if (outer.inodes() > 0 && outer.inodes() < hard.inodes()) {
      remark(CountText(outer.inodes(), "inode"));
    }
  }
  return remarks;
}

}  // namespace cairn
