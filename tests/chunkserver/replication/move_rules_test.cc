// This is compiled with and without CAIRN_SEEDED_BUGS.
#include "tests/chunkserver/replication/move_rules.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

class MoveRuleTest : public testing::TestWithParam<MoveRule> {};

TEST_P(MoveRuleTest, HoldsWithoutTheBug) {
  MoveCluster cluster;
  EXPECT_TRUE(GetParam().holds(cluster));
}

#ifdef CAIRN_SEEDED_BUGS
TEST_P(MoveRuleTest, FindsTheBug) {
  active_replication_bug = GetParam().bug;
  {
    MoveCluster cluster;
    EXPECT_FALSE(GetParam().holds(cluster));
  }
  active_replication_bug = ReplicationBug::kNone;
}
#endif

INSTANTIATE_TEST_SUITE_P(All, MoveRuleTest,
                         testing::ValuesIn(MoveRules().begin(), MoveRules().end()),
                         [](const auto& rule) { return std::string(rule.param.name); });

}  // namespace
}  // namespace cairn
