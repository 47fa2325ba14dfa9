#include "client/metadata/loss_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace cairn::client {
namespace {

class LossLogTest : public ::testing::Test {
 protected:
  static constexpr InodeId kHome{10};
  static constexpr InodeId kElsewhere{11};

  LossLogTest() {
    names_.Note(kHome, kRootInode, "home", KnownNames::Kind::kDirectory);
    names_.Note(kElsewhere, kRootInode, "elsewhere", KnownNames::Kind::kDirectory);
  }
  void Lose(uint64_t inode, const std::string& name) {
    names_.Note(InodeId(inode), kHome, name, KnownNames::Kind::kFile);
    log_.RecordWrite(InodeId(inode), v1::MountLoss::CAUSE_NO_SPACE, {ErrorCode::kNoSpace, "full"});
  }
  v1::MountLoss Report(bool at_once = false) {
    return log_.NextReport(at_once).value_or(v1::MountLoss());
  }

  ManualClock clock_;
  KnownNames names_;
  int reports_due_ = 0;
  LossLog log_{clock_, &names_, [this] { ++reports_due_; }, /*capacity=*/50};
};

TEST_F(LossLogTest, NobodyUsesUpTheLossOfAnotherUserOrDirectory) {
  Lose(20, "a");
  EXPECT_EQ(log_.TakeBelow(1000, kElsewhere).count, 0U);
  EXPECT_EQ(log_.TakeBelow(1000, kHome).count, 1U);
  EXPECT_EQ(log_.TakeBelow(1000, kHome).count, 0U);
  EXPECT_EQ(log_.TakeBelow(1001, kHome).count, 1U);
  EXPECT_FALSE(log_.TakeUntoldBelow(kRootInode).ok());
  EXPECT_FALSE(log_.TakeUntoldBelow(kHome).ok());
  EXPECT_EQ(log_.TakeBelow(1000, kRootInode).count, 1U);
  Lose(20, "a");
  EXPECT_EQ(log_.TakeBelow(1000, kHome).count, 1U);
}

TEST_F(LossLogTest, AJobHearsOfItsOwnLossesSinceItBeganHoweverOftenOthersAsk) {
  Lose(20, "earlier");
  WrittenFiles job{{InodeId(20), InodeId(21)}, log_.newest()};
  Lose(22, "foreign");
  EXPECT_EQ(log_.ListOf(job).count, 0U);
  Lose(21, "own");
  EXPECT_EQ(log_.TakeBelow(0, kHome).count, 3U);
  EXPECT_THAT(log_.ListOf(job).paths, ::testing::ElementsAre("/home/own"));
  job.includes_all = true;
  EXPECT_EQ(log_.ListOf(job).count, 2U);
}

TEST_F(LossLogTest, LostChangesOfNamesCountForEveryJob) {
  const WrittenFiles job{{}, log_.newest()};
  log_.RecordChanges({kHome}, {"/home/new"}, v1::MountLoss::CAUSE_SESSION_LOST);
  EXPECT_EQ(log_.ListOf(job).count, 1U);
  EXPECT_EQ(log_.ListOf({{}, log_.newest()}).count, 0U);
}

TEST_F(LossLogTest, APeekUsesNoLossUp) {
  Lose(20, "a");
  EXPECT_EQ(log_.PeekBelow(0, kHome).count, 1U);
  EXPECT_EQ(log_.PeekBelow(0, kHome).count, 1U);
  EXPECT_EQ(log_.TakeBelow(0, kHome).count, 1U);
  EXPECT_EQ(log_.PeekBelow(0, kHome).count, 0U);
}

TEST_F(LossLogTest, ALossIsUntoldUntilItsFileHasReturnedItOrIsRemoved) {
  Lose(20, "a");
  Lose(21, "b");
  log_.OnToldToProgram(InodeId(20));
  EXPECT_TRUE(log_.HasUntold());
  log_.OnRemoved(InodeId(21));
  EXPECT_FALSE(log_.HasUntold());
}

TEST_F(LossLogTest, ALossFollowsItsFileAndEndsWithIt) {
  Lose(20, "a");
  names_.NoteRename(kHome, "a", kElsewhere, "b", /*exchange=*/false);
  EXPECT_FALSE(log_.TakeUntoldBelow(kElsewhere).ok());
  log_.OnRemoved(InodeId(20));
  EXPECT_EQ(log_.TakeBelow(0, kRootInode).count, 0U);
  EXPECT_EQ(Report().files(), 1U);
}

TEST_F(LossLogTest, BeyondItsCapacityALossCountsEverywhereAndReportsStaySmall) {
  for (uint64_t i = 100; i < 200; ++i) Lose(i, std::string(5000, 'x'));
  EXPECT_EQ(log_.TakeBelow(0, kElsewhere).count, 1U);
  const v1::MountLoss report = Report();
  EXPECT_EQ(report.files(), 100U);
  EXPECT_LT(report.ByteSizeLong(), 20'000U);
  EXPECT_EQ(reports_due_, 1);
}

TEST_F(LossLogTest, AReportIsRepeatedUntilItIsRecordedAndTheNextOneWaits) {
  Lose(20, "a\x1b[2J");
  Lose(20, "a\x1b[2J");
  const v1::MountLoss first = Report();
  EXPECT_THAT(first.paths(), ::testing::ElementsAre("/home/a?[2J"));
  log_.RecordChanges({kHome}, {"/home/b"}, v1::MountLoss::CAUSE_SESSION_LOST);
  EXPECT_EQ(Report().number(), first.number());
  log_.OnReported(first.number());
  EXPECT_EQ(Report().files(), 0U);
  EXPECT_THAT(Report(/*at_once=*/true).paths(), ::testing::ElementsAre("/home/b"));
}

TEST_F(LossLogTest, ADayOfLossesLeavesMostEventsOfTheClusterAlone) {
  int reports = 0;
  for (int minute = 0; minute < 24 * 60; ++minute) {
    Lose(20, "a");
    if (const v1::MountLoss report = Report(); report.files() > 0) {
      ++reports;
      log_.OnReported(report.number());
    }
    clock_.Advance(std::chrono::minutes(1));
  }
  EXPECT_THAT(reports, ::testing::AllOf(::testing::Gt(100), ::testing::Lt(200)));
}

}  // namespace
}  // namespace cairn::client
