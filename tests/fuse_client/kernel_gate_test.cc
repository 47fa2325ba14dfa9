#include "fuse_client/kernel_gate.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <thread>

#include "absl/synchronization/notification.h"
#include "common/clock.h"
#include "common/descriptor.h"

namespace cairn::fuse {
namespace {

// A pipe stands for the connection, and each byte for a request.
class KernelGateTest : public ::testing::Test {
 protected:
  KernelGateTest() {
    std::array<int, 2> ends{};
    EXPECT_EQ(::pipe(ends.data()), 0);
    requests_ = Descriptor(ends[0]);
    kernel_ = Descriptor(ends[1]);
  }

  void Send(char request) { EXPECT_EQ(::write(kernel_.get(), &request, 1), 1); }
  char Read() {
    char request = 0;
    EXPECT_EQ(gate_.Read([&] { return ::read(requests_.get(), &request, 1); }), 1);
    return request;
  }
  // The first yes counts. A reader that the last opening woke may check the closed gate again.
  bool AwaitStoppedReaders() {
    const Deadline deadline = Deadline::After(std::chrono::seconds(30));
    while (!gate_.HaveReadersStopped()) {
      if (deadline.Passed()) return false;
      std::this_thread::yield();
    }
    return true;
  }

  KernelGate gate_;
  Descriptor requests_;
  Descriptor kernel_;
};

TEST_F(KernelGateTest, AClosedGateWaitsForTheServedRequestAndLeavesTheNextQueued) {
  absl::Notification is_serving;
  absl::Notification may_finish;
  Send('a');
  std::thread reader([&] {
    EXPECT_EQ(Read(), 'a');
    is_serving.Notify();
    may_finish.WaitForNotification();
    EXPECT_EQ(Read(), 'c');
  });
  is_serving.WaitForNotification();
  gate_.Close();
  EXPECT_FALSE(gate_.HaveReadersStopped());
  may_finish.Notify();
  EXPECT_TRUE(AwaitStoppedReaders());
  Send('b');
  char queued = 0;
  EXPECT_EQ(::read(requests_.get(), &queued, 1), 1);
  gate_.Open();
  Send('c');
  reader.join();
}

TEST_F(KernelGateTest, AReaderThatWaitsForARequestIsStoppedWithoutAnError) {
  constexpr int kRounds = 200;
  absl::Notification has_begun;
  Send('a');
  std::thread reader([&] {
    Read();
    has_begun.Notify();
    for (int i = 0; i < kRounds; ++i) EXPECT_EQ(Read(), 'b');
  });
  has_begun.WaitForNotification();
  for (int i = 0; i < kRounds; ++i) {
    gate_.Close();
    EXPECT_TRUE(AwaitStoppedReaders());
    gate_.Open();
    Send('b');
  }
  reader.join();
}

TEST_F(KernelGateTest, ItIsSealedOnlyWhileNothingIsWritten) {
  {
    const KernelGate::Writing writing(gate_);
    EXPECT_FALSE(gate_.TrySeal());
  }
  ASSERT_TRUE(gate_.TrySeal());
  std::atomic<bool> is_sealed = true;
  std::thread writer([&] {
    const KernelGate::Writing writing(gate_);
    EXPECT_FALSE(is_sealed);
  });
  is_sealed = false;
  gate_.Unseal();
  writer.join();
}

}  // namespace
}  // namespace cairn::fuse
