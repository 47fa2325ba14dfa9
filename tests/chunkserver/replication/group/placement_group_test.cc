#include "chunkserver/replication/group/placement_group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/group/registry_fixture.h"

namespace cairn::rows {
namespace {

class PlacementGroupTest : public RegistryFixture {
 protected:
  void Wait(Deadline deadline = Deadline::After(std::chrono::hours(1))) {
    group().WhenServing(deadline, [this](const Status& status) { told_.push_back(status.code()); });
  }
  std::vector<ErrorCode> told_;
};

TEST_F(PlacementGroupTest, ACallWaitsForPeeringAndActivationInEitherOrder) {
  Follow(2, "aa?");
  Wait();
  group().FinishPeering(Epoch(2), 0);
  EXPECT_THAT(told_, testing::IsEmpty());
  Follow(2, "aa");
  EXPECT_THAT(told_, testing::ElementsAre(ErrorCode::kOk));
  Follow(3, "sa");
  Follow(4, "aa");
  Wait();
  EXPECT_EQ(told_.size(), 1u);
  group().FinishPeering(Epoch(4), 0);
  EXPECT_THAT(told_, testing::ElementsAre(ErrorCode::kOk, ErrorCode::kOk));
}

TEST_F(PlacementGroupTest, AWaitingCallIsRefusedAtItsDeadlineOrWhenAnotherServerLeads) {
  Follow(2, "aa?");
  Wait();
  Wait(Now());
  EXPECT_TRUE(group().ExpireWaiters());
  EXPECT_THAT(told_, testing::ElementsAre(ErrorCode::kUnavailable));
  Follow(3, "sa");
  EXPECT_THAT(told_, testing::ElementsAre(ErrorCode::kUnavailable, ErrorCode::kStaleEpoch));
  EXPECT_FALSE(group().ExpireWaiters());
}

TEST_F(PlacementGroupTest, RuleC4AMemberIsRequiredAtEveryMomentOfBecomingActive) {
  Follow(1, "as");
  const std::optional<BackfillHandle> backfill = group().BeginBackfill(Epoch(1), kSecond);
  EXPECT_THAT(group().Required().servers, testing::IsEmpty());
  ASSERT_EQ(backfill->Advance().stage, Backfill::Stage::kRequired);
  EXPECT_THAT(group().Required().servers, testing::ElementsAre(kSecond));
  Apply(2, "aa");
  EXPECT_THAT(group().Required().servers, testing::ElementsAre(kSecond));
  groups_.FollowMap(kId);
  EXPECT_THAT(group().Required().servers, testing::ElementsAre(kSecond));
}

TEST_F(PlacementGroupTest, ABackfillWaitsForTheSendsBeforeItsMemberWasRequired) {
  Follow(1, "as");
  const std::optional<BackfillHandle> backfill = group().BeginBackfill(Epoch(1), kSecond);
  backfill->MarkCompared(kFirstChunk);
  const GroupRow row = Row(1, "as");
  PendingWrite first({}, group().ChooseTargets(row, kFirstChunk));
  PendingWrite refused({}, group().ChooseTargets(row, kFirstChunk));
  ASSERT_EQ(backfill->Advance().stage, Backfill::Stage::kRequired);
  first.NoteConfirmed(kSecond, false);
  first.NoteConfirmed(kSecond, false);  // Only the first send of a write is counted.
  EXPECT_FALSE(backfill->AwaitSends(Now()));
  refused.Withdraw();
  EXPECT_TRUE(backfill->AwaitSends(Now()));
}

TEST_F(PlacementGroupTest, ACountedSendThatFailsEndsTheBackfill) {
  Follow(1, "as");
  const std::optional<BackfillHandle> backfill = group().BeginBackfill(Epoch(1), kSecond);
  backfill->MarkCompared(kFirstChunk);
  PendingWrite write({}, group().ChooseTargets(Row(1, "as"), kFirstChunk));
  ASSERT_EQ(backfill->Advance().stage, Backfill::Stage::kRequired);
  write.NoteFailed(kSecond);
  EXPECT_FALSE(backfill->AwaitSends(Now()));
}

TEST_F(PlacementGroupTest, FailuresFromAnEarlierTimeAsThePrimaryDoNotCountAgainstAMember) {
  const Status silence(ErrorCode::kUnavailable, "");
  Follow(1, "aa");
  ASSERT_FALSE(group().NoteFailure(kSecond, silence, clock_.Now()));
  Follow(2, "sa");
  Follow(3, "aa");
  EXPECT_FALSE(group().NoteFailure(kSecond, silence, clock_.Now() + std::chrono::hours(1)));
}

TEST_F(PlacementGroupTest, AThreadThatIsLateWithAChangeDoesNotUndoTheNextOne) {
  // The thread that brought epoch 1 stands still until another one has brought epoch 2.
  table_.OnChange([&](const std::vector<PgId>&) {
    if (table_.Current(kId).row->epoch == Epoch(1)) Apply(2, "as");
    groups_.FollowMap(kId);
  });
  Apply(1, "as");
  EXPECT_TRUE(group().BeginBackfill(Epoch(2), kSecond).has_value());
  group().FinishPeering(Epoch(2), 0);
  EXPECT_TRUE(group().IsServing());
}

}  // namespace
}  // namespace cairn::rows
