#include "client/chunks/send_scheduler.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

class SendSchedulerTest : public ::testing::Test {
 protected:
  // One frame fills the first window.
  static FrameLoad LoadOf(uint32_t server) { return {PgId(server), {ServerId(server)}, 1U << 20}; }
  std::future<ErrorCode> Submit(uint32_t server) {
    const auto started = std::make_shared<std::promise<ErrorCode>>();
    std::future<ErrorCode> code = started->get_future();
    scheduler_.Submit({LoadOf(server), InodeId(1), false,
                       [started](const Status& status) { started->set_value(status.code()); }});
    return code;
  }
  static bool Starts(const std::future<ErrorCode>& frame, Duration within) {
    return frame.wait_for(within) == std::future_status::ready;
  }

  SendScheduler scheduler_{std::nullopt};
};

TEST_F(SendSchedulerTest, AFrameWaitsForTheAcknowledgementOfAFullWindow) {
  EXPECT_TRUE(Starts(Submit(1), 0s));
  const auto second = Submit(1);
  EXPECT_TRUE(scheduler_.HasQueuedFrames());
  scheduler_.OnAcknowledged(LoadOf(1), {.latency = 1ms});
  EXPECT_TRUE(Starts(second, 20s));
}

TEST_F(SendSchedulerTest, ASilentPrimaryFailsOnlyItsOwnFrames) {
  EXPECT_TRUE(Starts(Submit(1), 0s));
  auto same = Submit(1);
  EXPECT_TRUE(Starts(Submit(2), 20s));
  scheduler_.OnUnreachable(ServerId(1), {ErrorCode::kUnavailable, "silent"});
  ASSERT_TRUE(Starts(same, 20s));
  EXPECT_EQ(same.get(), ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace cairn::client
