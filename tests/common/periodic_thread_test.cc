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

TEST(PeriodicThreadTest, TheEarliestRequestDecidesWhenItTicks) {
  absl::Notification ticked;
  PeriodicThread thread;
  thread.Start("test", std::chrono::hours(1), [&] { ticked.Notify(); });
  const Deadline earliest = Deadline::After(std::chrono::milliseconds(20));
  thread.TickWithin(std::chrono::milliseconds(20));
  thread.TickWithin(std::chrono::minutes(30));
  ASSERT_TRUE(AwaitUntil(ticked, Deadline::After(std::chrono::seconds(60))));
  EXPECT_TRUE(earliest.Passed());
}

TEST(PeriodicThreadTest, ARequestDuringATickCountsForTheNextOne) {
  int ticks = 0;
  absl::Notification second;
  PeriodicThread thread;
  thread.Start("test", std::chrono::hours(1), [&] {
    if (++ticks == 1) return thread.TickWithin(std::chrono::milliseconds(1));
    second.Notify();
  });
  thread.Wake();
  EXPECT_TRUE(AwaitUntil(second, Deadline::After(std::chrono::seconds(60))));
}

}  // namespace

}  // namespace cairn
