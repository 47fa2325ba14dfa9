#include "chunkserver/replication/core/group_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

class GroupStateTest : public testing::Test {
 protected:
  GroupPhase Follow(uint64_t epoch, const std::string& letters) {
    assignment_ = Assigned(epoch, letters);
    state_.FollowMap(assignment_);
    return state_.phase();
  }
  void Serve(uint64_t epoch, const std::string& letters) {
    Follow(epoch, letters);
    state_.FinishPeering(Epoch(epoch), 0);
    ASSERT_EQ(state_.phase(), GroupPhase::kServing);
  }
  std::vector<ServerId> Required() const { return state_.RequiredMembers(*assignment_.row, kSelf); }
  std::vector<GroupState::Target> Targets() {
    return state_.ChooseTargets(*assignment_.row, kSelf, kFirstChunk);
  }

  GroupState state_;
  Assignment assignment_;
};

TEST_F(GroupStateTest, APrimaryServesAfterPeeringAndActivation) {
  EXPECT_EQ(state_.phase(), GroupPhase::kStray);
  EXPECT_EQ(Follow(2, "aa?"), GroupPhase::kPeering);
  EXPECT_FALSE(state_.NextVersion(Epoch(2)));
  state_.FinishPeering(Epoch(2), 0);
  EXPECT_EQ(state_.phase(), GroupPhase::kActivating);
  EXPECT_FALSE(state_.NextVersion(Epoch(2)));
  EXPECT_EQ(Follow(2, "aa"), GroupPhase::kServing);
  EXPECT_TRUE(state_.NextVersion(Epoch(2)));
}

TEST_F(GroupStateTest, RuleC8TheMarkStopsAtTheOldestWriteInFlight) {
  Follow(2, "aa?");
  EXPECT_FALSE(state_.OwnMark());
  Serve(2, "aa");
  const ChunkVersion first = state_.NextVersion(Epoch(2)).value();
  const ChunkVersion second = state_.NextVersion(Epoch(2)).value();
  state_.CloseVersion(second);
  EXPECT_EQ(state_.OwnMark().value().version, first);
  Follow(3, "aa");
  EXPECT_EQ(state_.OwnMark().value().version, first);
  state_.CloseVersion(first);
  EXPECT_GT(state_.OwnMark().value().version, second);
}

TEST_F(GroupStateTest, RuleC8NoVersionIsGivenOutBelowAMark) {
  Serve(2, "aa");
  Follow(3, "aa");
  const ChunkVersion mark = state_.OwnMark().value().version;
  EXPECT_FALSE(state_.NextVersion(Epoch(2)));
  EXPECT_GE(state_.NextVersion(Epoch(3)).value(), mark);
}

TEST_F(GroupStateTest, RuleC8AMarkHoldsOnlyInItsEpochAndNeverGoesBack) {
  state_.TakeMark({Epoch(2), {Epoch(2), 5}});
  state_.TakeMark({Epoch(2), {Epoch(2), 3}});
  EXPECT_TRUE(state_.IsCommitted(Epoch(2), {Epoch(2), 4}));
  EXPECT_TRUE(state_.IsCommitted(Epoch(2), {Epoch(1), 9}));
  EXPECT_FALSE(state_.IsCommitted(Epoch(2), {Epoch(2), 5}));
  EXPECT_FALSE(state_.IsCommitted(Epoch(3), {Epoch(2), 4}));
  EXPECT_FALSE(state_.IsCommitted(Epoch(2), {}));
}

TEST_F(GroupStateTest, RuleC6AnActivatedEpochDoesNotReplacePeering) {
  EXPECT_EQ(Follow(2, "aa"), GroupPhase::kPeering);
}

TEST_F(GroupStateTest, RuleC6PeeringOfAnOlderEpochDoesNotCount) {
  Follow(3, "aa");
  state_.FinishPeering(Epoch(2), 0);
  EXPECT_EQ(state_.phase(), GroupPhase::kPeering);
}

TEST_F(GroupStateTest, APrimaryThatStaysNeedsOnlyAnActivationAndOneThatReturnsPeersAgain) {
  Serve(1, "aaa");
  EXPECT_EQ(Follow(2, "aas?"), GroupPhase::kActivating);
  EXPECT_EQ(Follow(3, "sas"), GroupPhase::kSyncing);
  EXPECT_EQ(Follow(4, "aas"), GroupPhase::kPeering);
}

TEST_F(GroupStateTest, PeeringWaitsForRoomAndGoesOn) {
  Follow(2, "aa?");
  EXPECT_TRUE(state_.SetWaitsForRoom(true));
  EXPECT_FALSE(state_.SetWaitsForRoom(true));
  EXPECT_EQ(Follow(3, "a?"), GroupPhase::kWaitingForRoom);
  EXPECT_TRUE(state_.SetWaitsForRoom(false));
  EXPECT_EQ(state_.phase(), GroupPhase::kPeering);
}

