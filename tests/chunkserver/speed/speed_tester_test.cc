#include "chunkserver/speed/speed_tester.h"

#include <gtest/gtest.h>

#include <atomic>
#include <semaphore>

#include "tests/chunkserver/speed/echoing_link.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

// Only server 2 has an address.
class SpeedTesterTest : public ::testing::Test {
 protected:
  void Order(uint64_t number) {
    v1::HeartbeatResponse answer;
    answer.mutable_speed_test()->set_number(number);
    answer.mutable_speed_test()->add_peers(2);
    answer.mutable_speed_test()->add_peers(3);
    tester_.Hear(ServerId(1), answer);
  }
  v1::HeartbeatRequest Heartbeat() {
    v1::HeartbeatRequest request;
    tester_.AddTo(request);
    return request;
  }
  void FinishTest() {
    device_answers_.release();
    ASSERT_TRUE(results_.try_acquire_for(30s));
  }

  ManualClock clock_;
  std::atomic<int> device_tests_{0};
  std::counting_semaphore<> device_answers_{0};
  std::counting_semaphore<> results_{0};
  SpeedTester tester_{{[this](ServerId peer) {
                         return peer.value == 2 ? std::make_shared<EchoingLink>(clock_) : nullptr;
                       },
                       [this](v1::SpeedTestResult& result) {
                         EXPECT_TRUE(device_answers_.try_acquire_for(30s));
                         result.set_stored_bytes(++device_tests_);
                         clock_.Advance(2s);
                       },
                       [this] { return TrafficCounts{{"eth0", 3000 * device_tests_}}; },
                       [this] { results_.release(); }},
                      clock_};
};

TEST_F(SpeedTesterTest, AnOrderRunsOnceAndItsResultIsRepeatedUntilTheLeaderHasIt) {
  Order(7);
  EXPECT_FALSE(Heartbeat().has_speed_test());
  FinishTest();
  Order(7);
  EXPECT_EQ(Heartbeat().speed_test().ShortDebugString(),
            "number: 7 stored_bytes: 1 links { key: 2 value { test: 1048576 total: 1048576 } }");
  tester_.Hear(ServerId(1), {});
  EXPECT_FALSE(Heartbeat().has_speed_test());
  tester_.Stop();
  EXPECT_EQ(device_tests_, 1);
}

TEST_F(SpeedTesterTest, TheSuspectReportsItsOwnTraffic) {
  v1::HeartbeatResponse answer;
  answer.mutable_speed_test()->set_number(7);
  tester_.Hear(ServerId(1), answer);
  FinishTest();
  EXPECT_EQ(Heartbeat().speed_test().ShortDebugString(),
            "number: 7 stored_bytes: 1 links { key: 1 value { total: 1500 } }");
}

TEST_F(SpeedTesterTest, AHeartbeatNeverWaitsForAnOlderTest) {
  Order(7);
  Order(8);
  FinishTest();
  Order(8);
  FinishTest();
  EXPECT_EQ(Heartbeat().speed_test().number(), 8u);
}

TEST_F(SpeedTesterTest, TheFindingIsRepeatedUntilTheLeaderDropsIt) {
  v1::HeartbeatResponse answer;
  answer.mutable_slow()->set_own(5);
  tester_.Hear(ServerId(1), answer);
  EXPECT_EQ(Heartbeat().slow().own(), 5u);
  tester_.Hear(ServerId(1), {});
  EXPECT_FALSE(Heartbeat().has_slow());
}

}  // namespace
}  // namespace cairn
