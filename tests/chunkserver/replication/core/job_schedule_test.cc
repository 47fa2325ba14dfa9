#include "chunkserver/replication/core/job_schedule.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(JobScheduleTest, RequestsBeforeARunAreOne) {
  JobSchedule job;
  EXPECT_TRUE(job.Request());
  EXPECT_FALSE(job.Request());
  job.Begin();
  EXPECT_EQ(job.End(true), std::nullopt);
  EXPECT_TRUE(job.Request());
}

TEST(JobScheduleTest, ARequestDuringARunIsNotLost) {
  JobSchedule job;
  job.Request();
  job.Begin();
  EXPECT_FALSE(job.Request());
  EXPECT_EQ(job.End(true), Duration::zero());
}

TEST(JobScheduleTest, FailuresWaitLongerUpToASecondUntilSomethingChanges) {
  JobSchedule job;
  job.Request();
  job.Begin();
  EXPECT_EQ(job.End(false), std::chrono::milliseconds(10));
  EXPECT_EQ(job.End(false), std::chrono::milliseconds(20));
  for (int i = 0; i < 100; ++i) job.End(false);
  EXPECT_EQ(job.End(false), std::chrono::seconds(1));
  job.Request();
  EXPECT_EQ(job.End(false), std::chrono::milliseconds(10));
}

}  // namespace
}  // namespace cairn