TEST_F(GroupStateTest, VersionsRiseAboveAllThatPeeringHasSeen) {
  Follow(2, "aa");
  state_.FinishPeering(Epoch(2), 40);
  EXPECT_EQ(state_.NextVersion(Epoch(2)), (ChunkVersion{Epoch(2), 41}));
  EXPECT_EQ(state_.NextVersion(Epoch(2)), (ChunkVersion{Epoch(2), 42}));
}

TEST_F(GroupStateTest, AMemberIsBackfilledWithinOneEpoch) {
  EXPECT_EQ(Follow(1, "sa"), GroupPhase::kSyncing);
  state_.AcceptBackfill(Epoch(1));
  EXPECT_EQ(state_.phase(), GroupPhase::kBackfilling);
  EXPECT_EQ(Follow(2, "sa"), GroupPhase::kSyncing);
  state_.FollowMap(Assigned(3, "aa", kSecond));
  EXPECT_EQ(state_.phase(), GroupPhase::kReplica);
}

TEST_F(GroupStateTest, ALateCallOfAnOlderEpochDoesNotEndABackfill) {
  Follow(2, "sa");
  state_.AcceptBackfill(Epoch(2));
  state_.AcceptBackfill(Epoch(1));
  EXPECT_EQ(state_.phase(), GroupPhase::kBackfilling);
}

TEST_F(GroupStateTest, AStrayRemembersWhetherItWasActiveUntilItLeft) {
  Follow(1, "aa");
  EXPECT_EQ(Follow(2, "la"), GroupPhase::kStray);
  EXPECT_TRUE(state_.was_active());
  Follow(3, "sa");
  Follow(4, "-a");
  EXPECT_FALSE(state_.was_active());
}

TEST_F(GroupStateTest, AMemberGetsWritesAndIsWaitedForAsItsBackfillAdvances) {
  Serve(1, "as");
  const BackfillPtr backfill = state_.BeginBackfill(Epoch(1), kSecond);
  EXPECT_THAT(Targets(), testing::IsEmpty());
  backfill->MarkCompared(kFirstChunk);
  EXPECT_THAT(Targets(), testing::ElementsAre(testing::FieldsAre(kSecond, backfill)));
  EXPECT_THAT(Required(), testing::IsEmpty());
  ASSERT_EQ(backfill->Advance().stage, Backfill::Stage::kRequired);
  EXPECT_THAT(Targets(), testing::ElementsAre(testing::FieldsAre(kSecond, nullptr)));
  EXPECT_THAT(Required(), testing::ElementsAre(kSecond));
  state_.AbandonBackfill(backfill);
  EXPECT_THAT(Required(), testing::IsEmpty());
}

TEST_F(GroupStateTest, ABackfillCountsInItsOwnEpochOnly) {
  Serve(1, "as");
  const BackfillPtr old = state_.BeginBackfill(Epoch(1), kSecond);
  old->Advance();
  ASSERT_THAT(Required(), testing::ElementsAre(kSecond));
  Follow(2, "as");  // The member was restarted, so nobody knows what it has.
  EXPECT_THAT(Required(), testing::IsEmpty());
  EXPECT_EQ(state_.BeginBackfill(Epoch(1), kSecond), nullptr);
  state_.BeginBackfill(Epoch(2), kSecond)->Advance();
  state_.AbandonBackfill(old);
  EXPECT_THAT(Required(), testing::ElementsAre(kSecond));
}

TEST_F(GroupStateTest, ShowsTheProgressOfEachBackfillAsLongAsItLasts) {
  Serve(1, "ass");
  const BackfillPtr first = state_.BeginBackfill(Epoch(1), kSecond);
  const BackfillPtr second = state_.BeginBackfill(Epoch(1), kThird);
  EXPECT_THAT(state_.ListProgress(), testing::IsEmpty());
  first->AddProgress({100, 0});
  first->AddProgress({0, 40});
  first->AddProgress({0, 10, 3});
  second->AddProgress({7, 0});
  EXPECT_EQ(state_.ListProgress().size(), 2u);
  state_.AbandonBackfill(second);
  EXPECT_THAT(state_.ListProgress(),
              testing::ElementsAre(testing::Pair(kSecond, testing::FieldsAre(100u, 50u, 3u))));
  Follow(2, "aas");
  EXPECT_THAT(state_.ListProgress(), testing::IsEmpty());
}

}  // namespace
}  // namespace cairn::rows
