#include "client/metadata/open_registry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr SessionId kSession{7};
constexpr InodeId kOpened{42};

class OpenRegistryTest : public ::testing::Test {
 protected:
  void SetUp() override { registry_.Reset(kSession); }
  Status Begin(Duration patience) { return registry_.Begin(kOpened, Deadline::After(patience)); }
  void OpenAndRelease() {
    registry_.Retain(kOpened);
    registry_.Release(kSession, kOpened);
  }

  OpenRegistry registry_;
};

TEST_F(OpenRegistryTest, ClosesAfterTheLastHoldOnly) {
  registry_.Retain(kOpened);
  OpenAndRelease();
  EXPECT_THAT(registry_.TakeClosable(10), IsEmpty());
  EXPECT_THAT(registry_.Held(), ElementsAre(kOpened));
  registry_.Release(kSession, kOpened);
  EXPECT_THAT(registry_.TakeClosable(10), ElementsAre(kOpened));
}

TEST_F(OpenRegistryTest, AnOpenTakesAQueuedCloseBack) {
  OpenAndRelease();
  ASSERT_TRUE(Begin(std::chrono::seconds(20)).ok());
  EXPECT_THAT(registry_.TakeClosable(10), IsEmpty());
}

TEST_F(OpenRegistryTest, AnOpenWaitsForACloseThatIsOnItsWay) {
  OpenAndRelease();
  ASSERT_THAT(registry_.TakeClosable(10), ElementsAre(kOpened));
  EXPECT_EQ(Begin(std::chrono::milliseconds(1)).code(), ErrorCode::kDeadlineExceeded);
  registry_.FinishClose(true);
  EXPECT_TRUE(Begin(std::chrono::seconds(20)).ok());
}

TEST_F(OpenRegistryTest, ACloseThatWasNotToldIsQueuedAgain) {
  OpenAndRelease();
  ASSERT_THAT(registry_.TakeClosable(10), ElementsAre(kOpened));
  registry_.FinishClose(false);
  EXPECT_THAT(registry_.TakeClosable(10), ElementsAre(kOpened));
}

TEST_F(OpenRegistryTest, RuleL5ACloseNamesWhatWasExtendedOnceItIsTold) {
  registry_.Retain(kOpened);
  registry_.Release(kSession, kOpened, IntentState::kActive);
  EXPECT_TRUE(registry_.any_extended());
  registry_.TakeClosable(10);
  EXPECT_THAT(registry_.ClosingExtended(), ElementsAre(kOpened));
  registry_.FinishClose(false);
  registry_.TakeClosable(10);
  EXPECT_THAT(registry_.ClosingExtended(), ElementsAre(kOpened));
  registry_.FinishClose(true);
  OpenAndRelease();
  registry_.TakeClosable(10);
  EXPECT_THAT(registry_.ClosingExtended(), IsEmpty());
}

// The metaserver still has us down for one who extends it, whatever the new handle does.
TEST_F(OpenRegistryTest, RuleL5AFileOpenedAgainBeforeItsCloseWasSentIsNamedByTheNextClose) {
  registry_.Retain(kOpened);
  registry_.Release(kSession, kOpened, IntentState::kActive);
  ASSERT_TRUE(Begin(std::chrono::seconds(20)).ok());
  EXPECT_THAT(registry_.TakeClosable(10), IsEmpty());
  EXPECT_FALSE(registry_.any_extended());
  registry_.Release(kSession, kOpened);
  registry_.TakeClosable(10);
  EXPECT_THAT(registry_.ClosingExtended(), ElementsAre(kOpened));
}

TEST_F(OpenRegistryTest, AReaderDoesNotDelayTheEndOfAnIntent) {
  registry_.Retain(kOpened);
  ASSERT_TRUE(registry_.BeginReading(kOpened, Deadline::After(Duration::zero())).ok());
  registry_.Release(kSession, kOpened, IntentState::kActive);
  registry_.EndReading(kSession, kOpened);
  EXPECT_THAT(registry_.TakeClosable(10), IsEmpty());
  EXPECT_THAT(registry_.ClosingExtended(), ElementsAre(kOpened));
  EXPECT_FALSE(Begin(Duration::zero()).ok());
  registry_.FinishClose(true);
  registry_.Release(kSession, kOpened);
  EXPECT_THAT(registry_.TakeClosable(10), ElementsAre(kOpened));
  EXPECT_THAT(registry_.ClosingExtended(), IsEmpty());
}

