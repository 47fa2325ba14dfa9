#include "metaserver/reports/overview/history.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

// Each sample's rate is its time.
void AddSeconds(History& history, int64_t first, int64_t end) {
  for (int64_t time = first; time < end; ++time) {
    v1::HistorySample sample;
    sample.set_time(time);
    sample.mutable_rates()->set_operations_per_second(static_cast<double>(time));
    history.Add(sample);
  }
}

TEST(HistoryTest, AMinuteIsTheAverageOfItsSeconds) {
  History history;
  AddSeconds(history, 60, 181);
  const v1::GetHistoryResponse all = history.After(0);
  ASSERT_EQ(all.minutes_size(), 2);
  EXPECT_EQ(all.minutes(1).time(), 180);
  EXPECT_EQ(all.minutes(1).rates().operations_per_second(), 149.5);
}

TEST(HistoryTest, ItKeepsADayAndNoMore) {
  History history;
  for (int64_t time = 30; time < int64_t{25} * 3600; time += 30)
    AddSeconds(history, time, time + 1);
  const v1::GetHistoryResponse all = history.After(0);
  EXPECT_EQ(all.seconds_size(), History::kSecondsKept);
  EXPECT_EQ(all.minutes_size(), 24 * 60);
}

TEST(HistoryTest, AFollowerThatCopiesItCanGoOnAsTheLeader) {
  History leader;
  History follower;
  for (int64_t time = 60; time < 200; time += 10) {
    AddSeconds(leader, time, time + 10);
    follower.Merge(leader.After(follower.newest()));
  }
  AddSeconds(leader, 200, 300);
  AddSeconds(follower, 200, 300);
  EXPECT_EQ(follower.After(0).SerializeAsString(), leader.After(0).SerializeAsString());
}

TEST(HistoryTest, ItGoesOnAfterTheClockWasSetBack) {
  History history;
  AddSeconds(history, 1000, 1100);
  History follower;
  follower.Merge(history.After(0));
  AddSeconds(history, 10, 12);
  EXPECT_EQ(history.After(0).seconds_size(), 2);
  EXPECT_EQ(history.After(0).minutes_size(), 0);
  follower.Merge(history.After(follower.newest()));
  EXPECT_EQ(follower.newest(), 11);
}

}  // namespace
}  // namespace cairn
