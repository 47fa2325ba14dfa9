#include "common/thread_pool.h"

#include <gmock/gmock.h>

#include <memory>
#include <string>

#include "common/await.h"

namespace cairn {

namespace {

bool Happens(const absl::Notification& event) {
  return AwaitUntil(event, Deadline::After(std::chrono::seconds(60)));
}

TEST(ThreadPoolTest, OneThreadRunsTasksInOrderAndDelayedOnesLater) {
  std::string order;
  absl::Notification done;
  ThreadPool pool("test");
  pool.Submit([&] {
    pool.RunAfter(std::chrono::milliseconds(1), [&] {
      order += '!';
      done.Notify();
    });
    for (const char letter : {'a', 'b', 'c'}) pool.Submit([&order, letter] { order += letter; });
  });
  ASSERT_TRUE(Happens(done));
  EXPECT_EQ(order, "abc!");
}

TEST(ThreadPoolTest, ADistantTimerHoldsUpNeitherTasksNorEarlierTimers) {
  for (const int delay_ms : {0, 5}) {
    absl::Notification first, second;
    ThreadPool pool("test", 2);
    pool.RunAfter(std::chrono::hours(1), [] { ADD_FAILURE(); });
    pool.RunAfter(std::chrono::milliseconds(delay_ms), [&] {
      if (Happens(first)) second.Notify();
    });
    pool.RunAfter(std::chrono::milliseconds(2 * delay_ms), [&] { first.Notify(); });
    EXPECT_TRUE(Happens(second));
  }
}

TEST(ThreadPoolTest, ATaskWhoseDeadlinePassedInTheQueueIsDropped) {
  absl::Notification timely;
  ThreadPool pool("test");
  pool.Submit(Deadline::After(Duration::zero()), [] { ADD_FAILURE(); });
  pool.Submit(Deadline::After(std::chrono::seconds(60)), [&] { timely.Notify(); });
  EXPECT_TRUE(Happens(timely));
}

TEST(ThreadPoolTest, StopEndsPausesWaitsForTheRunningTaskAndDropsTheOthers) {
  absl::Notification running;
  bool interrupted = false;
  const auto owned = std::make_shared<int>();
  ThreadPool pool("test");
  pool.Submit([&] {
    running.Notify();
    interrupted = !pool.Pause(std::chrono::seconds(60));
  });
  pool.Submit([owned] { ADD_FAILURE(); });
  ASSERT_TRUE(Happens(running));
  pool.Stop();
  pool.Submit([owned] { ADD_FAILURE(); });
  EXPECT_TRUE(interrupted);
  EXPECT_EQ(owned.use_count(), 1);
}

}  // namespace

}  // namespace cairn
