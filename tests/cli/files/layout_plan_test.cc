#include "cli/files/layout_plan.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>
#include <sstream>

#include "tests/cli/files/sample_layouts.h"

namespace cairn {
namespace {

LayoutPlan PlanWithMove(uint32_t from, uint32_t to, uint64_t size_mib) {
  return {PageWithMove(from, to, size_mib), SampleLayoutStatus()};
}

TEST(LayoutPlanTest, PagesAddUpByPairOfPools) {
  LayoutPlan plan = PlanWithMove(1, 2, 4);
  AddLayoutPage(PageWithMove(3, 2, 4), plan.walk);
  AddLayoutPage(PageWithMove(1, 2, 4), plan.walk);
  AddLayoutPage(LayoutMessage<v1::ApplyLayoutResponse>("files: 2 small_files: 2"), plan.walk);
  std::ostringstream out;
  PrintLayoutPlan("dir", plan, Console{out, out});
  EXPECT_THAT(out.str(), testing::StartsWith("dir: 5 files examined, 12.0 MiB to move\n"));
  EXPECT_THAT(out.str(), testing::ContainsRegex(" 2 +8.0 MiB +24.0 MiB -> 12.0 MiB +2 hosts"));
  EXPECT_THAT(out.str(),
              testing::EndsWith("1 host, 1 disk -> 2 hosts, 2 disks\n"
                                "2 files: too small to move; left in the pool for writes\n"));
  EXPECT_EQ(LayoutPlanJson("dir", plan)["transfers"][0]["after"]["disk_bytes"], "12582912");
}

TEST(LayoutPlanTest, FewerHostsOrFewerDisksAreLessSafe) {
  EXPECT_TRUE(CheckPlanTolerance(PlanWithMove(1, 2, 1)).ok());
  EXPECT_TRUE(CheckPlanTolerance(PlanWithMove(3, 1, 1)).ok());
  EXPECT_EQ(CheckPlanTolerance(PlanWithMove(1, 3, 1)).message(),
            "moving from pool 1 (3 copies) to pool 3 (2 copies on ssd) lowers the fault tolerance "
            "from 2 hosts, 2 disks to 1 host, 1 disk; --less-safe allows that");
  for (const char* tolerance : {"hosts: 1 disks: 3", "hosts: 2 disks: 1"}) {
    LayoutPlan plan = PlanWithMove(1, 2, 1);
    *plan.status.mutable_pools(1)->mutable_tolerance() =
        LayoutMessage<v1::FaultTolerance>(tolerance);
    EXPECT_EQ(CheckPlanTolerance(plan).code(), ErrorCode::kNotEmpty) << tolerance;
  }
}

TEST(LayoutPlanTest, AnUnreadableOrUnknownTargetIsRefused) {
  LayoutPlan plan = PlanWithMove(1, 2, 1);
  plan.status.mutable_pools(1)->set_is_readable(false);
  EXPECT_EQ(CheckPlanTolerance(plan).code(), ErrorCode::kNotEmpty);
  EXPECT_EQ(CheckPlanTolerance(PlanWithMove(1, 9, 1)).code(), ErrorCode::kUnavailable);
}

TEST(LayoutPlanTest, FewerCopiesAreRefusedAlsoWhileTheSourceIsDegraded) {
  LayoutPlan plan = PlanWithMove(1, 3, 1);
  for (v1::PoolStatus& pool : *plan.status.mutable_pools()) pool.clear_tolerance();
  EXPECT_EQ(CheckPlanTolerance(plan).code(), ErrorCode::kNotEmpty);
}

TEST(LayoutPlanTest, OnSharedDisksOnlyTheDifferenceHasToFit) {
  EXPECT_TRUE(CheckPlanSpace(PlanWithMove(1, 2, 100000)).ok());
  EXPECT_TRUE(CheckPlanSpace(PlanWithMove(2, 1, 2048)).ok());
  EXPECT_EQ(CheckPlanSpace(PlanWithMove(2, 1, 4096)).message(),
            "not enough space: the move needs 6.0 GiB more on the disks of pool 1 (3 copies), "
            "which have 3.0 GiB available");
}

TEST(LayoutPlanTest, OnAnotherClassEverythingHasToFit) {
  EXPECT_TRUE(CheckPlanSpace(PlanWithMove(3, 2, 1024)).ok());
  EXPECT_EQ(CheckPlanSpace(PlanWithMove(3, 2, 1025)).code(), ErrorCode::kNoSpace);
}

TEST(LayoutPlanTest, TransfersToTheSameDisksHaveToFitTogether) {
  LayoutPlan plan = PlanWithMove(2, 1, 2048);
  AddLayoutPage(PageWithMove(3, 1, 1), plan.walk);
  EXPECT_EQ(CheckPlanSpace(plan).code(), ErrorCode::kNoSpace);
}

}  // namespace
}  // namespace cairn
