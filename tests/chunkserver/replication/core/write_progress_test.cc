#include "chunkserver/replication/core/write_progress.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

class WriteProgressTest : public testing::Test {
 protected:
  WriteProgressTest() {
    progress_.AddTarget(kSecond);
    progress_.AddTarget(kThird);
  }
  WriteProgress progress_;
};

TEST_F(WriteProgressTest, RuleC7AWriteIsCompleteWhenEveryRequiredMemberHasIt) {
  progress_.NoteConfirmed(kSecond, false);
  EXPECT_FALSE(progress_.Judge({kSecond, kThird}).complete);
  progress_.NoteFailed(kThird);
  EXPECT_FALSE(progress_.Judge({kSecond, kThird}).complete);
  EXPECT_TRUE(progress_.Judge({kSecond}).complete);
}

TEST_F(WriteProgressTest, ItIsSyncedOnlyIfEveryRequiredMemberSaysSo) {
  progress_.NoteConfirmed(kSecond, true);
  progress_.NoteConfirmed(kThird, false);
  EXPECT_TRUE(progress_.Judge({kSecond}).synced);
  EXPECT_FALSE(progress_.Judge({kSecond, kThird}).synced);
}

TEST_F(WriteProgressTest, AMemberThatHasBecomeRequiredIsNamedOnceAndNeedsAResend) {
  const ServerId newcomer(4);
  const WriteProgress::Verdict verdict = progress_.Judge({newcomer});
  EXPECT_FALSE(verdict.complete);
  EXPECT_THAT(verdict.joined, testing::ElementsAre(newcomer));
  EXPECT_THAT(progress_.FailedTargets(), testing::ElementsAre(newcomer));
  EXPECT_THAT(progress_.Judge({newcomer}).joined, testing::IsEmpty());
}

TEST_F(WriteProgressTest, OneFailureAllowsOneResend) {
  EXPECT_FALSE(progress_.BeginResend(kSecond));
  progress_.NoteFailed(kSecond);
  EXPECT_EQ(progress_.AttemptsAt(kSecond), 1);
  EXPECT_TRUE(progress_.BeginResend(kSecond));
  EXPECT_FALSE(progress_.BeginResend(kSecond));
  EXPECT_TRUE(progress_.IsUnconfirmedAt(kSecond));
}

TEST_F(WriteProgressTest, RuleC9ATrimOfOneMemberIsDemandedOfThoseThatHaveConfirmed) {
  progress_.NoteConfirmed(kSecond, false);
  progress_.NoteConfirmed(kThird, false);
  EXPECT_THAT(progress_.RequireTrim(5, kSecond), testing::ElementsAre(kThird));
  EXPECT_FALSE(progress_.IsTrimSufficient(4));
  EXPECT_TRUE(progress_.IsTrimSufficient(5));
}

}  // namespace
}  // namespace cairn::rows
