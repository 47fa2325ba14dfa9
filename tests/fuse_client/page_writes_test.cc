#include "fuse_client/page_writes.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <future>
#include <list>
#include <thread>

#include "absl/synchronization/mutex.h"

namespace cairn::fuse {
namespace {

// A thread that serves the mount, and takes each step when it is told to.
class SteppedServer {
 public:
  explicit SteppedServer(PageWrites& writes) : writes_(writes) { Answer(); }
  ~SteppedServer() { Run(nullptr); }
  SteppedServer(const SteppedServer&) = delete;
  SteppedServer& operator=(const SteppedServer&) = delete;

  void Take(InodeId written_back) {
    Run([&] { writes_.AfterRead(written_back); });
  }
  void Answer() {
    Run([&] { writes_.BeforeRead(); });
  }

 private:
  // A null step ends the thread.
  void Run(std::function<void()> step) {
    const absl::MutexLock lock(&mu_);
    step_ = std::move(step);
    due_ = true;
    mu_.Await(absl::Condition(+[](bool* due) { return !*due; }, &due_));
  }
  void Serve() {
    const absl::MutexLock lock(&mu_);
    for (bool ends = false; !ends; due_ = false) {
      mu_.Await(absl::Condition(&due_));
      ends = step_ == nullptr;
      if (!ends) step_();
    }
  }

  PageWrites& writes_;
  absl::Mutex mu_;
  std::function<void()> step_;
  bool due_ = false;
  std::jthread thread_{[this] { Serve(); }};
};

class PageWritesTest : public ::testing::Test {
 protected:
  static constexpr InodeId kMapped{5};

  bool IsQuiet() { return writes_.Await(kMapped, Deadline::After(Duration::zero())); }

  bool queued_ = false;
  std::function<bool()> is_asleep_ = [] { return true; };
  PageWrites writes_{{[this] { return queued_; }, [this](uint32_t) { return is_asleep_(); }}};
  SteppedServer server_{writes_};
};

TEST_F(PageWritesTest, WaitsUntilAPageIsAnswered) {
  server_.Take(kMapped);
  EXPECT_FALSE(IsQuiet());
  server_.Answer();
  EXPECT_TRUE(IsQuiet());
}

TEST_F(PageWritesTest, RuleL4WaitsForNoOtherRequest) {
  SteppedServer second(writes_);
  server_.Take(InodeId());
  second.Take(InodeId(6));
  EXPECT_TRUE(IsQuiet());
}

TEST_F(PageWritesTest, WaitsForWhatNobodyHasRead) {
  queued_ = true;
  EXPECT_FALSE(IsQuiet());
}

TEST_F(PageWritesTest, WaitsForAThreadThatHasNotSaidWhatItRead) {
  is_asleep_ = [] { return false; };
  EXPECT_FALSE(IsQuiet());
}

TEST_F(PageWritesTest, SeesAPageWhoseThreadFellAsleepOverIt) {
  is_asleep_ = [&] {
    server_.Take(kMapped);
    return true;
  };
  EXPECT_FALSE(IsQuiet());
}

TEST_F(PageWritesTest, LooksAgainIfAPageWasAnsweredMeanwhile) {
  is_asleep_ = [&] {
    server_.Take(kMapped);
    server_.Answer();
    return true;
  };
  EXPECT_FALSE(IsQuiet());
}

TEST_F(PageWritesTest, WaitsWhileTheKernelMayHoldRequestsBack) {
  std::list<SteppedServer> busy;
  while (busy.size() < PageWrites::kMinBackgroundLimit) busy.emplace_back(writes_).Take(InodeId());
  EXPECT_FALSE(IsQuiet());
  busy.clear();
  EXPECT_TRUE(IsQuiet());
}

TEST(IsOwnThreadAsleepTest, TellsARunningThreadFromOneThatWaits) {
  const auto self = static_cast<uint32_t>(gettid());
  EXPECT_FALSE(IsOwnThreadAsleep(self));
  const auto sees_it_asleep = [self] {
    const Deadline deadline = Deadline::After(std::chrono::seconds(30));
    while (!deadline.Passed()) {
      if (IsOwnThreadAsleep(self)) return true;
    }
    return false;
  };
  EXPECT_TRUE(std::async(std::launch::async, sees_it_asleep).get());
}

}  // namespace
}  // namespace cairn::fuse
