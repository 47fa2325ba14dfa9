#include <gtest/gtest.h>

#include <string>

#ifndef CAIRN_SEEDED_BUGS  // The linter reads this file without the build's flags.
#define CAIRN_SEEDED_BUGS
#endif
#include "metaserver/machine/rows/seeded_bug.h"
#include "tests/simulation/metaserver/simulation.h"

namespace cairn::testing {
namespace {

struct SeededBug {
  const char* name;
  MetaBug bug;
  Focus focus;
  const char* symptom;
};

class MetaBugTest : public ::testing::TestWithParam<SeededBug> {};

TEST_P(MetaBugTest, IsFound) {
  const SeededBug& bug = GetParam();
  active_meta_bug = bug.bug;
  std::string violation;
  uint64_t seed = 0;
  while (violation.empty() && seed < 200) violation = Simulate(++seed, bug.focus).violation;
  fmt::print("{}: seed {}: {}\n", bug.name, seed, violation);
  EXPECT_NE(violation.find(bug.symptom), std::string::npos);

  active_meta_bug = MetaBug::kNone;
  EXPECT_EQ(Simulate(seed, bug.focus).violation, "");
}

const SeededBug kSeededBugs[] = {
    {"PurgeCountUnderflows", MetaBug::kPurgeCountUnderflows, kMixed, "trash"},
    {"QuotaIgnoresAllowances", MetaBug::kQuotaIgnoresAllowances, kMixed, "rule Q1"},
    {"PublishIgnoresQuota", MetaBug::kPublishIgnoresQuota, kMixed, "rule Q1"},
    {"JobSplitsHardLinks", MetaBug::kJobSplitsHardLinks, kMixed, "other hard links"},
    {"JobKeepsSnapshot", MetaBug::kJobKeepsSnapshot, kMixed, "do not finish"},
    {"CollectorIgnoresFailure", MetaBug::kCollectorIgnoresFailure, kMixed, "chunks are left"},
    {"MergeRemovesCutChunks", MetaBug::kMergeRemovesCutChunks, kMixed, "instead of"},
    {"TouchesUnrecalled", MetaBug::kTouchesUnrecalled, kMounts, "rule "},
    {"TagIgnoresWriter", MetaBug::kTagIgnoresWriter, kMounts, "rule "},
    {"AbandonedKeepsTag", MetaBug::kAbandonedKeepsTag, kMounts, "rule "},
    {"RetryForgetsAnswer", MetaBug::kRetryForgetsAnswer, kSwaps, "rule "},
    {"ExpiresAfterRenewal", MetaBug::kExpiresAfterRenewal, kExpiry, "rule "},
    {"ExpiresInOutage", MetaBug::kExpiresInOutage, kExpiry, "rule "},
    {"HalfWrittenIsReady", MetaBug::kHalfWrittenIsReady, kQueue, "rule "},
    {"AttemptNotCounted", MetaBug::kAttemptNotCounted, kQueue, "rule "},
    {"AnyTokenHolds", MetaBug::kAnyTokenHolds, kQueue, "rule "},
    {"FreezesWriters", MetaBug::kFreezesWriters, kFreezes, "rule "},
    {"FrozenIsDelegated", MetaBug::kFrozenIsDelegated, kFreezes, "rule "},
    {"ThawsEarly", MetaBug::kThawsEarly, kFreezes, "rule "},
    {"AgeFromLeadersWord", MetaBug::kAgeFromLeadersWord, kFreezes, "rule "},
    {"AlwaysQuiet", MetaBug::kAlwaysQuiet, kFreezes, "rule "},
    {"CutsSyncedAppends", MetaBug::kCutsSyncedAppends, kAppends, "rule L5"},
    {"RecoversTruncatedAppend", MetaBug::kRecoversTruncatedAppend, kAppends, "rule L5"},
    {"LeaseEndsBeforeRecovery", MetaBug::kLeaseEndsBeforeRecovery, kAppends, "rule L5"},
    {"RecoversBeforeFence", MetaBug::kRecoversBeforeFence, kAppends, "rule L5"},
};
INSTANTIATE_TEST_SUITE_P(All, MetaBugTest, ::testing::ValuesIn(kSeededBugs),
                         [](const auto& bug) { return std::string(bug.param.name); });

}  // namespace

}  // namespace cairn::testing
