#include "cli/snapshots/retention.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>

#include "common/units.h"

namespace cairn {
namespace {

TEST(RetentionTest, EachPartCountsPeriodsOfItsUnit) {
  const v1::SnapshotSchedule schedule = ParseRetention("24h, 7d,4w").value();
  ASSERT_EQ(schedule.keep_size(), 3);
  EXPECT_EQ(schedule.keep(0).count(), 24u);
  EXPECT_EQ(schedule.keep(0).period_seconds(), 3600u);
  EXPECT_EQ(schedule.keep(2).period_seconds(), 7u * 86'400);
  EXPECT_EQ(RetentionText(schedule), "24h,7d,4w");
  EXPECT_EQ(SnapshotIntervalText(ParseSnapshotInterval("120m").value()), "2h");
}

TEST(RetentionTest, TheAnswerSpellsTheRuleOut) {
  v1::SnapshotSchedule schedule = ParseRetention("7 daily,4 weeks,12mo").value();
  schedule.set_every_seconds(ParseSnapshotInterval("daily").value());
  EXPECT_THAT(ScheduleInWords(schedule),
              ::testing::HasSubstr("7 days, 4 weeks and 12 months is kept: at most 21 snapshots"));
  EXPECT_FALSE(MayMeanMonths(schedule));
  EXPECT_FALSE(MayMeanMonths(ParseRetention("60m,24h,7d").value()));
  EXPECT_TRUE(MayMeanMonths(ParseRetention("7d,4w,12m").value()));
  EXPECT_EQ(TimeOfDayText(ParseTimeOfDay("2:05").value()), "02:05");
  for (const char* text : {"", "24:00", "2", "02:00pm"}) EXPECT_FALSE(ParseTimeOfDay(text)) << text;
}

TEST(RetentionTest, WhatKeepsNothingOrIsUnclearIsRefusedWithAnExample) {
  for (const char* text :
       {"", "0h", "7d,0w", "24", "h", "-1h", "1.5d", "7d,", "1d,2d", "6M", "4294967296s"}) {
    const Result<v1::SnapshotSchedule> schedule = ParseRetention(text);
    ASSERT_FALSE(schedule.has_value()) << text;
    EXPECT_THAT(schedule.error().message(), ::testing::HasSubstr("24h,7d,4w"));
  }
  EXPECT_FALSE(ParseSnapshotInterval("0s").has_value());
}

TEST(RetentionTest, RandomTextIsRefusedOrKeepsSomethingAndReadsBackAsItself) {
  const char* chosen = std::getenv("CAIRN_SEED");  // NOLINT(concurrency-mt-unsafe)
  const uint64_t seed = chosen == nullptr ? 50 : std::strtoull(chosen, nullptr, 10);
  std::printf("seed %lu\n", seed);
  std::mt19937_64 random(seed);
  const std::string letters = std::string("00112399smmohdwy,,, -.\xff") + '\0';
  for (int round = 0; round < 10'000; ++round) {
    std::string text(random() % 9, ' ');
    for (char& letter : text) letter = letters[random() % letters.size()];
    const Result<v1::SnapshotSchedule> schedule = ParseRetention(text);
    if (!schedule) continue;
    ASSERT_GT(schedule->keep_size(), 0) << text;
    for (const auto& keep : schedule->keep()) ASSERT_GT(keep.count(), 0u) << text;
    ASSERT_EQ(ParseRetention(RetentionText(*schedule)).value().SerializeAsString(),
              schedule->SerializeAsString());
  }
}

}  // namespace
}  // namespace cairn
