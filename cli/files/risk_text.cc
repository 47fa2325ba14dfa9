#include "cli/files/risk_text.h"

#include <fmt/format.h>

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
      return {"layout", "made with fewer copies"};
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
    case v1::RISK_GIVEN_UP:
      return {"given-up", "given up and lost"};
    case v1::RISK_MAY_BE_LOST:
      return {"may-be-lost", "may be lost, because the other copies are down or damaged"};
    case v1::RISK_WOULD_BE_LOST:
      return {"would-be-lost", "would be lost"};
    default:
      return {"at-risk", "at a risk that only a newer cairn knows"};
  }
}

std::string AmountAtRisk(const v1::FilesAtRisk& files) {
  if (files.files() == 0) return files.complete() ? "no file has data there" : "no file so far";
  return fmt::format("{}{} in {}", files.complete() ? "" : "at least ", FormatBytes(files.bytes()),
                     CountText(files.files(), "file"));
}

std::string ReservationAbout(const v1::FilesAtRisk& files) {
  if (!files.failure().empty()) return " (not all files were looked at: " + files.failure() + ")";
  if (!files.complete()) {
    return files.searching() ? " (the search goes on; ask again)" : " (the search was cut short)";
  }
  if (files.age_seconds() < kOldFiguresSeconds) return "";
  return fmt::format(" (as of {} s ago)", files.age_seconds());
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
  for (const std::string& path : files.paths()) text += "  " + path + "\n";
  const auto shown = static_cast<uint64_t>(files.paths_size());
  if (files.files() <= shown) return text;
  const std::string filter = files.risk() == v1::RISK_LAST_COPY ? "last-copy" : "unreadable";
  const std::string command = lister.empty() ? "cairn copies --only " + filter : lister;
  if (shown == 0) return text + fmt::format("  '{}' lists them for an administrator\n", command);
  return text + fmt::format("  and {} more; '{}' lists all\n", files.files() - shown, command);
}

}  // namespace cairn
