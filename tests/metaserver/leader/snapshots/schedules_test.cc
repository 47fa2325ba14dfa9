// Schedules, their retention, and what health says of them.
#include "metaserver/machine/snapshots/retention.h"
#include "metaserver/reports/health/schedule_health.h"
#include "namespace/quota_id.h"
#include "tests/metaserver/api/metadata/snapshot_service_test.h"

namespace cairn::testing {
namespace {

using namespace std::chrono_literals;

v1::SnapshotSchedule Keeping(uint32_t count, uint64_t seconds) {
  v1::SnapshotSchedule schedule;
  schedule.set_every_seconds(seconds);
  schedule.add_keep()->set_count(count);
  schedule.mutable_keep(0)->set_period_seconds(seconds);
  return schedule;
}

// Returns the times of those that are pruned.
std::vector<int64_t> PrunedOf(const std::vector<int64_t>& times, const v1::SnapshotSchedule& rule) {
  std::vector<v1::SnapshotRow> rows;
  for (const int64_t time : times) {
    v1::SnapshotRow& row = rows.emplace_back();
    row.set_state(v1::SnapshotRow::READY);
    row.mutable_origin()->set_maker(v1::SnapshotOrigin::SCHEDULE);
    row.mutable_time()->set_seconds(time);
  }
  std::vector<int64_t> pruned;
  for (const auto& row : ChooseToPrune(rows, rule)) pruned.push_back(row.time().seconds());
  return pruned;
}

TEST(RetentionTest, EachRuleKeepsTheNewestOfItsLastPeriodsWhateverTheClockDoes) {
  using ::testing::ElementsAre;
  constexpr int64_t kYear = int64_t{365} * 24 * 3600;
  v1::SnapshotSchedule rule = Keeping(3, 10);
  EXPECT_THAT(PrunedOf({10, 20, 30, 35, 40}, rule), ElementsAre(10, 30));
  EXPECT_THAT(PrunedOf({10, 20, 30, kYear}, rule), ElementsAre(10));
  EXPECT_THAT(PrunedOf({kYear, kYear + 10, kYear + 20, 50}, rule), ElementsAre(kYear));
  *rule.add_keep() = Keeping(2, 100).keep(0);
  EXPECT_THAT(PrunedOf({10, 90, 100, 110, 120, 130}, rule), ElementsAre(10, 100));
}

class SchedulesTest : public SnapshotServiceTest {
 protected:
  Code Schedule(const std::optional<v1::SnapshotSchedule>& schedule, uint32_t uid = 0) {
    v1::ScheduleSnapshotsRequest request;
    request.set_inode(tree_);
    request.set_skips_grace(skips_grace_);
    request.mutable_caller()->set_uid(uid);
    if (schedule) *request.mutable_schedule() = *schedule;
    return CodeOf(Ask<v1::ScheduleSnapshotsResponse>(v1::FILES_SCHEDULE_SNAPSHOTS, request));
  }
  void PassSeconds(int seconds) {
    for (int i = 0; i < seconds; ++i) Pass(1s, /*answers=*/true);
  }

