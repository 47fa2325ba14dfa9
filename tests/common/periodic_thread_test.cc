#include "common/periodic_thread.h"

#include <gmock/gmock.h>

#include "common/await.h"

namespace cairn {

namespace {

TEST(PeriodicThreadTest, TicksWhenWokenAndThenByItsNewPeriod) {
  int ticks = 0;
  absl::Notification third;
  PeriodicThread thread;
  thread.Start("test", std::chrono::hours(1), [&] {
    thread.SetPeriod(++ticks < 3 ? std::chrono::milliseconds(1) : std::chrono::hours(1));
    if (ticks == 3) third.Notify();
  });
  thread.Wake();
  ASSERT_TRUE(AwaitUntil(third, Deadline::After(std::chrono::seconds(60))));
  thread.Stop();
  EXPECT_EQ(ticks, 3);
}

}  // namespace

}  // namespace cairn
