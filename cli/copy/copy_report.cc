#include "cli/copy/copy_report.h"

#include <unistd.h>

#include <array>
#include <nlohmann/json.hpp>

#include "cli/files/change_text.h"

namespace cairn::copying {

CopyReport::CopyReport(const Console& console, bool json)
    : console_(console), json_(json), progress_(console, clock_, json) {}

void CopyReport::AddProblem(const std::string& path, const Status& cause) {
  ++problems;
  if (cause.code() == ErrorCode::kNoSpace) lacks_space = true;
  if (cause.code() == ErrorCode::kQuotaExceeded) exceeds_quota = true;
  std::string text = cause.message();
  if (cause.code() == ErrorCode::kAccessDenied && ::geteuid() == 0)
    text += " (is root squashed on this mount?)";
  if (cause.code() == ErrorCode::kPermission && ::geteuid() == 0 && !text.ends_with(')'))
    text += " (is the target frozen or immutable?)";
  const std::string shown = path.empty() ? "." : path;
  if (!json_) return Say(QuotedPath(shown) + ": " + text);
  std::string line = fmt::format(R"({{"problem":{})", JsonText(Json(text)));
  AppendJsonPath("path", shown, line);
  const absl::MutexLock lock(&mu_);
  console_.out << line << "}\n";
}

void CopyReport::AddDifference(const std::string& path, Difference kind) {
  constexpr std::array kNames{"missing", "different", "attributes", "extra"};
  ++differences;
  const std::string shown = path.empty() ? "." : path;
  const char* name = kNames.at(static_cast<size_t>(kind));
  std::string line = json_ ? fmt::format(R"({{"difference":"{}")", name)
                           : fmt::format("{} {}", name, QuotedPath(shown));
  if (json_) AppendJsonPath("path", shown, line);
  const absl::MutexLock lock(&mu_);
  progress_.Clear();
  console_.out << line << (json_ ? "}\n" : "\n");
}

void CopyReport::Say(const std::string& text) {
  const absl::MutexLock lock(&mu_);
  progress_.Clear();
  console_.err << "cairn: " << WithoutControls(text) << "\n";
}

void CopyReport::ShowProgress(const ProgressStep& step) {
  const absl::MutexLock lock(&mu_);
  progress_.Show(step);
}

void CopyReport::ClearProgress() {
  const absl::MutexLock lock(&mu_);
  progress_.Clear();
}

std::string CopyReport::Summary(bool was_dry_run) const {
  std::string text = fmt::format("{} {} ({})", was_dry_run ? "Would copy" : "Copied",
                                 CountText(copied_files, "file"), FormatBytes(copied_bytes));
  if (moved_files > 0) text += fmt::format(", renamed {}", moved_files.load());
  if (removed_files > 0)
    text += fmt::format(", {} {}", was_dry_run ? "remove" : "removed", removed_files.load());
  return fmt::format("{}; checked {}.", text, CountText(visited_files, "entry", "entries"));
}

Json CopyReport::ToJson() const {
  const auto text = [](const std::atomic<uint64_t>& count) { return std::to_string(count); };
  return {{"checked", text(visited_files)},     {"copied_files", text(copied_files)},
          {"copied_bytes", text(copied_bytes)}, {"compared_bytes", text(compared_bytes)},
          {"renamed", text(moved_files)},       {"removed", text(removed_files)},
          {"differences", text(differences)},   {"problems", text(problems)}};
}

}  // namespace cairn::copying
