// What commands do under quotas.
#include <cstdio>
#include <string>

#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/reports/health/room_census.h"
#include "tests/metaserver/machine/apply/books_test.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kMebibyte = 1u << 20;

class QuotaTest : public BooksTest {
 protected:
  QuotaTest() {
    for (const char* path : {"/a", "/a/in", "/b"})
      CAIRN_REQUIRE(fs_.MakeDirectory(path, 0777) == Code::kOk);
  }

  QuotaId Of(const std::string& path) { return QuotaId::OfDirectory(fs_.Resolve(path)); }
  Code Change(QuotaId quota, const v1::QuotaChange& change) {
    v1::Command command;
    command.mutable_set_quota()->set_quota(quota.value);
    *command.mutable_set_quota()->mutable_change() = change;
    return fs_.Run(command);
  }
  Code Limit(QuotaId quota, Room hard, Room soft = {}, uint64_t grace_seconds = 100) {
    v1::QuotaChange change;
    change.set_bytes(hard.bytes);
    change.set_inodes(hard.inodes);
    change.set_soft_bytes(soft.bytes);
    change.set_soft_inodes(soft.inodes);
    change.set_grace_seconds(grace_seconds);
    return Change(quota, change);
  }
  void Store(const std::string& path, uint32_t mebibytes) {
    ASSERT_EQ(fs_.MakeFile(path), Code::kOk);
    ASSERT_EQ(fs_.Commit(path, mebibytes * kMebibyte, {{0, mebibytes}}, 0), Code::kOk);
  }
  v1::Outcome Ask(uint64_t session, QuotaId quota, Room granted, Room released = {}) {
    v1::Command command;
    command.mutable_change_allowances()->set_session(session);
    v1::Allowance& allowance = *command.mutable_change_allowances()->add_allowances();
    allowance.set_quota(quota.value);
    *allowance.mutable_granted() = granted.ToAmount();
    *allowance.mutable_released() = released.ToAmount();
    return fs_.Apply(fs_.Complete(command));
  }
  Standing StandingAt(QuotaId quota) { return *ValueOf(LoadStanding(*fs_.store().View(), quota)); }
  v1::QuotaSummary Summary() { return fs_.State().books().quotas(); }
  v1::Time Now() { return fs_.Complete({}).time(); }
};

TEST_F(QuotaTest, EveryKindOfNewInodeCountsBelowTheDirectory) {
  ASSERT_EQ(Limit(Of("/a"), {.inodes = 3}), Code::kOk);
  EXPECT_EQ(fs_.MakeFile("/a/in/f"), Code::kOk);
  const uint64_t revision = fs_.Revision();
  EXPECT_EQ(fs_.MakeFile("/a/in/g"), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.MakeDirectory("/a/d"), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.MakeSymlink("/a/s", "x"), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.MakeNode("/a/p", S_IFIFO | 0600), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.MakeDirectory("/a/in"), Code::kExists);
  EXPECT_EQ(fs_.Revision(), revision);
  EXPECT_EQ(fs_.Link("/a/in/f", "/a/second"), Code::kOk);
  EXPECT_EQ(fs_.MakeFile("/b/f"), Code::kOk);
  EXPECT_EQ(fs_.Fault(), "");
}

TEST_F(QuotaTest, RuleQ2CommitsAndRemovalsPassBeyondTheLimit) {
  Store("/a/f", 3);
  Store("/a/g", 3);
  ASSERT_EQ(Limit(Of("/a"), {kMebibyte, 1}), Code::kOk);
  EXPECT_EQ(fs_.Commit("/a/f", 4 * kMebibyte, {{3, 1}}, 0), Code::kOk);
  EXPECT_EQ(fs_.Rename("/a/f", "/a/in/f"), Code::kOk);
  EXPECT_EQ(fs_.Rename("/a/g", "/a/in/f"), Code::kOk);
  EXPECT_EQ(fs_.Chmod("/a/in/f", 0600), Code::kOk);
  EXPECT_EQ(fs_.Truncate("/a/in/f", 2 * kMebibyte), Code::kOk);
  EXPECT_EQ(fs_.Unlink("/a/in/f"), Code::kOk);
  EXPECT_EQ(fs_.RemoveDirectory("/a/in"), Code::kOk);
  EXPECT_EQ(StandingAt(Of("/a")).used, (Room{0, 1}));
}

