// Passing errors at the calls of one chunk store. tests/common/shortage_matrix.h says how to
// choose.
#include "tests/common/shortage_matrix.h"

#include <gtest/gtest.h>

#include "common/logging.h"
#include "tests/crash/shortage_run.h"

namespace cairn::crash {
namespace {

TEST(StoreShortageTest, EachPassingErrorLeavesAStoreThatKeepsItsPromises) {
  EXPECT_EQ(shortage::RunMatrix({.run = RunStoreShortage, .sample = 60}), 0U);
}

TEST(StoreShortageTest, ACacheThatIsTrustedAfterAFailedFlushIsFound) {
  spdlog::set_level(spdlog::level::off);
  bool is_found = false;
  for (shortage::Case chosen : shortage::CasesOf({.run = RunStoreShortage}, 1)) {
    chosen.trusts_cache = true;
    if (is_found || chosen.lack != shortage::Lack::kRoom) continue;
    is_found = RunStoreShortage(chosen).violation.has_value();
  }
  spdlog::set_level(spdlog::level::info);
  EXPECT_TRUE(is_found);
}

}  // namespace
}  // namespace cairn::crash
