#include "metaserver/leader/sessions/notices.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::testing {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr SessionId kMount{1};

class NoticesTest : public ::testing::Test {
 protected:
  void Listen(Duration patience = std::chrono::seconds(1)) {
    notices_.Listen(kMount, patience,
                    {[this](v1::ListenResponse news) { heard_.push_back(std::move(news)); },
                     [this] { return gone_; }});
  }
  void Recall(uint64_t number) {
    v1::Recall recall;
    recall.set_number(number);
    notices_.Recall(kMount, recall);
  }
  void TickAfter(Duration time) {
    clock_.Advance(time);
    notices_.Tick();
  }

  ManualClock clock_;
  Notices notices_{clock_};
  std::vector<v1::ListenResponse> heard_;
  bool gone_ = false;
};

TEST_F(NoticesTest, ACallWaitsUntilThereIsSomethingToTell) {
  Listen();
  EXPECT_THAT(heard_, IsEmpty());
  notices_.LockDecided(kMount, 7);
  ASSERT_THAT(heard_, SizeIs(1));
  EXPECT_THAT(heard_[0].locks(), ElementsAre(7));
  notices_.LockDecided(kMount, 8);  // nobody waits: it is told to the next one
  Listen();
  ASSERT_THAT(heard_, SizeIs(2));
  EXPECT_THAT(heard_[1].locks(), ElementsAre(8));
}

TEST_F(NoticesTest, WhenItsTimeIsUpItIsAnsweredWithNothing) {
  Listen();
  TickAfter(std::chrono::milliseconds(900));
  EXPECT_THAT(heard_, IsEmpty());
  TickAfter(std::chrono::milliseconds(100));
  EXPECT_THAT(heard_, SizeIs(1));
  Listen(Duration::zero());
  EXPECT_THAT(heard_, SizeIs(2));
}

TEST_F(NoticesTest, ASecondCallTakesThePlaceOfTheFirst) {
  Listen();
  Listen();
  EXPECT_THAT(heard_, SizeIs(1));
  Recall(1);
  EXPECT_THAT(heard_, SizeIs(2));
}

TEST_F(NoticesTest, ARecallIsRepeatedUntilItIsAnswered) {
  Listen();
  Recall(1);
  ASSERT_THAT(heard_, SizeIs(1));
  Listen();
  EXPECT_THAT(heard_, SizeIs(1));  // it has just been told
  TickAfter(std::chrono::seconds(1));
  ASSERT_THAT(heard_, SizeIs(2));
  EXPECT_THAT(heard_[1].recalls(), SizeIs(1));
  notices_.Answered(kMount, 1);
  Listen();
  TickAfter(std::chrono::seconds(1));
  ASSERT_THAT(heard_, SizeIs(3));
  EXPECT_THAT(heard_[2].recalls(), IsEmpty());
}

TEST_F(NoticesTest, RuleL2AfterASilenceNoReplyRenewsLeasesWithoutTheRecallsThatWereMissed) {
  Listen(Duration::zero());
  Recall(1);
  TickAfter(timing::kMountLeaseEnded);
  Listen();  // The reply to this one is lost.
  Listen(Duration::zero());
  ASSERT_THAT(heard_, SizeIs(3));
  EXPECT_THAT(heard_[1].recalls(), SizeIs(1));
  EXPECT_THAT(heard_[2].recalls(), SizeIs(1));
  Listen();
  EXPECT_THAT(heard_, SizeIs(3));
  notices_.Answered(kMount, 1);
  TickAfter(std::chrono::seconds(1));
  ASSERT_THAT(heard_, SizeIs(4));
  EXPECT_THAT(heard_[3].recalls(), IsEmpty());
}

TEST_F(NoticesTest, OneThatHangsUpIsGoneUntilItCallsAgain) {
  EXPECT_EQ(notices_.SilentFor(kMount), std::nullopt);
  Listen();
  gone_ = true;
  TickAfter(std::chrono::milliseconds(100));
  clock_.Advance(std::chrono::seconds(2));
  EXPECT_EQ(notices_.GoneFor(kMount), std::chrono::seconds(2));
  EXPECT_EQ(notices_.SilentFor(kMount), std::chrono::milliseconds(2100));
  gone_ = false;
  Listen();
  EXPECT_EQ(notices_.GoneFor(kMount), std::nullopt);
}

TEST_F(NoticesTest, ARecallFindsOutThatItsListenerHasHungUp) {
  Listen();
  gone_ = true;
  Recall(1);
  EXPECT_THAT(heard_, IsEmpty());
  EXPECT_EQ(notices_.GoneFor(kMount), Duration::zero());
}

TEST_F(NoticesTest, TellsWhenTheNextTickIsNeeded) {
  using namespace std::chrono_literals;
  std::vector<Duration> told;
  notices_.OnDue([&](Duration delay) { told.push_back(delay); });
  EXPECT_EQ(notices_.TimeUntilDue(5s), 5s);
  Listen(1s);
  clock_.Advance(300ms);
  EXPECT_EQ(notices_.TimeUntilDue(5s), 700ms);
  Recall(1);
  EXPECT_EQ(notices_.TimeUntilDue(5s), 5s);
  EXPECT_THAT(told, ElementsAre(1s, 0s));
}

TEST_F(NoticesTest, WhoeverWaitsIsAnsweredWhenEverythingIsForgotten) {
  Listen();
  notices_.ForgetAll();
  notices_.Tick();
  EXPECT_THAT(heard_, SizeIs(1));
  Listen();
  notices_.Forget(kMount);
  EXPECT_THAT(heard_, SizeIs(2));
}

}  // namespace

}  // namespace cairn::testing
