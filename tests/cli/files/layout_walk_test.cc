#include "cli/files/layout_walk.h"

#include <csignal>
#include <utility>

#include "tests/cli/files/layout_walk_fixture.h"

namespace cairn {
namespace {

using testing::HasSubstr;
using LayoutWalkTest = LayoutWalkFixture;

TEST_F(LayoutWalkTest, APageIsRepeatedAfterATransientError) {
  bool has_failed = false;
  group_.on_apply_layout =
      [&, answer = group_.on_apply_layout](const auto& request) -> Result<v1::ApplyLayoutResponse> {
    if (!request.has_cursor() || std::exchange(has_failed, true)) return answer(request);
    return Fail(ErrorCode::kUnavailable, "lost");
  };
  EXPECT_EQ(walker_.FetchPlan().value().walk.files(), 2u);
  EXPECT_THAT(calls_, testing::ElementsAre("dry first", "dry second"));
}

TEST_F(LayoutWalkTest, TheWaitEndsWhenNoFileIsUnsettled) {
  page_.Clear();
  EXPECT_TRUE(walker_.AwaitMoves(Deadline::After(std::chrono::hours(1))).has_value());
}

TEST_F(LayoutWalkTest, TheMoveContinuesAfterATimeout) {
  const Status waited = walker_.AwaitMoves(Deadline::After(Duration(0))).error();
  EXPECT_EQ(waited.code(), ErrorCode::kDeadlineExceeded);
  EXPECT_THAT(waited.message(), HasSubstr("the move continues"));
}

TEST_F(LayoutWalkTest, TheWaitReportsObstaclesAndEndsWithCtrlC) {
  group_.layout_status->add_obstacles("pool 2 is full");
  err_.When("pool 2 is full", [] { EXPECT_EQ(std::raise(SIGINT), 0); });
  EXPECT_EQ(walker_.AwaitMoves(Deadline::After(std::chrono::minutes(1))).error().message(),
            "interrupted; the move continues");
}

TEST(MoveStallDetectorTest, StuckFilesEndTheWaitAfterAMinuteWithoutProgress) {
  MoveStallDetector stall;
  const auto at = [](int seconds) { return BootTime() + std::chrono::seconds(seconds); };
  LayoutPlan plan{PageWithMove(1, 2, 8), SampleLayoutStatus()};
  EXPECT_TRUE(stall.Check(plan, at(1000)).ok());
  EXPECT_TRUE(stall.Check(plan, at(2000)).ok());
  plan.status.add_stuck_inodes(42);
  plan.walk = PageWithMove(1, 2, 4);
  EXPECT_TRUE(stall.Check(plan, at(2001)).ok());
  EXPECT_TRUE(stall.Check(plan, at(2060)).ok());
  EXPECT_THAT(stall.Check(plan, at(2061)).message(), HasSubstr("inodes 42 cannot be read"));
}

}  // namespace
}  // namespace cairn