TEST_F(QuotaTest, AMoveIsARenameOrIsRefusedAndOnlyADirectoryBeginsAnEpoch) {
  Store("/b/small", 1);
  ASSERT_EQ(fs_.MakeDirectory("/b/tree"), Code::kOk);
  Store("/b/tree/large", 3);
  ASSERT_EQ(Limit(Of("/a"), {.bytes = 3 * kMebibyte}), Code::kOk);
  const uint64_t epoch = Summary().epoch();
  EXPECT_EQ(fs_.Rename("/b/small", "/a/in/small"), Code::kOk);
  EXPECT_EQ(fs_.Rename("/b/tree", "/a/tree"), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.Rename("/b/tree", "/tree"), Code::kOk);
  EXPECT_EQ(Summary().epoch(), epoch);
  EXPECT_EQ(fs_.Rename("/tree", "/a/in", RENAME_EXCHANGE), Code::kOk);
  EXPECT_GT(Summary().epoch(), epoch);
  EXPECT_EQ(StandingAt(Of("/a")).used.bytes, 3 * kMebibyte);
  EXPECT_EQ(fs_.Fault(), "");
}

TEST_F(QuotaTest, NoFileGetsNamesUnderDifferentQuotas) {
  Store("/b/f", 1);
  ASSERT_EQ(fs_.Link("/b/f", "/a/before"), Code::kOk);
  ASSERT_EQ(Limit(Of("/a"), {.inodes = 100}), Code::kOk);
  EXPECT_EQ(fs_.Link("/b/f", "/a/in/f"), Code::kCrossDevice);
  EXPECT_EQ(fs_.Link("/b/f", "/f"), Code::kOk);
  EXPECT_EQ(fs_.Rename("/f", "/a/f"), Code::kCrossDevice);
  EXPECT_EQ(fs_.Rename("/a/before", "/a/in/before"), Code::kOk);
  EXPECT_EQ(fs_.Unlink("/b/f"), Code::kOk);
  EXPECT_EQ(fs_.Fault(), "");
}

TEST_F(QuotaTest, OwnersAreLimitedEverywhereAndAtAChown) {
  Store("/b/large", 2);
  ASSERT_EQ(Limit(QuotaId::OfUser(7), {kMebibyte, 1}), Code::kOk);
  ASSERT_EQ(Limit(QuotaId::OfGroup(7), {.bytes = 2 * kMebibyte}), Code::kOk);
  EXPECT_EQ(fs_.Chown("/b/large", 7, std::nullopt), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.Chown("/b/large", std::nullopt, 7), Code::kOk);
  fs_.As(User(7, 8));
  EXPECT_EQ(fs_.MakeFile("/a/f"), Code::kOk);
  EXPECT_EQ(fs_.MakeFile("/b/f"), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.Unlink("/a/f"), Code::kOk);
  EXPECT_EQ(fs_.MakeFile("/b/f"), Code::kOk);
}

TEST_F(QuotaTest, ASoftLimitTurnsHardAfterItsGraceAndGoingBelowItBeginsAnew) {
  ASSERT_EQ(Limit(Of("/b"), {}, {.inodes = 2}, 20), Code::kOk);
  int made = 0;
  while (made < 100 && fs_.MakeFile("/b/" + std::to_string(made)) == Code::kOk) ++made;
  EXPECT_EQ(made, 21);  // Each command of these tests takes a second.
  EXPECT_EQ(DescribeQuota(StandingAt(Of("/b")), Now()).state(), v1::QuotaStatus::FULL);
  while (made > 1) ASSERT_EQ(fs_.Unlink("/b/" + std::to_string(--made)), Code::kOk);
  EXPECT_EQ(fs_.MakeFile("/b/again"), Code::kOk);
  const v1::QuotaStatus status = DescribeQuota(StandingAt(Of("/b")), Now());
  EXPECT_EQ(status.state(), v1::QuotaStatus::IN_GRACE);
  EXPECT_EQ(status.grace_seconds_left(), 19u);
}

TEST_F(QuotaTest, BadLimitsAndSubjectsAreRefusedAndAQuotaEndsWithItsDirectory) {
  ASSERT_EQ(fs_.MakeFile("/f"), Code::kOk);
  EXPECT_EQ(Limit(Of("/f"), {.inodes = 1}), Code::kNotDirectory);
  EXPECT_EQ(Limit({999}, {.inodes = 1}), Code::kStaleHandle);
  EXPECT_EQ(Limit({UINT64_MAX}, {.inodes = 1}), Code::kInvalidArgument);
  EXPECT_EQ(Limit(Of("/b"), {}), Code::kInvalidArgument);
  EXPECT_EQ(Limit(Of("/b"), {.inodes = 1}, {.inodes = 2}), Code::kInvalidArgument);
  EXPECT_EQ(Limit(Of("/b"), {.inodes = UINT64_MAX}), Code::kInvalidArgument);
  EXPECT_EQ(Limit(Of("/b"), {.inodes = 1}, {}, 0), Code::kInvalidArgument);
  v1::QuotaChange remove;
  remove.set_remove(true);
  EXPECT_EQ(Change(Of("/b"), remove), Code::kNotFound);
  EXPECT_EQ(Summary().count(), 0u);
  ASSERT_EQ(Limit(Of("/b"), {.inodes = 1}), Code::kOk);
  ASSERT_EQ(Limit(Of("/a/in"), {.inodes = 1}), Code::kOk);
  EXPECT_EQ(fs_.RemoveDirectory("/b"), Code::kOk);
  EXPECT_EQ(fs_.MakeDirectory("/d"), Code::kOk);
  EXPECT_EQ(fs_.Rename("/d", "/a/in"), Code::kOk);
  EXPECT_EQ(Summary().count(), 0u);
}

