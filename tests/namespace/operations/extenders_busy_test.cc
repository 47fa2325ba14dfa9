// Files of which so many cuts wait to be trimmed that no other can be made.
#include "tests/metaserver/machine/apply/extending.h"

namespace cairn::testing {

namespace {

class ExtendersBusyTest : public ExtendingTest {
 protected:
  // Each cut is longer than the one before, which it therefore does not replace.
  void MakeAllCuts() {
    for (uint64_t cut = 1; cut <= static_cast<uint64_t>(kMaxCuts); ++cut) {
      fs_.Truncate("/x", kSize);
      ASSERT_EQ(fs_.Truncate("/x", cut), Code::kOk);
    }
  }
};
CAIRN_OVER_BOTH_STORES(ExtendersBusyTest);

TEST_P(ExtendersBusyTest, TheLastCommitIsTakenThoughTheCutForTheGoneHasToWait) {
  fs_.InSession(first_);
  fs_.Extend("/x", 2, 2);
  fs_.InSession(second_);
  fs_.Extend("/x", 2, 4);
  fs_.CloseSession(first_);
  MakeAllCuts();
  EXPECT_EQ(fs_.CommitLast("/x", 5 * kMiB, {{4, 1}}, Generation()), Code::kOk);
  EXPECT_EQ(fs_.Stat("/x").size(), 5 * kMiB);
  EXPECT_THAT(fs_.Extenders("/x"), ::testing::ElementsAre(first_));
  // Whoever makes the file longer cuts first, and waits for that.
  EXPECT_EQ(fs_.Extend("/x", 5, 1), Code::kBusy);
  fs_.FinishTrim("/x", Generation());
  EXPECT_EQ(fs_.Extend("/x", 5, 1), Code::kOk);
  EXPECT_EQ(fs_.Cuts("/x"), fmt::format("{}:{}", Generation(), 5 * kMiB));
}

}  // namespace

}  // namespace cairn::testing
