#include "client/write/commit_planner.h"

#include <gtest/gtest.h>

#include "tests/client/write/writer_parts.h"

namespace cairn::client {
namespace {

using CommitPlannerTest = WriterPartsTest;

TEST_F(CommitPlannerTest, AFailedCommitPassesItsWritesAndEffectsToTheNext) {
  Acknowledge(Send(9));
  commits_.OnModified({.seconds = 7}, /*clear_set_id=*/true);
  commits_.Begin();
  commits_.RetryAfterError(Status(ErrorCode::kUnavailable, "no leader"));
  EXPECT_EQ(commits_.failures(), 1u);
  const v1::CommitWriteRequest retry = commits_.Begin();
  EXPECT_EQ(retry.end(), 10u);
  EXPECT_EQ(retry.modify_time().seconds(), 7);
  EXPECT_TRUE(retry.clear_set_id());
  EXPECT_FALSE(commits_.error().ok());
  commits_.Finish();
  EXPECT_TRUE(commits_.error().ok());
  EXPECT_FALSE(commits_.Begin().clear_set_id());
}

TEST_F(CommitPlannerTest, NoCommitBeginsDuringAPauseOrAnotherCommit) {
  Acknowledge(Send(0));
  rounds_.RequestFlush();
  commits_.Pause();
  commits_.Pause();
  commits_.Resume();
  EXPECT_FALSE(commits_.IsDue());
  commits_.Resume();
  EXPECT_TRUE(commits_.IsDue());
  commits_.Begin();
  EXPECT_FALSE(commits_.MayBegin());
}

TEST_F(CommitPlannerTest, ALostWriteLeavesTheAttributesAlone) {
  commits_.OnModified({.seconds = 7}, /*clear_set_id=*/true);
  contents_.buffer().Finish(Send(0).offset);
  commits_.OnFrameLost();
  const v1::CommitWriteRequest next = commits_.Begin();
  EXPECT_FALSE(next.has_modify_time());
  EXPECT_FALSE(next.clear_set_id());
}

TEST_F(CommitPlannerTest, TheModifyTimeStaysVisibleWhileItsCommitIsInFlight) {
  EXPECT_TRUE(commits_.OnModified({.seconds = 6}, /*clear_set_id=*/false));
  EXPECT_FALSE(commits_.OnModified({.seconds = 7}, /*clear_set_id=*/false));
  commits_.Begin();
  v1::Attributes attributes;
  commits_.Overlay(/*is_shared=*/false, attributes);
  EXPECT_EQ(attributes.modify_time().seconds(), 7);
}

TEST_F(CommitPlannerTest, InlineWritesAreLaidOverTheVersionThatTheCommitNames) {
  contents_.Update(Inode(4, "abc"));
  Buffer(1);
  const uint64_t charge = contents_.buffer().charge();
  contents_.QueueBufferInline();
  const v1::CommitWriteRequest request = commits_.Begin();
  EXPECT_EQ(request.inline_data(), "axc");
  EXPECT_EQ(request.inline_version(), 4u);
  EXPECT_EQ(commits_.Finish(), charge);
}

}  // namespace
}  // namespace cairn::client
