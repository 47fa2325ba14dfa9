// What may be written past the size, as a value.
#include "client/write/write_intent.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::client {
namespace {

constexpr uint32_t kChunkSize = 1u << 20;

Segment FrameIn(uint64_t chunk) {
  Segment frame;
  frame.offset = chunk * kChunkSize;
  frame.length = 10;
  return frame;
}

size_t CountReady(WriteIntent& intent) {
  return intent.TakeReady(kChunkSize, /*committed_size=*/0).size();
}

TEST(WriteIntentTest, ANewFileIsAnnouncedFromTheBeginning) {
  WriteIntent intent;
  EXPECT_EQ(intent.state(), IntentState::kNone);
  intent.BeginWithNewFile();
  EXPECT_TRUE(intent.Covers(kChunksOfNewFile - 1));
  EXPECT_FALSE(intent.Covers(kChunksOfNewFile));
  EXPECT_EQ(intent.state(), IntentState::kActive);
}

TEST(WriteIntentTest, OneAnnouncementIsOnItsWayAtATime) {
  WriteIntent intent;
  EXPECT_FALSE(intent.BeginReserve(kChunkSize).has_value());  // nothing waits
  intent.Wait(FrameIn(7));
  const auto chunks = intent.BeginReserve(kChunkSize);
  ASSERT_TRUE(chunks.has_value());
  EXPECT_EQ(chunks->first(), 7u);
  EXPECT_EQ(chunks->count(), kChunksOfNewFile);
  EXPECT_FALSE(intent.BeginReserve(kChunkSize).has_value());
  EXPECT_EQ(CountReady(intent), 0u);
  intent.Reserved();
  EXPECT_EQ(CountReady(intent), 1u);
  EXPECT_FALSE(intent.has_waiting());
}

// So a file of any length takes a handful of them.
TEST(WriteIntentTest, EachAnnouncementIsForAsMuchAsAllBeforeIt) {
  WriteIntent intent;
  intent.BeginWithNewFile();
  uint64_t chunk = kChunksOfNewFile;
  int announcements = 0;
  for (; chunk < 100'000; ++announcements) {
    intent.Wait(FrameIn(chunk));
    chunk += intent.BeginReserve(kChunkSize)->count();
    intent.Reserved();
    EXPECT_EQ(CountReady(intent), 1u);
  }
  EXPECT_EQ(announcements, 13);
}

TEST(WriteIntentTest, TheLastChunkOfAllCanBeAnnounced) {
  WriteIntent intent;
  intent.Wait(FrameIn(UINT32_MAX - 1));
  EXPECT_EQ(intent.BeginReserve(kChunkSize)->count(), 1u);
}

TEST(WriteIntentTest, WhatIsRefusedMayHaveBeenAnnouncedAllTheSame) {
  WriteIntent intent;
  intent.Wait(FrameIn(0));
  intent.Wait(FrameIn(100));
  intent.BeginReserve(kChunkSize);
  EXPECT_EQ(intent.Refused().size(), 2u);
  EXPECT_FALSE(intent.Covers(0));
  EXPECT_EQ(intent.state(), IntentState::kActive);
}

TEST(WriteIntentTest, RuleL5NothingIsAnnouncedWhileACommitEndsIt) {
  WriteIntent intent;
  intent.BeginWithNewFile();
  EXPECT_TRUE(intent.EndWithCommit());
  EXPECT_FALSE(intent.Covers(0));
  intent.Wait(FrameIn(0));
  EXPECT_FALSE(intent.BeginReserve(kChunkSize).has_value());
  intent.CommitAnswered(true);
  EXPECT_EQ(intent.state(), IntentState::kNone);
  EXPECT_TRUE(intent.BeginReserve(kChunkSize).has_value());
}

TEST(WriteIntentTest, ACommitThatWasNotTakenIsTriedAgainAsTheLast) {
  WriteIntent intent;
  intent.BeginWithNewFile();
  EXPECT_TRUE(intent.EndWithCommit());
  intent.CommitAnswered(false);
  EXPECT_EQ(intent.state(), IntentState::kActive);
  EXPECT_TRUE(intent.EndWithCommit());
}

TEST(WriteIntentTest, AnOrdinaryCommitEndsNothing) {
  WriteIntent intent;
  intent.BeginWithNewFile();
  intent.CommitAnswered(true);
  EXPECT_TRUE(intent.Covers(0));
  EXPECT_EQ(intent.state(), IntentState::kActive);
}

TEST(WriteIntentTest, RuleL5WhatIsSpoiltLastsAsLongAsTheSession) {
  WriteIntent intent;
  intent.Taint();
  EXPECT_EQ(intent.state(), IntentState::kNone);  // nothing past the size was ever sent
  intent.BeginWithNewFile();
  intent.Taint();
  EXPECT_FALSE(intent.EndWithCommit());
  EXPECT_EQ(intent.state(), IntentState::kTainted);
}

}  // namespace
}  // namespace cairn::client
