#include "cli/output/progress_report.h"

#include <gmock/gmock.h>

#include <sstream>

namespace cairn {
namespace {

class ProgressReportTest : public testing::Test {
 protected:
  // Copies 1 MiB each second, and returns what was shown.
  std::string Copy(bool terminal, bool json, uint64_t seconds, uint64_t total_mebibytes) {
    std::ostringstream out;
    std::ostringstream errors;
    const Console console{out, errors, /*colour=*/!terminal, /*err_is_terminal=*/terminal};
    ProgressReport progress(console, clock_, json);
    for (uint64_t second = 0; second <= seconds; ++second) {
      progress.Show({"copying", "bytes", second << 20, total_mebibytes << 20});
      clock_.Advance(std::chrono::seconds(1));
    }
    EXPECT_EQ(out.str(), "");
    return errors.str();
  }

  ManualClock clock_;
};

TEST_F(ProgressReportTest, AShortStepShowsNothing) {
  EXPECT_EQ(Copy(true, false, 1, 20), "");
  EXPECT_EQ(Copy(false, true, 1, 20), "");
}

TEST_F(ProgressReportTest, ATerminalGetsABarWithRateAndTimeLeft) {
  EXPECT_THAT(
      Copy(true, false, 3, 20),
      testing::HasSubstr("\r\x1b[Kcopying: [###-----------------] 15 %, 3.0 MiB, 1.0 MiB/s"));
}

TEST_F(ProgressReportTest, APipeGetsALineEveryTenSeconds) {
  EXPECT_EQ(Copy(false, false, 20, 20),
            "copying: [##------------------] 10 %, 2.0 MiB, 1.0 MiB/s, about 18 s\n"
            "copying: [############--------] 60 %, 12.0 MiB, 1.0 MiB/s, about 8 s\n");
}

TEST_F(ProgressReportTest, WithoutATotalThereIsOnlyTheRate) {
  EXPECT_EQ(Copy(false, false, 2, 0), "copying: 2.0 MiB, 1.0 MiB/s\n");
}

TEST_F(ProgressReportTest, AWaitHasNoRateAndAnUpperBoundIsCalledSo) {
  std::ostringstream errors;
  const Console console{errors, errors};
  ProgressReport progress(console, clock_, /*json=*/false);
  clock_.Advance(ProgressReport::kSilentTime);
  progress.Show({"waiting", "seconds", 2, 10, /*may_end_early=*/true});
  EXPECT_EQ(errors.str(), "waiting: [####----------------] 20 %, 2 seconds, about 8 s at most\n");
}

TEST_F(ProgressReportTest, JsonIsALineOfItsOwnAlsoOnATerminal) {
  EXPECT_EQ(Copy(true, true, 2, 4),
            R"({"progress":"copying","unit":"bytes","done":"2097152","total":"4194304",)"
            R"("per_second":"1048576","seconds_left":"2"})"
            "\n");
}

}  // namespace
}  // namespace cairn
