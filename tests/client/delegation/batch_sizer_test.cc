#include "client/delegation/batch_sizer.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

size_t SettledBatchBytes(BatchSizer& sizer, Duration commit_time, Duration time_per_kib) {
  sizer.NoteCommitted(0, commit_time);
  for (int i = 0; i < 10; ++i) {
    sizer.NoteCommitted(sizer.bytes(), commit_time + time_per_kib * (sizer.bytes() >> 10));
  }
  return sizer.bytes();
}

TEST(BatchSizerTest, BatchesFollowTheSpeedOfTheLink) {
  BatchSizer sizer(/*adapts=*/true);
  EXPECT_EQ(SettledBatchBytes(sizer, 2ms, 10us), ChangeQueue::kBatchBytes);
  EXPECT_EQ(SettledBatchBytes(sizer, 2ms, 1ms), 64U << 10);
  EXPECT_EQ(SettledBatchBytes(sizer, 2ms, 20ms), BatchSizer::kMinBytes);
}

TEST(BatchSizerTest, ALongRoundTripAloneDoesNotShrinkThem) {
  BatchSizer sizer(/*adapts=*/true);
  EXPECT_EQ(SettledBatchBytes(sizer, 300ms, 10us), ChangeQueue::kBatchBytes);
}

}  // namespace
}  // namespace cairn::client
