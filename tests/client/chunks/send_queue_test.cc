#include "client/chunks/send_queue.h"

#include <gtest/gtest.h>

#include <string>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

// Each frame has 10 bytes, and windows count frames. Its file and its group have the same number.
class SendQueueTest : public ::testing::Test {
 protected:
  static FrameLoad LoadOf(uint32_t file, uint32_t primary, uint32_t replica) {
    return {PgId(file), {ServerId(primary), ServerId(replica)}, 10};
  }
  void Push(int frames, const FrameLoad& load) {
    for (int i = 0; i < frames; ++i) queue_.Push({load, InodeId(load.group.value), false, nullptr});
  }
  std::string PopAll(uint64_t window, Duration now = 0s) {
    std::string files;
    while (const auto frame = queue_.Pop({10 * window, 2s}, {now})) {
      files += std::to_string(frame->inode.value);
    }
    return files;
  }

  SendQueue queue_;
};

TEST_F(SendQueueTest, AllFilesShareOneWindow) {
  for (uint32_t file = 1; file <= 9; ++file) Push(1, LoadOf(file, 1, 2));
  EXPECT_EQ(PopAll(3), "123");
  queue_.Finish(LoadOf(2, 1, 2), {});
  EXPECT_EQ(PopAll(3), "4");
  EXPECT_EQ(queue_.in_flight_bytes(), 30U);
}

TEST_F(SendQueueTest, IdleServersGetFramesBeforeABusyReplicaGetsMore) {
  Push(4, LoadOf(1, 1, 2));
  Push(4, LoadOf(2, 3, 2));
  Push(4, LoadOf(3, 4, 5));
  EXPECT_EQ(PopAll(3), "132");
}

TEST_F(SendQueueTest, AnAwaitedFileTakesTurnsWithTheBacklog) {
  Push(9, LoadOf(1, 1, 2));
  Push(3, LoadOf(2, 1, 2));
  queue_.Hurry(InodeId(2));
  EXPECT_EQ(PopAll(7), "2121211");
}

TEST_F(SendQueueTest, AGroupThatOnlyFailsStallsAlthoughItsPrimaryServesOthers) {
  Push(9, LoadOf(1, 1, 2));
  EXPECT_EQ(PopAll(3), "111");
  Push(9, LoadOf(2, 1, 3));
  EXPECT_EQ(PopAll(4), "2");
  queue_.Finish(LoadOf(1, 1, 2), std::nullopt);
  queue_.Finish(LoadOf(2, 1, 3), BootTime{2s});
  EXPECT_EQ(PopAll(4, 2s), "2222");
}

TEST_F(SendQueueTest, AStalledPrimaryGetsNoMoreAndBlocksNoOther) {
  Push(9, LoadOf(1, 1, 2));
  EXPECT_EQ(PopAll(4), "1111");
  Push(9, LoadOf(2, 3, 4));
  EXPECT_EQ(PopAll(4, 1s), "");
  EXPECT_EQ(PopAll(4, 2s), "2222");
  queue_.Hurry(InodeId(1));
  EXPECT_EQ(queue_.RemoveAllFor(ServerId(1)).size(), 5U);
  EXPECT_EQ(queue_.RemoveAllFor(ServerId(3)).size(), 5U);
  EXPECT_TRUE(queue_.empty());
}

}  // namespace
}  // namespace cairn::client
