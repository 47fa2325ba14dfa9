#include "common/sha256.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(Sha256Test, MatchesThePublishedExample) {
  const std::string hash = Sha256("abc");
  EXPECT_EQ(hash.size(), 32u);
  EXPECT_TRUE(hash.starts_with("\xba\x78\x16\xbf\x8f\x01\xcf\xea"));
}

}  // namespace
}  // namespace cairn
