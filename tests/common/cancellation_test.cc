#include "common/cancellation.h"

#include <gtest/gtest.h>

#include <thread>

#include "common/await.h"

namespace cairn {
namespace {

class CancellationTest : public ::testing::Test {
 protected:
  CancellationTest() { Cancellation::BindToThread(call_); }
  ~CancellationTest() override { Cancellation::BindToThread(nullptr); }

  const std::shared_ptr<Cancellation> call_ = std::make_shared<Cancellation>();
};

TEST_F(CancellationTest, OnlyUnlimitedDeadlinesPassAndOnlyOnTheThreadOfTheCall) {
  const Deadline unlimited = Deadline::After(kForever / 2);
  EXPECT_FALSE(unlimited.Passed());
  call_->Cancel();
  EXPECT_TRUE(unlimited.Passed());
  EXPECT_FALSE(Deadline::After(Uncancellable(kForever)).Passed());
  std::thread([&] { EXPECT_FALSE(unlimited.Passed()); }).join();
}

TEST_F(CancellationTest, AWaitInProgressEnds) {
  absl::Mutex mu;
  absl::MutexLock lock(&mu);
  std::thread canceller([&] {
    absl::MutexLock waiting(&mu);
    call_->Cancel();
  });
  const Deadline soon = Deadline::After(std::chrono::seconds(30));
  EXPECT_FALSE(AwaitUntil(mu, [] { return false; }, Deadline::After(kForever)));
  EXPECT_FALSE(soon.Passed());
  canceller.join();
}

}  // namespace
}  // namespace cairn
