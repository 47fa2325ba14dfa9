#include "rpc/call_progress.h"

#include <gtest/gtest.h>

#include <functional>

namespace cairn {
namespace {

using namespace std::chrono_literals;

class CallProgressTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kId = 1000;
  static constexpr Duration kTimeout = 8s;
  static constexpr Duration kNever = 1000s;

  // Returns when a call of 100 bytes expires. `second` is what the connection does each second.
  static Duration ExpiryWith(const std::function<void(ConnectionProgress&)>& second,
                             bool restarts = true) {
    CallProgress call(kId, BootTime(), kTimeout, restarts);
    call.SetRequestEnd(100);
    ConnectionProgress connection;
    while (!call.HasExpired() && connection.since.since_boot < kNever) {
      const BootTime now = call.NextReview();
      second(connection);
      call.Review(connection, now);
      connection.since = now;
      connection.delivered_before = connection.delivered;
    }
    return connection.since.since_boot;
  }
};

TEST_F(CallProgressTest, AFrozenServerWhoseHostTakesTheRequestGetsNoExtraTime) {
  EXPECT_EQ(ExpiryWith([](auto& connection) { connection.delivered = 100; }), kTimeout);
}

TEST_F(CallProgressTest, DeliveryCountsUpToTheEndOfTheRequest) {
  EXPECT_EQ(ExpiryWith([](auto& connection) { ++connection.delivered; }), 99s + kTimeout);
}

TEST_F(CallProgressTest, OnlyResponsesToEarlierCallsCount) {
  EXPECT_EQ(ExpiryWith([](auto& connection) { connection.lowest_answered_id = kId - 1; }), kNever);
  EXPECT_EQ(ExpiryWith([](auto& connection) { connection.lowest_answered_id = kId + 1; }),
            kTimeout);
}

TEST_F(CallProgressTest, IncomingDataCountsUntilTheCallIsClearlyStuck) {
  EXPECT_EQ(ExpiryWith([](auto& connection) { connection.received_bulk_data = true; }), kNever);
  const auto overtake = [](auto& connection) {
    connection.received_bulk_data = true;
    connection.highest_answered_id = kId + CallProgress::kMaxOvertakingCalls;
  };
  EXPECT_EQ(ExpiryWith(overtake), kTimeout);
}

TEST_F(CallProgressTest, ALongRoundTripIsAddedToTheTimeout) {
  EXPECT_EQ(ExpiryWith([](auto& connection) { connection.round_trip = 1s; }), kTimeout + 2s);
}

TEST_F(CallProgressTest, AFixedDeadlineIgnoresProgress) {
  EXPECT_EQ(ExpiryWith([](auto& connection) { ++connection.delivered; }, false), kTimeout);
}

}  // namespace
}  // namespace cairn
