#include "client/write/write_rounds.h"

#include <gtest/gtest.h>

#include "tests/client/write/writer_parts.h"

namespace cairn::client {
namespace {

using WriteRoundsTest = WriterPartsTest;

TEST_F(WriteRoundsTest, ALaterFlushDoesNotProlongTheRound) {
  const Segment first = Send(0);
  rounds_.RequestFlush();
  const Segment second = Send(kWindowBytes);
  rounds_.RequestFlush();
  EXPECT_FALSE(rounds_.IsRoundComplete());
  Acknowledge(first);
  EXPECT_TRUE(rounds_.IsRoundComplete());
  Commit();
  EXPECT_TRUE(rounds_.IsCommitted(1));
  EXPECT_FALSE(rounds_.IsAcknowledged(2));
  Acknowledge(second);
  EXPECT_TRUE(rounds_.IsRoundComplete());
}

TEST_F(WriteRoundsTest, SendingAloneRequestsNoCommit) {
  Acknowledge(Send(0));
  rounds_.RequestSend();
  EXPECT_EQ(rounds_.send_up_to(), 1u);
  EXPECT_FALSE(rounds_.IsRoundComplete());
  EXPECT_FALSE(rounds_.IsCommitted(1));
}

TEST_F(WriteRoundsTest, ADirectWriteKeepsTheFileDirty) {
  rounds_.BeginDirectWrite();
  EXPECT_FALSE(rounds_.IsClean());
  EXPECT_FALSE(rounds_.IsAcknowledged(1));
  EXPECT_EQ(rounds_.EndDirectWrite(), 1u);
  EXPECT_TRUE(rounds_.IsClean());
}

}  // namespace
}  // namespace cairn::client
