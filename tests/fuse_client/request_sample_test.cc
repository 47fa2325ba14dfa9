#include "fuse_client/request_sample.h"

#include <gtest/gtest.h>

#include "fuse_client/kernel_messages.h"

namespace cairn::fuse {
namespace {

// One thread of user 7 makes 5,000 requests in a second, on so many files.
v1::MountReport SampleOfLoop(StatsViewer viewer, uint32_t opcode, uint64_t files,
                             uint64_t bytes = 0) {
  RequestSample sample(viewer, [](uint32_t thread) { return NamedProcess{thread, "loop"}; });
  sample.Start();
  for (uint64_t i = 0; i < 5000; ++i) {
    sample.Add({.request = {opcode, InodeId(2 + i % files), BootTime(), 40, 7},
                .latency = std::chrono::microseconds(i < 4900 ? 100 : 9000),
                .written_bytes = bytes,
                .has_waited = i % 5 == 0});
  }
  v1::MountReport report;
  report.set_interval_ms(1000);
  sample.Summarize({{InodeId(2), 7, 4096}}, report);
  return report;
}

TEST(RequestSampleTest, CountsPercentilesAndCacheHits) {
  const v1::RequestStats stats = SampleOfLoop({7}, FUSE_GETATTR, 1).operations(0).stats();
  EXPECT_LE(stats.p90_us(), 125U);
  EXPECT_EQ(stats.p99_us(), 9000U);
  EXPECT_EQ(stats.cache_hits(), 4000U);
  EXPECT_EQ(SampleOfLoop({7}, FUSE_WRITE, 1, 9).processes(0).dirty_bytes(), 4096U);
}

TEST(RequestSampleTest, PollingIsAFloodButATreeWalkAndACopyAreNot) {
  EXPECT_EQ(SampleOfLoop({0, true}, FUSE_GETATTR, 3).flooder().pid(), 40U);
  EXPECT_TRUE(SampleOfLoop({7}, FUSE_WRITE, 1, 1).has_flooder());
  EXPECT_FALSE(SampleOfLoop({7}, FUSE_GETATTR, 1000).has_flooder());
  EXPECT_FALSE(SampleOfLoop({7}, FUSE_WRITE, 1, 4096).has_flooder());
  EXPECT_FALSE(SampleOfLoop({7}, FUSE_UNLINK, 1).has_flooder());
}

TEST(RequestSampleTest, AnotherUserLearnsOnlyThatThereIsAFlood) {
  EXPECT_EQ(SampleOfLoop({8}, FUSE_WRITE, 1, 1).ShortDebugString(),
            "interval_ms: 1000 total { } flooder { }");
}

}  // namespace
}  // namespace cairn::fuse