TEST_F(OpenRegistryTest, RuleL5AWriterThatJoinsAReaderKeepsTheIntent) {
  registry_.Retain(kOpened);
  registry_.Release(kSession, kOpened, IntentState::kActive);
  ASSERT_TRUE(registry_.BeginReading(kOpened, Deadline::After(Duration::zero())).ok());
  ASSERT_TRUE(Begin(Duration::zero()).ok());
  EXPECT_THAT(registry_.TakeClosable(10), IsEmpty());
  EXPECT_THAT(registry_.ClosingExtended(), IsEmpty());
}

TEST_F(OpenRegistryTest, RuleL5WhatIsSpoiltIsNotNamedAnyMore) {
  registry_.Retain(kOpened);
  registry_.Release(kSession, kOpened, IntentState::kActive);
  registry_.Retain(kOpened);
  registry_.Release(kSession, kOpened, IntentState::kTainted);
  registry_.TakeClosable(10);
  EXPECT_THAT(registry_.ClosingExtended(), IsEmpty());
}

TEST_F(OpenRegistryTest, RoundsTellWhetherACloseWasUnderWay) {
  uint64_t before = registry_.close_rounds();
  EXPECT_EQ(before % 2, 0u);
  OpenAndRelease();
  registry_.TakeClosable(10);
  EXPECT_EQ(registry_.close_rounds() % 2, 1u);
  registry_.FinishClose(true);
  EXPECT_EQ(registry_.close_rounds() % 2, 0u);
  EXPECT_NE(registry_.close_rounds(), before);
}

TEST_F(OpenRegistryTest, HoldsOfAnEarlierSessionAreVoid) {
  registry_.Retain(kOpened);
  registry_.Reset(SessionId(8));
  registry_.Retain(kOpened);
  registry_.Release(kSession, kOpened);
  EXPECT_THAT(registry_.Held(), ElementsAre(kOpened));
}

TEST_F(OpenRegistryTest, AnOpenUnderLeaseNeedsACloseOnlyOnceTheLeaderMayKnowIt) {
  v1::CloseRequest request;
  request.set_session(kSession.value);
  const std::vector<std::function<void()>> ways_to_tell = {
      [&] { registry_.AddUnreported(request); }, [&] { registry_.Held(); },
      [&] { registry_.OnOpened(kSession, kOpened); }};
  ASSERT_TRUE(registry_.BeginUnderLease(kSession, kOpened, "token"));
  registry_.Release(kSession, kOpened);
  EXPECT_THAT(registry_.TakeClosable(10), IsEmpty());
  for (const auto& tell : ways_to_tell) {
    ASSERT_TRUE(registry_.BeginUnderLease(kSession, kOpened, "token"));
    tell();
    registry_.Release(kSession, kOpened);
    // This open takes the queued Close back, and must queue it again.
    ASSERT_TRUE(registry_.BeginUnderLease(kSession, kOpened, "token"));
    EXPECT_THAT(registry_.TakeClosable(10), IsEmpty());
    registry_.Release(kSession, kOpened);
    EXPECT_THAT(registry_.TakeClosable(10), ElementsAre(kOpened));
    EXPECT_FALSE(registry_.BeginUnderLease(kSession, kOpened, "token"));
    registry_.FinishClose(true);
  }
}

TEST_F(OpenRegistryTest, RuleC11NothingIsOpenedUnderLeaseDuringAnOwnRemovalOrInALostSession) {
  registry_.BeginRemoval();
  EXPECT_FALSE(registry_.BeginUnderLease(kSession, kOpened, "token"));
  registry_.EndRemoval(/*answered=*/true);
  EXPECT_TRUE(registry_.BeginUnderLease(kSession, kOpened, "token"));
  registry_.Reset(SessionId(kSession.value + 1));
  EXPECT_EQ(registry_.unreported(), 0u);
  EXPECT_FALSE(registry_.BeginUnderLease(kSession, kOpened, "token"));
}

TEST_F(OpenRegistryTest, RuleC11AFileThatOnlyTheLeaderKnowsIsClosedAfterEarlierCreates) {
  const InodeId abandoned(kOpened.value + 100);
  const uint64_t earlier = registry_.BeginCreate();
  registry_.CloseUnheld(kSession, {kOpened, abandoned});
  registry_.BeginCreate();
  EXPECT_EQ(registry_.queued(), 0u);
  registry_.Retain(kOpened);
  registry_.EndCreate(earlier);
  EXPECT_THAT(registry_.TakeClosable(10), ElementsAre(abandoned));
}

TEST_F(OpenRegistryTest, RuleC11NothingIsOpenedUnderLeaseAfterARemovalWithoutAnAnswer) {
  registry_.BeginRemoval();
  registry_.EndRemoval(/*answered=*/false);
  EXPECT_FALSE(registry_.BeginUnderLease(kSession, kOpened, "token"));
}

}  // namespace
}  // namespace cairn::client
