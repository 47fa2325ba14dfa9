#include "client/metadata/connect_failures.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ConnectTroublesTest : public ::testing::Test {
 protected:
  ConnectTroublesTest() {
    troubles_.OnChange([this] { ++changes_; });
  }
  void Fail() { troubles_.Note(server_, Status(ErrorCode::kUnavailable, "unknown"), clock_.Now()); }
  void Connect() { troubles_.Note(server_, OkStatus(), clock_.Now()); }

  const Address server_{"storage3", 7410, ""};
  ManualClock clock_;
  ConnectFailures troubles_{clock_};
  int changes_ = 0;
};

TEST_F(ConnectTroublesTest, AServerThatIsReplacedMeanwhileIsNoTrouble) {
  Fail();
  clock_.Advance(2s);
  Fail();
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
  Connect();
  clock_.Advance(2s);
  Fail();
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
  EXPECT_EQ(changes_, 0);
}

TEST_F(ConnectTroublesTest, OneThatCannotBeReachedForLongIsNamedWithTheCause) {
  Fail();
  clock_.Advance(ConnectFailures::kLasts);
  Fail();
  EXPECT_THAT(troubles_.Lasting(), ElementsAre("it cannot reach storage3:7410: unknown"));
  EXPECT_EQ(changes_, 1);
  Fail();
  EXPECT_EQ(changes_, 1);
  Connect();
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
  EXPECT_EQ(changes_, 2);
}

TEST_F(ConnectTroublesTest, AnAttemptThatTookLongTellsAtOnce) {
  const BootTime began = clock_.Now();
  clock_.Advance(ConnectFailures::kLasts);
  troubles_.Note(server_, Status(ErrorCode::kUnavailable, "connect to storage3:7410: no answer"),
                 began);
  EXPECT_THAT(troubles_.Lasting(), ElementsAre("it cannot reach storage3:7410: no answer"));
}

TEST_F(ConnectTroublesTest, AServerThatNobodyAsksForAnyMoreIsForgotten) {
  Fail();
  clock_.Advance(ConnectFailures::kLasts);
  Fail();
  clock_.Advance(ConnectFailures::kForgotten + 1s);
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
}

TEST_F(ConnectTroublesTest, AFailureLongAfterTheLastOneBeginsAnew) {
  Fail();
  clock_.Advance(25min);
  Fail();
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
  clock_.Advance(ConnectFailures::kLasts);
  Fail();
  EXPECT_THAT(troubles_.Lasting(), ElementsAre("it cannot reach storage3:7410: unknown"));
  clock_.Advance(25min);
  Fail();
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
}

TEST_F(ConnectTroublesTest, AFailureEndsWhenItsServerIsUsedByAnotherAddress) {
  Fail();
  clock_.Advance(ConnectFailures::kLasts);
  Fail();
  troubles_.Forget(server_);
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
  EXPECT_EQ(changes_, 2);
  Fail();
  EXPECT_THAT(troubles_.Lasting(), IsEmpty());
}

}  // namespace
}  // namespace cairn::client
