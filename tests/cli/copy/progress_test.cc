#include "cli/copy/progress.h"

#include <gtest/gtest.h>

namespace cairn::copying {
namespace {

TEST(CopyProgressTest, KeepsPeriodsAndRanges) {
  Progress progress;
  progress.unsynced = {{5, INT64_MAX}};
  progress.partial_files["name"].copied.Add({1, uint64_t{1} << 62});
  Progress parsed = ParseProgress(FormatProgress(progress));
  EXPECT_EQ(parsed.unsynced, progress.unsynced);
  EXPECT_EQ(parsed.partial_files["name"].copied.CountBytes(), (uint64_t{1} << 62) - 1);
}

TEST(CopyProgressTest, AfterDamageEveryFileCountsAsUnsynced) {
  for (const char* text : {"", "{}", R"({"unsynced":[[1,2]],"partial_files":{"a":7}})"}) {
    const Progress progress = ParseProgress(text);
    EXPECT_EQ(progress.unsynced, (decltype(progress.unsynced){{INT64_MIN, INT64_MAX}})) << text;
    EXPECT_TRUE(progress.partial_files.empty());
  }
}

}  // namespace
}  // namespace cairn::copying
