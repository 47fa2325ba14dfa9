#include "metaserver/leader/sessions/loss_reports.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "common/cluster_version.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kMaxLossSubjectBytes = 255;
constexpr size_t kMaxLossPathBytes = 255;
// A thousand events must fit into one reply.
constexpr size_t kMaxBytesOfLossPaths = 2048;
constexpr size_t kMaxReportingSessions = 4096;
constexpr Duration kUserReportInterval = std::chrono::minutes(1);

constexpr std::array<std::pair<v1::MountLoss::Cause, std::string_view>, 6> kLossCauses{{
    {v1::MountLoss::CAUSE_NO_SPACE, "a disk was full"},
    {v1::MountLoss::CAUSE_SESSION_LOST, "it lost its session"},
    {v1::MountLoss::CAUSE_POWER_LOST, "all copies lost power before a sync"},
    {v1::MountLoss::CAUSE_UNMOUNTED, "it was unmounted while servers were unreachable"},
    {v1::MountLoss::CAUSE_CRASHED, "its process crashed"},
    {v1::MountLoss::CAUSE_REFUSED, "a server refused them"},
}};

std::string CausesOf(const v1::MountLoss& loss) {
  std::string text;
  for (const auto& [cause, words] : kLossCauses) {
    if (std::ranges::find(loss.causes(), cause) == loss.causes().end()) continue;
    text += fmt::format("{}{}", text.empty() ? ": " : "; ", words);
  }
  return text;
}

// The end of a path says more than its beginning.
std::string ShortLossPath(std::string_view path) {
  constexpr std::string_view kCut = "...";
  if (path.size() <= kMaxLossPathBytes) return Printable(path);
  return std::string(kCut) + Printable(path.substr(path.size() - kMaxLossPathBytes + kCut.size()));
}

}  // namespace

v1::EventRecord DescribeMountLoss(const v1::MountLoss& loss, const v1::SessionRecord& session,
                                  uint32_t cluster_version) {
  v1::EventRecord event;
  // An ordinary user must not be able to raise an error.
  event.set_severity(session.has_user() ? "warning" : "error");
  event.set_code(kWritesLostCode);
  event.set_subject(Printable(fmt::format("mount {} on {}", session.mount_point(), session.host()),
                              kMaxLossSubjectBytes));
  event.set_text(fmt::format("it lost writes or changes of {} {}{}", loss.files(),
                             loss.files() == 1 ? "file" : "files", CausesOf(loss)));
  if (cluster_version < kFaultRecordsClusterVersion) return event;
  size_t bytes = 0;
  for (const std::string& given : loss.paths()) {
    std::string path = ShortLossPath(given);
    bytes += path.size();
    if (event.paths_size() == kMaxPathsOfLoss || bytes > kMaxBytesOfLossPaths) break;
    event.add_paths(std::move(path));
  }
  return event;
}

LossReports::Verdict LossReports::Admit(SessionId session, std::optional<uint32_t> user,
                                        uint64_t number, BootTime now) {
  absl::MutexLock lock(&mu_);
  if (const auto latest = latest_.find(session); latest != latest_.end()) {
    if (!latest->second.recorded) return Verdict::kLater;
    if (number <= latest->second.number) return Verdict::kRecorded;
  }
  std::erase_if(last_of_user_,
                [now](const auto& entry) { return now - entry.second >= kUserReportInterval; });
  if (user && !last_of_user_.emplace(*user, now).second) return Verdict::kLater;
  if (latest_.size() >= kMaxReportingSessions) {
    std::erase_if(latest_, [](const auto& entry) { return entry.second.recorded; });
  }
  latest_[session] = {number, false};
  return Verdict::kRecord;
}

void LossReports::OnOutcome(SessionId session, bool recorded) {
  absl::MutexLock lock(&mu_);
  if (recorded) {
    latest_[session].recorded = true;
  } else {
    latest_.erase(session);
  }
}

}  // namespace cairn
