#include "chunkserver/replication/map/usage_pacer.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

class UsagePacerTest : public testing::Test {
 protected:
  // Sends a heartbeat half a second after the last one, and returns whether it has the list.
  bool Lists(uint64_t led_groups = 7) {
    clock_.Advance(timing::kChunkHeartbeat);
    return !pacer_.Omits(led_groups, clock_.Now());
  }
  void Answer(uint32_t pause_ms) {
    v1::HeartbeatResponse answer;
    answer.set_usage_pause_ms(pause_ms);
    pacer_.NoteAnswer(answer);
  }

  ManualClock clock_;
  UsagePacer pacer_;
};

TEST_F(UsagePacerTest, ListsOnceInEachPause) {
  int lists = 0;
  for (int beat = 0; beat < 40; ++beat) {
    lists += Lists() ? 1 : 0;
    Answer(10'000);
  }
  EXPECT_EQ(lists, 2);
}

TEST_F(UsagePacerTest, ListsAtOnceWhenItLeadsOtherGroups) {
  EXPECT_TRUE(Lists(7));
  Answer(10'000);
  EXPECT_TRUE(Lists(8));
}

TEST_F(UsagePacerTest, RepeatsAListThatWasNotAnswered) {
  EXPECT_TRUE(Lists(7));
  Answer(10'000);
  EXPECT_TRUE(Lists(8));
  EXPECT_TRUE(Lists(8));
}

TEST_F(UsagePacerTest, ListsForALeaderThatGivesNoPause) {
  EXPECT_TRUE(Lists());
  Answer(10'000);
  EXPECT_FALSE(Lists());
  Answer(0);
  EXPECT_TRUE(Lists());
}

}  // namespace
}  // namespace cairn
