#include "cli/files/risk_text.h"

#include <fmt/format.h>

#include <vector>

#include "cli/output/output.h"

namespace cairn {
namespace {

// The age of younger figures is not worth a word.
constexpr uint32_t kOldFiguresSeconds = 5;

struct RiskWords {
  const char* word;
  const char* sentence;
};

RiskWords WordsOfRisk(v1::Risk risk) {
  switch (risk) {
    case v1::RISK_NONE:
      return {"layout", "created with fewer copies"};
    case v1::RISK_COPY_MISSING:
      return {"missing", "a copy is missing"};
    case v1::RISK_LAST_COPY:
      return {"last-copy", "one copy is left"};
    case v1::RISK_NOT_UP_YET:
      return {"not-up-yet", "no copy is up yet"};
    case v1::RISK_UNREACHABLE:
      return {"unreachable", "unreadable until a server is back"};
    case v1::RISK_DAMAGED:
      return {"damaged", "in chunks with a block that has no good copy"};
    case v1::RISK_DIVERGED:
      return {"diverged", "in chunks whose replicas differ"};
    case v1::RISK_GIVEN_UP:
      return {"given-up", "declared lost"};
    case v1::RISK_MAY_BE_LOST:
      return {"may-be-lost", "may be lost, because the other copies are offline, stale or corrupt"};
    case v1::RISK_WOULD_BE_LOST:
      return {"would-be-lost", "would be lost"};
    default:
      return {"at-risk", "at risk (upgrade cairn for details)"};
  }
}

std::string AmountAtRisk(const v1::FilesAtRisk& files) {
  if (files.files() == 0 && !files.complete()) return "no files found so far";
  if (files.files() == 0) return "no affected files found";
  return fmt::format("{}{} in {}", files.complete() ? "" : "at least ", FormatBytes(files.bytes()),
                     CountText(files.files(), "file"));
}

std::string ReservationAbout(const v1::FilesAtRisk& files) {
  if (!files.failure().empty()) return " (not all files were checked: " + files.failure() + ")";
  if (!files.complete()) {
    return files.searching() ? " (search in progress; check again later)"
                             : " (the search is incomplete)";
  }
  if (files.age_seconds() < kOldFiguresSeconds) return "";
  return fmt::format(" (as of {} s ago)", files.age_seconds());
}

// Returns the paths, and how to list those that are left out.
std::vector<std::string> NamesAtRisk(const v1::FilesAtRisk& files, const std::string& lister) {
  std::vector<std::string> names(files.paths().begin(), files.paths().end());
  const uint64_t shown = names.size();
  if (files.files() <= shown) return names;
  const std::string filter = files.risk() == v1::RISK_LAST_COPY ? "last-copy" : "unreadable";
  std::string command = lister.empty() ? "cairn copies --only " + filter : lister;
  if (files.risk() == v1::RISK_DIVERGED) command = "cairn scrub diverged";
  names.push_back(shown == 0
                      ? fmt::format("'{}' lists them for an administrator", command)
                      : fmt::format("and {} more; '{}' lists all", files.files() - shown, command));
  return names;
}

}  // namespace

std::string RiskWord(v1::Risk risk) {
  return WordsOfRisk(risk).word;
}

std::string FilesAtRiskSummary(const v1::FilesAtRisk& files) {
  return fmt::format("{}: {}{}", WordsOfRisk(files.risk()).sentence, AmountAtRisk(files),
                     ReservationAbout(files));
}

std::string FilesAtRiskText(const v1::FilesAtRisk& files, const std::string& lister) {
  std::string text = FilesAtRiskSummary(files) + "\n";
  for (const std::string& name : NamesAtRisk(files, lister)) text += "  " + name + "\n";
  return text;
}

std::string FilesAtRiskLine(const v1::FilesAtRisk& files) {
  const std::vector<std::string> names = NamesAtRisk(files, "");
  if (names.empty()) return FilesAtRiskSummary(files);
  return fmt::format("{}: {}", FilesAtRiskSummary(files), fmt::join(names, ", "));
}

}  // namespace cairn
