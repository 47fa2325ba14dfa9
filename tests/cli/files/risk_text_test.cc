#include "cli/files/risk_text.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

v1::FilesAtRisk ThreeLastCopies() {
  v1::FilesAtRisk files;
  files.set_risk(v1::RISK_LAST_COPY);
  files.set_files(3);
  files.set_bytes(4096);
  files.set_complete(true);
  return files;
}

TEST(RiskTextTest, AListThatIsCutNamesTheCommandThatHasAll) {
  v1::FilesAtRisk files = ThreeLastCopies();
  EXPECT_THAT(FilesAtRiskText(files), testing::EndsWith("lists them for an administrator\n"));
  files.add_paths("/a");
  EXPECT_EQ(FilesAtRiskText(files),
            "one copy is left: 4.0 KiB in 3 files\n  /a\n"
            "  and 2 more; 'cairn copies --only last-copy' lists all\n");
}

TEST(RiskTextTest, FiguresThatAreOldOrUnfinishedSaySo) {
  v1::FilesAtRisk files = ThreeLastCopies();
  files.set_age_seconds(90);
  EXPECT_EQ(FilesAtRiskSummary(files), "one copy is left: 4.0 KiB in 3 files (as of 90 s ago)");
  files.set_complete(false);
  EXPECT_EQ(FilesAtRiskSummary(files),
            "one copy is left: at least 4.0 KiB in 3 files (the search is incomplete)");
  files.set_searching(true);
  files.set_files(0);
  EXPECT_EQ(FilesAtRiskSummary(files),
            "one copy is left: no files found so far (search in progress; check again later)");
}

}  // namespace
}  // namespace cairn
