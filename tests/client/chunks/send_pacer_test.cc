#include "client/chunks/send_pacer.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

class SendPacerTest : public ::testing::Test {
 protected:
  // Returns how many frames pass a link that carries one each millisecond.
  int FramesIn(Duration time, bool with_reads, bool is_saturated = true) {
    int frames = 0;
    for (const BootTime end = now_ + time; now_ < end; now_ = now_ + 1ms) {
      if (with_reads) pacer_.NoteSmallRead(0, now_);
      if (pacer_.Delay(now_) > Duration::zero()) continue;
      pacer_.NoteSent(1000, now_);
      pacer_.NoteAcknowledged(1000, now_, is_saturated);
      ++frames;
    }
    return frames;
  }

  BootTime now_{100s};
  SendPacer pacer_;
};

TEST_F(SendPacerTest, WritesYieldOnlyWhileThereAreSmallReads) {
  EXPECT_EQ(FramesIn(2s, /*with_reads=*/false), 2000);
  EXPECT_NEAR(FramesIn(1s, /*with_reads=*/true), 1000 * SendPacer::kShare, 5);
  FramesIn(SendPacer::kReaderIdleTime, /*with_reads=*/false);
  EXPECT_EQ(FramesIn(1s, /*with_reads=*/false), 1000);
}

TEST_F(SendPacerTest, ThePacedRateIsNotMistakenForTheFullOne) {
  EXPECT_GT(FramesIn(60s, /*with_reads=*/true), 60000 * SendPacer::kShare);
}

TEST_F(SendPacerTest, AWriterThatDoesNotFillItsWindowIsNotPaced) {
  EXPECT_EQ(FramesIn(3s, /*with_reads=*/true, /*is_saturated=*/false), 3000);
}

}  // namespace
}  // namespace cairn::client
