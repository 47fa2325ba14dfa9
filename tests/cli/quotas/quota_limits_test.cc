#include "cli/quotas/quota_limits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <random>
#include <string>

namespace cairn {
namespace {

TEST(QuotaLimitsTest, SizesAreReadInEveryUsualSpelling) {
  for (const char* text : {"10G", "10g", "10 GiB", "10gib", "10Gi", " 10.0 G\n", "10240M",
                           "10737418240", "10737418240 B"}) {
    EXPECT_EQ(ParseByteLimit(text).value_or(1), uint64_t{10} << 30) << text;
  }
  EXPECT_EQ(ParseByteLimit("1.5TB").value(), 1'500'000'000'000u);
  EXPECT_EQ(ParseByteLimit(".5 PiB").value(), uint64_t{1} << 49);
  EXPECT_EQ(ParseByteLimit("None").value(), 0u);
  EXPECT_EQ(ParseInodeLimit("1.5M").value(), 1'500'000u);
  EXPECT_EQ(ParseInodeLimit("50 k").value(), 50'000u);
  EXPECT_EQ(ParseInodeLimit("7").value(), 7u);
}

TEST(QuotaLimitsTest, WhatCouldMeanTwoThingsIsRefusedWithExamples) {
  for (const char* text : {"", "G", "-1G", "1,5G", "10.000", "1.2.3G", "10 Gigs", "0", "10", "5E",
                           "1e99", "99999999999999999999", "1 0G"}) {
    const Result<uint64_t> limit = ParseByteLimit(text);
    ASSERT_FALSE(limit.has_value()) << text;
    EXPECT_THAT(limit.error().message(), ::testing::HasSubstr("10G, 10 GiB, 1.5TB or none"));
  }
  for (const char* text : {"0", "1KiB", "1MB", "1.5", "0.0001k"}) {
    EXPECT_FALSE(ParseInodeLimit(text).has_value()) << text;
  }
}

TEST(QuotaLimitsTest, RandomTextIsRefusedOrGivesALimitThatReadsBackAsItself) {
  constexpr uint64_t kSeed = 46;
  std::printf("seed %lu\n", kSeed);
  std::mt19937_64 random(kSeed);
  const std::string letters = std::string("0123456789999..  kKMgTPEiiBb-,\xff") + '\0';
  for (int round = 0; round < 20'000; ++round) {
    std::string text(random() % 24, ' ');
    for (char& letter : text) letter = letters[random() % letters.size()];
    const Result<uint64_t> limit = ParseByteLimit(text);
    if (!limit) continue;
    ASSERT_EQ(ParseByteLimit(std::to_string(*limit)).value_or(0), *limit) << text;
  }
}

}  // namespace
}  // namespace cairn
