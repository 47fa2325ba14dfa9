#include "common/units.h"

#include <gtest/gtest.h>

#include <fstream>

#include "common/config.h"

#ifndef CAIRN_DURATIONS  // The build passes an absolute path.
#define CAIRN_DURATIONS "tests/common/durations.txt"
#endif

namespace cairn {
namespace {

TEST(UnitsTest, DurationsMatchTheExamplesSharedWithPython) {
  std::ifstream table(CAIRN_DURATIONS);
  std::string line;
  ASSERT_TRUE(std::getline(table, line));
  while (std::getline(table, line)) {
    const std::string text = line.substr(0, line.find('='));
    const auto time = ParseMilliseconds(text, BareNumber::kSeconds);
    EXPECT_EQ(text + "=" + (time ? std::to_string(time->count()) : "invalid"), line);
  }
}

TEST(UnitsTest, ADurationNeedsAUnitAndWholeSeconds) {
  EXPECT_EQ(ParseDuration("2x").error().message(),
            "invalid duration '2x' (examples: 90s, 15min, 2w)");
  for (const char* text : {"7", "500ms", "9223372036854775807d"})
    EXPECT_FALSE(ParseDuration(text)) << text;
  EXPECT_EQ(ParseDuration("2000ms").value().count(), 2);
}

TEST(UnitsTest, DurationsArePrintedInWords) {
  EXPECT_EQ(DurationInWords(259'200), "3 days");
  EXPECT_EQ(DurationInWords(5400), "1 hour 30 minutes");
  EXPECT_EQ(DurationInWords(0), "0 seconds");
}

TEST(UnitsTest, SizesAreBinaryUnlessTheUnitIsDecimal) {
  for (const char* text : {"1536M", "1536m", "1.5GiB", " 1.5 Gi ", "1610612736"})
    EXPECT_EQ(ParseSize(text).value_or(0), 1536U << 20) << text;
  for (const char* text : {"1TB", "1000gb", "1e12", ".1E+13"})
    EXPECT_EQ(ParseSize(text).value_or(0), 1'000'000'000'000U) << text;
  EXPECT_EQ(ParseSize("1E").value(), uint64_t{1} << 60);
  EXPECT_EQ(ParseItemCount("1.5M").value(), 1'500'000U);
  for (const char* text :
       {"", "M", "-1M", "1,5T", "10.000", "8E", "1e19", "1k3", "9999999999999999G"})
    EXPECT_FALSE(ParseSize(text)) << text;
}

TEST(UnitsTest, AConfigurationKeyTakesASizeWithinItsRange) {
  ConfigReader reader("a.toml", "a = '1KiB'\nb = 7\nc = '1M'\n");
  EXPECT_EQ(reader.Size("a", 0, 0, 2000), 1024);
  EXPECT_EQ(reader.Size("b", 0, 0, 2000), 7);
  EXPECT_EQ(reader.Size("c", 0, 0, 2000), 0);
  EXPECT_EQ(reader.Finish().message(), "a.toml:3:5: 'c' must be a size from 0 to 2000 bytes");
}

TEST(UnitsTest, TimesAreAbsoluteOrRelativeToNow) {
  const uint64_t now = ParsePointInTime("2027-01-01 12:00", 0).value();
  const auto at = [now](const char* text) { return ParsePointInTime(text, now).value(); };
  EXPECT_EQ(at("2026-12-30T23:00:00Z"), 1'798'671'600'000U);
  EXPECT_EQ(at("2026-12-31T01:00+02:00"), 1'798'671'600'000U);
  EXPECT_EQ(at("23:00"), at("2026-12-31 23:00"));
  EXPECT_EQ(at("02:00:00"), at("2027-01-01T02:00"));
  EXPECT_EQ(at("yesterday"), at("2026-12-31"));
  EXPECT_EQ(at("yesterday 9:30"), at("2026-12-31 09:30"));
  EXPECT_EQ(at("10 min ago"), now - 600'000);
  for (const char* text : {"", "2026", "25:00:00", "daily", "12/30/2026"})
    EXPECT_FALSE(ParsePointInTime(text, now)) << text;
}

}  // namespace
}  // namespace cairn