TEST(QuotaVersionTest, QuotasWaitForTheUpgradeAndTheCount) {
  BooksNamespace fs(kBooksClusterVersion - 1);
  v1::Command command;
  command.mutable_set_quota()->set_quota(QuotaId::OfUser(1).value);
  command.mutable_set_quota()->mutable_change()->set_inodes(1);
  EXPECT_THAT(fs.Apply(fs.Complete(command)).message(), ::testing::HasSubstr("upgrade finalize"));
  fs.Finalize();
  EXPECT_THAT(fs.Apply(fs.Complete(command)).message(), ::testing::HasSubstr("the initial scan"));
  fs.Count(UINT32_MAX);
  EXPECT_EQ(fs.Run(command), Code::kOk);
}

TEST_F(QuotaTest, RuleQ1AllowancesAndUseStayWithinTheLimitTogether) {
  const QuotaId quota = Of("/b");
  ASSERT_EQ(Limit(quota, {.inodes = 11}), Code::kOk);
  const uint64_t first = fs_.OpenSession("first");
  const uint64_t second = fs_.OpenSession("second");
  ASSERT_EQ(Ask(first, quota, {.inodes = 10}).code(), 0u);
  ASSERT_EQ(Ask(first, quota, {.inodes = 10}).code(), 0u);
  EXPECT_EQ(StandingAt(quota).held.inodes, 10u);
  const v1::Outcome waits = Ask(second, quota, {.inodes = 1});
  EXPECT_EQ(Namespace::CodeOf(waits), Code::kBusy);
  EXPECT_THAT(waits.quotas().contended(), ::testing::ElementsAre(quota.value));
  EXPECT_EQ(fs_.MakeFile("/b/f"), Code::kBusy);
  EXPECT_EQ(Namespace::CodeOf(Ask(second, quota, {.inodes = 11})), Code::kQuotaExceeded);
  EXPECT_EQ(Namespace::CodeOf(Ask(second, quota, {.inodes = UINT64_MAX})), Code::kTooLarge);
  EXPECT_EQ(Namespace::CodeOf(Ask(77, quota, {.inodes = 1})), Code::kUnknownSession);

  ASSERT_EQ(Ask(first, quota, {}, {.inodes = 4}).code(), 0u);
  ASSERT_EQ(Ask(first, quota, {}, {.inodes = 1}).code(), 0u);  // This one is late.
  EXPECT_EQ(StandingAt(quota).held.inodes, 6u);
  ASSERT_EQ(fs_.CloseSession(first), Code::kOk);
  EXPECT_FALSE(fs_.Find<v1::HeldRecord>(schema::HeldKey(quota)));
  EXPECT_EQ(fs_.MakeFile("/b/f"), Code::kOk);
}

constexpr QuotaId kDefaultUserQuota = QuotaId::DefaultOf(QuotaId::Kind::kUser);

TEST_F(QuotaTest, TheDefaultLimitsAllButRootAndUsersWithTheirOwnQuota) {
  ASSERT_EQ(Limit(kDefaultUserQuota, {kMebibyte, 1}), Code::kOk);
  ASSERT_EQ(Limit(QuotaId::OfUser(8), {.inodes = 5}), Code::kOk);
  Store("/b/f", 2);
  EXPECT_EQ(fs_.Chown("/b/f", 7, 7), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.Chown("/b/f", 8, 8), Code::kOk);
  ASSERT_EQ(Limit(kDefaultUserQuota, {2 * kMebibyte, 1}), Code::kOk);
  EXPECT_EQ(fs_.Chown("/b/f", 7, 7), Code::kOk);
  EXPECT_THAT(ValueOf(ListQuotaIds(*fs_.store().View(), {}, 2)),
              ::testing::ElementsAre(QuotaId::OfUser(7), QuotaId::OfUser(8)));
}

