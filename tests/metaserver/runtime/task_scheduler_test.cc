#include "metaserver/runtime/task_scheduler.h"

#include <gtest/gtest.h>

#include "common/await.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/store/kv_store.h"
#include "namespace/rows/schema.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

// A state whose terms, batches and restores the test announces.
class AnnouncedState final : public ReplicatedState {
 public:
  void Propose(v1::Command, std::function<void(Result<v1::Outcome>)> done) override {
    done(v1::Outcome());
  }
  v1::Time Now() override { return {}; }
  std::unique_ptr<ReadView> View() override { return store_->View(); }
  void OnMapChanged(MapObserver) override {}
  void OnBatchApplied(std::function<void()> observer) override { batch_ = std::move(observer); }
  void OnLeadership(std::function<void(Term)> observer) override { announce = std::move(observer); }
  Term ServingTerm() const override { return serving; }
  bool IsBorn() override { return true; }
  Status Stop() override { return OkStatus(); }

  void ApplyBatch(bool is_restoring = false) {
    v1::StateRecord row;
    row.set_cluster_id("cluster");
    if (is_restoring) row.mutable_restore();
    CAIRN_CHECK(store_->Write({{schema::StateKey(), row.SerializeAsString()}}, false).ok());
    batch_();
  }

  Term serving{1};
  std::function<void(Term)> announce;

 private:
  const std::unique_ptr<KvStore> store_ = MakeMemoryStore();
  std::function<void()> batch_;
};

class TaskSchedulerTest : public ::testing::Test {
 protected:
  TaskSchedulerTest() { tasks_.Follow(state_); }
  ScheduledTask& Add(const std::string& name, TaskOptions options) {
    return tasks_.Add(name, options, [this, name] {
      ran_ += name;
      return result_;
    });
  }
  // Returns the names of the tasks that run.
  std::string RunAfter(Duration time) {
    clock_.Advance(time);
    tasks_.RunDue();
    return std::exchange(ran_, "");
  }

  ManualClock clock_;
  AnnouncedState state_;
  TaskScheduler tasks_{clock_};
  Result<Duration> result_ = kUntilWoken;
  std::string ran_;
};

TEST_F(TaskSchedulerTest, ANotedErrorShowsForAMinuteAndIsNotStuck) {
  ScheduledTask& task = Add("d", {TaskScope::kOnDemand});
  task.NoteError({ErrorCode::kUnavailable, "a disk is down"});
  tasks_.RunNow("d");
  EXPECT_EQ(task.status().last_error.code(), ErrorCode::kUnavailable);
  EXPECT_FALSE(task.status().failing_since.has_value());
  clock_.Advance(1min);
  EXPECT_TRUE(task.status().last_error.ok());
  EXPECT_EQ(task.status().errors, 1U);
}

TEST_F(TaskSchedulerTest, AFormerLeaderShowsNoFailureOrBacklogOfItsTerm) {
  ScheduledTask& task = Add("d", {TaskScope::kOnDemand});
  task.SetBacklog(3);
  result_ = Fail(ErrorCode::kCorruption, "bad row");
  tasks_.RunNow("d");
  ASSERT_TRUE(task.status().failing_since.has_value());
  state_.announce(Term());
  EXPECT_FALSE(task.status().failing_since.has_value());
  EXPECT_EQ(task.status().backlog, 0U);
  result_ = Fail(ErrorCode::kNotLeader, "the term ended during the run");
  tasks_.RunNow("d");
  EXPECT_TRUE(task.status().last_error.ok());
}

TEST_F(TaskSchedulerTest, LeaderTasksWaitForAClusterWithoutAPendingRestore) {
  Add("l", {});
  Add("a", {TaskScope::kAnyLeader});
  Add("d", {TaskScope::kOnDemand});
  EXPECT_EQ(RunAfter(0s), "a");
  state_.ApplyBatch(/*is_restoring=*/true);
  state_.announce(Term(1));
  EXPECT_EQ(RunAfter(1h), "a");
  state_.ApplyBatch();
  EXPECT_EQ(RunAfter(0s), "la");
}

TEST_F(TaskSchedulerTest, ANewLeaderRunsItsTasksAsSoonAsItServes) {
  state_.serving = Term();
  state_.ApplyBatch();
  Add("l", {});
  tasks_.OnLeadership([this](Term) { ran_ += "hook"; });
  EXPECT_EQ(tasks_.RunDue(), kUntilWoken);
  state_.announce(Term(2));
  EXPECT_EQ(RunAfter(1s), "hook");
  state_.serving = Term(2);
  EXPECT_EQ(RunAfter(5ms), "l");
  EXPECT_EQ(tasks_.RunDue(), kUntilWoken);
}

TEST_F(TaskSchedulerTest, BatchesWakeATaskButDoNotHastenItsRetry) {
  state_.ApplyBatch();
  const ScheduledTask& task = Add("l", {.retry = 5s, .after_batch = 1s});
  EXPECT_EQ(RunAfter(0s), "l");
  state_.ApplyBatch();
  EXPECT_EQ(tasks_.RunDue(), 1s);
  result_ = Fail(ErrorCode::kCorruption, "bad row");
  EXPECT_EQ(RunAfter(1s), "l");
  EXPECT_TRUE(task.status().failing_since);
  state_.ApplyBatch();
  result_ = 1min;
  EXPECT_EQ(RunAfter(4s), "");
  EXPECT_EQ(RunAfter(1s), "l");
  EXPECT_FALSE(task.status().failing_since);
  EXPECT_EQ(tasks_.RunDue(), 1min);
}

TEST_F(TaskSchedulerTest, AWakeUpDuringARunIsNotLost) {
  ScheduledTask* task = nullptr;
  task = &tasks_.Add("a", {TaskScope::kAlways}, [&] {
    task->RunWithin(3s);
    return kUntilWoken;
  });
  EXPECT_EQ(tasks_.RunDue(), 3s);
}

TEST_F(TaskSchedulerTest, StopRunsItsHooksOnceAndNoTaskAfterwards) {
  Add("a", {TaskScope::kAlways});
  tasks_.OnStop([this] { ran_ += "hook"; });
  tasks_.BeginStop();
  tasks_.Stop();
  EXPECT_EQ(RunAfter(1s), "hook");
}

TEST_F(TaskSchedulerTest, BlockedTasksDoNotHoldUpTheOthers) {
  absl::Notification last_ran;
  const auto block = [&] {
    EXPECT_TRUE(AwaitUntil(last_ran, Deadline::After(30s)));
    return OkStatus();
  };
  const SystemClock clock;
  TaskScheduler tasks(clock);
  tasks.Add("blocked", {TaskScope::kAlways}, [&] {
    (void)block();
    return kUntilWoken;
  });
  tasks.Add("periodic", {TaskScope::kAlways}, [] { return Duration(20ms); });
  tasks.EverySecond("first", TaskScope::kAlways, block);
  tasks.EverySecond("second", TaskScope::kAlways, block);
  tasks.EverySecond("last", TaskScope::kAlways, [&] {
    if (!last_ran.HasBeenNotified()) last_ran.Notify();
    return OkStatus();
  });
  tasks.Start();
  EXPECT_TRUE(AwaitUntil(last_ran, Deadline::After(20s)));
}

}  // namespace
}  // namespace cairn
