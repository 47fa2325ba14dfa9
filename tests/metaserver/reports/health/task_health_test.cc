#include "metaserver/reports/health/task_health.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

class TaskHealthTest : public ::testing::Test {
 protected:
  std::string Health() {
    const auto items = DiagnoseTasks(tasks_.Describe(), clock_.Now());
    return items.empty() ? "" : items[0].code() + " " + items[0].subject() + ": " + items[0].text();
  }
  void KeepFailing(ErrorCode code) {
    body_ = [code] { return Status(code, "cause"); };
    tasks_.RunNow("scan");
    EXPECT_EQ(Health(), "");
    clock_.Advance(kTaskStuckAfter);
    tasks_.RunDue();
  }

  ManualClock clock_;
  TaskScheduler tasks_{clock_};
  std::function<Status()> body_;
  ScheduledTask& task_ = tasks_.EverySecond("scan", TaskScope::kAlways, [this] { return body_(); });
};

TEST_F(TaskHealthTest, ALongRunIsStuckOnlyWithoutProgress) {
  std::vector<std::string> seen;
  body_ = [&] {
    clock_.Advance(kTaskStuckAfter);
    seen.push_back(Health());
    task_.NoteProgress();
    seen.push_back(Health());
    return OkStatus();
  };
  tasks_.RunDue();
  EXPECT_THAT(seen, ::testing::ElementsAre("TASK_STUCK task scan: no progress for 5 min", ""));
}

TEST_F(TaskHealthTest, FailuresCountUnlessAnotherCodeReportsTheirCause) {
  for (const ErrorCode code : {ErrorCode::kUnavailable, ErrorCode::kBelowMinActive,
                               ErrorCode::kReadOnly, ErrorCode::kNoSpace}) {
    KeepFailing(code);
    EXPECT_EQ(Health(), "");
  }
  KeepFailing(ErrorCode::kCorruption);
  EXPECT_EQ(Health(), "TASK_STUCK task scan: failing for 5 min: cause");
}

TEST_F(TaskHealthTest, MetricsShowTheLastRunTheBacklogAndErrors) {
  KeepFailing(ErrorCode::kUnavailable);
  task_.SetBacklog(7);
  Scrape scrape;
  AddTaskMetrics(tasks_.Describe(), clock_.Now() + std::chrono::seconds(3), scrape);
  for (const char* line : {R"(backlog{task="scan"} 7)", R"(errors_total{task="scan"} 2)",
                           R"(failing{task="scan"} 1)", R"(age_seconds{task="scan"} 3)"}) {
    EXPECT_THAT(scrape.Text(), ::testing::HasSubstr(line));
  }
}

}  // namespace
}  // namespace cairn