TEST_F(QuotaTest, AnInheritedGraceBeginsAndEndsWithTheDefault) {
  const QuotaId user = QuotaId::OfUser(7);
  Store("/b/f", 2);
  ASSERT_EQ(fs_.Chown("/b/f", 7, 7), Code::kOk);
  ASSERT_EQ(Limit(kDefaultUserQuota, {}, {.bytes = kMebibyte}), Code::kOk);
  EXPECT_TRUE(StandingAt(user).record.has_bytes_over_since());
  v1::QuotaChange removal;
  removal.set_remove(true);
  EXPECT_EQ(Change(user, removal), Code::kNotFound);
  EXPECT_EQ(Change(kDefaultUserQuota, removal), Code::kOk);
  EXPECT_FALSE(fs_.Find<v1::QuotaRecord>(schema::QuotaKey(user)));
  EXPECT_EQ(Summary().count(), 0u);
}

TEST_F(QuotaTest, AnIndividualQuotaStartsFromTheDefault) {
  ASSERT_EQ(Limit(kDefaultUserQuota, {kMebibyte, 1}), Code::kOk);
  v1::QuotaChange more_inodes;
  more_inodes.set_inodes(5);
  ASSERT_EQ(Change(QuotaId::OfUser(7), more_inodes), Code::kOk);
  EXPECT_EQ(StandingAt(QuotaId::OfUser(7)).record.limits().hard().bytes(), kMebibyte);
}

TEST_F(QuotaTest, ADefaultNeedsClusterVersion4) {
  BooksNamespace old(3);
  v1::Command command;
  command.mutable_set_quota()->set_quota(kDefaultUserQuota.value);
  command.mutable_set_quota()->mutable_change()->set_inodes(1);
  EXPECT_EQ(old.Run(command), Code::kInvalidArgument);
}

TEST_F(QuotaTest, DfShowsTheNearestQuotaAndTheLeastThatIsFree) {
  Store("/a/f", 6);
  Store("/a/in/f", 1);
  ASSERT_EQ(Limit(Of("/a"), {10 * kMebibyte, 50}), Code::kOk);
  ASSERT_EQ(Limit(Of("/a/in"), {.bytes = 20 * kMebibyte}), Code::kOk);
  const auto space_at = [&](const std::string& path, uint64_t free_mebibytes) {
    v1::StatFsResponse space;
    space.set_total_bytes(100 * kMebibyte);
    space.set_available_bytes(free_mebibytes * kMebibyte);
    EXPECT_TRUE(ShowQuotasAsSpace(*fs_.store().View(), fs_.Inode(path), Now(), space).ok());
    return fmt::format("{} of {}, {}", space.available_bytes() / kMebibyte,
                       space.total_bytes() / kMebibyte, space.available_inodes());
  };
  EXPECT_EQ(space_at("/b", 80), "80 of 100, 0");
  EXPECT_EQ(space_at("/a", 80), "3 of 10, 46");
  EXPECT_EQ(space_at("/a/in/f", 80), "3 of 4, 46");
  EXPECT_EQ(space_at("/a", 2), "2 of 9, 46");
}

TEST_F(QuotaTest, TheCensusFindsTheLargestAndHealthNamesNoPathInPublic) {
  Store("/a/in/f", 9);
  Store("/b/f", 1);
  ASSERT_EQ(Limit(Of("/a"), {.bytes = 10 * kMebibyte}), Code::kOk);
  ASSERT_EQ(Limit(Of("/b"), {.bytes = 10 * kMebibyte}), Code::kOk);
  for (uint32_t uid = 1; uid <= 22; ++uid) {
    ASSERT_EQ(fs_.MakeFile(fmt::format("/{}", uid)), Code::kOk);
    ASSERT_EQ(fs_.Chown(fmt::format("/{}", uid), uid, uid), Code::kOk);
    ASSERT_EQ(Limit(QuotaId::OfUser(uid), {.inodes = 1}), Code::kOk);
  }
  v1::Overview overview;
  *overview.mutable_room() = ValueOf(CountRoom(*fs_.store().View(), Now()));
  std::vector<std::string> lines;
  for (const auto& part : overview.room().directories()) lines.push_back(part.subject().path());
  EXPECT_THAT(lines, ::testing::ElementsAre("/a", "/a/in", "/b"));
  EXPECT_FALSE(overview.room().is_partial());
  EXPECT_TRUE(ValueOf(CountRoom(*fs_.store().View(), Now(), 2)).is_partial());
  for (v1::HealthItem& item : DiagnoseQuotas(overview.room())) *overview.add_health() = item;
  ASSERT_EQ(overview.health_size(), 22);
  EXPECT_EQ(overview.health(20).text(), "2 more in the same state");
  EXPECT_EQ(overview.health(21).code() + " " + overview.health(21).subject(),
            "QUOTA_NEARLY_FULL directory /a");
  HideRoomPaths(overview);
  EXPECT_EQ(overview.health_size(), 22);
  EXPECT_THAT(overview.DebugString(), ::testing::Not(::testing::HasSubstr("/a")));
}

}  // namespace
}  // namespace cairn::testing
