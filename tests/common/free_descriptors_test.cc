#include "common/free_descriptors.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "tests/common/status_matchers.h"

namespace cairn {
namespace {

TEST(FreeDescriptorsTest, AStartWaitsForDescriptors) {
  rlimit limit{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
  const rlimit low{50, limit.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  const Status lacking = CheckFreeDescriptors(kDescriptorsToStart);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
  EXPECT_THAT(lacking, StatusIs(ErrorCode::kShortage));
  EXPECT_THAT(CheckFreeDescriptors(kDescriptorsToStart), IsOk());
}

}  // namespace
}  // namespace cairn