  bool skips_grace_ = false;
};

TEST_F(SchedulesTest, OneThatKeepsNothingOrTooMuchIsRefused) {
  EXPECT_EQ(Schedule(Keeping(0, 10)), Code::kInvalidArgument);
  EXPECT_EQ(Schedule(Keeping(1000, 10)), Code::kInvalidArgument);
  EXPECT_EQ(Schedule(Keeping(1, 0)), Code::kInvalidArgument);
  EXPECT_EQ(Schedule(Keeping(1, UINT64_MAX)), Code::kInvalidArgument);
  EXPECT_EQ(Schedule(Keeping(1, 60), /*uid=*/5), Code::kPermission);
  tree_ = MakeDirectory("home", tree_, /*uid=*/5);
  EXPECT_EQ(Schedule(Keeping(1, 59), /*uid=*/5), Code::kPermission);
  EXPECT_EQ(Schedule(Keeping(1, 60), /*uid=*/5), Code::kOk);
}

TEST_F(SchedulesTest, ItPrunesOnlyItsOwnAndGoesOnUnderANewLeader) {
  ASSERT_EQ(Take("mine"), Code::kOk);
  ASSERT_EQ(Schedule(Keeping(2, 10)), Code::kOk);
  PassSeconds(25);
  ChangeLeader();
  PassSeconds(10);
  EXPECT_EQ(Era(), 5u);
  ASSERT_EQ(List().snapshots_size(), 3);
  EXPECT_EQ(List().snapshots(0).name(), "mine");
  EXPECT_EQ(List().snapshots(2).name(), NameAfterTime(List().snapshots(2).time(), {}));
  ASSERT_EQ(Schedule(std::nullopt), Code::kOk);
  PassSeconds(60);
  EXPECT_EQ(Era(), 5u);
  EXPECT_GT(service_->snapshots().loop().RunOnce(), 1h);
}

TEST_F(SchedulesTest, AChangedRetentionSparesExistingSnapshotsForADay) {
  ASSERT_EQ(Schedule(Keeping(3, 10)), Code::kOk);
  PassSeconds(25);
  for (int repeated = 0; repeated < 2; ++repeated) {
    ASSERT_EQ(Schedule(Keeping(1, 10)), Code::kOk);
    PassSeconds(30);
    EXPECT_EQ(List().snapshots_size(), 4);
  }
  Pass(24h, /*answers=*/true);
  PassSeconds(10);
  EXPECT_EQ(List().snapshots_size(), 1);
}

TEST_F(SchedulesTest, ATimeOfDayIsKeptAlsoByANewLeader) {
  v1::SnapshotSchedule schedule = Keeping(7, 86'400);
  schedule.set_time_zone("UTC");
  const int64_t due = state_->Now().seconds() + 40;
  schedule.set_at_seconds(static_cast<uint32_t>(due % 86'400));
  ASSERT_EQ(Schedule(schedule), Code::kOk);
  PassSeconds(5);
  ChangeLeader();
  PassSeconds(80);
  EXPECT_NEAR(static_cast<double>(List().snapshots().rbegin()->time().seconds() - due), 0, 1);
}

TEST_F(SchedulesTest, AFailedTryShowsInHealthAndIsRepeated) {
  cluster_.available_bytes = 40;
  ASSERT_EQ(Schedule(Keeping(2, 3600)), Code::kOk);
  PassSeconds(1);
  EXPECT_EQ(List().schedule_trouble(), "the cluster is more than 95 % full");
  const auto items =
      DiagnoseSchedules(*state_->View(), service_->snapshots().schedules().Troubles());
  EXPECT_EQ(items.at(0).subject(), "/tree");
  cluster_.available_bytes = 50;
  PassSeconds(30);
  EXPECT_EQ(List().snapshots_size(), 1);
  EXPECT_EQ(List().schedule_trouble(), "");
}

TEST_F(SchedulesTest, ANewLeaderWaitsUntilItKnowsTheFreeSpace) {
  cluster_.available_bytes = 0;
  ASSERT_EQ(Schedule(Keeping(2, 3600)), Code::kOk);
  PassSeconds(1);
  cluster_.total_bytes = 0;
  ChangeLeader();
  PassSeconds(1);
  cluster_.total_bytes = 1000;
  PassSeconds(5);
  EXPECT_EQ(List().snapshots_size(), 0);
  EXPECT_EQ(List().schedule_trouble(), "the cluster is more than 95 % full");
}

TEST_F(SchedulesTest, OneThatCannotTakeASnapshotStillPrunes) {
  ASSERT_EQ(Schedule(Keeping(3, 10)), Code::kOk);
  PassSeconds(25);
  ASSERT_EQ(List().snapshots_size(), 3);
  const std::string newest = List().snapshots(2).name();
  cluster_.available_bytes = 0;
  skips_grace_ = true;
  ASSERT_EQ(Schedule(Keeping(1, 10)), Code::kOk);
  PassSeconds(30);
  ASSERT_EQ(List().snapshots_size(), 1);
  EXPECT_EQ(List().snapshots(0).name(), newest);
  EXPECT_EQ(List().schedule_trouble(), "the cluster is more than 95 % full");
}

TEST_F(SchedulesTest, AUserWhoGetsAQuotaCanStillPruneButTakesNoMore) {
  tree_ = MakeDirectory("home", tree_, /*uid=*/5);
  ASSERT_EQ(Schedule(Keeping(3, 60), 5), Code::kOk);
  PassSeconds(65);
  ASSERT_EQ(List().snapshots_size(), 2);
  const std::string newest = List().snapshots(1).name();
  v1::Command command;
  command.mutable_set_quota()->set_quota(QuotaId::OfUser(5).value);
  command.mutable_set_quota()->mutable_change()->set_inodes(100);
  Apply(command);
  skips_grace_ = true;
  ASSERT_EQ(Schedule(Keeping(1, 60), 5), Code::kOk);
  PassSeconds(65);
  ASSERT_EQ(List().snapshots_size(), 1);
  EXPECT_EQ(List().snapshots(0).name(), newest);
}

}  // namespace
}  // namespace cairn::testing
