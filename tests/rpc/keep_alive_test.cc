#include "rpc/keep_alive.h"

#include <future>

#include "tests/rpc/rpc_fixture.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

TEST(KeepAliveListTest, ACallIsDueShortlyBeforeEachTimeoutUntilItIsReleased) {
  KeepAliveList list;
  auto call = std::make_shared<CallerTimeout>(7, BootTime(), 3s);
  EXPECT_TRUE(list.Add(call));
  EXPECT_THAT(list.Poll({1s}).request_ids, ::testing::IsEmpty());
  EXPECT_THAT(list.Poll({2s}).request_ids, ::testing::ElementsAre(7));
  EXPECT_THAT(list.Poll({3s}).request_ids, ::testing::IsEmpty());
  EXPECT_TRUE(list.Poll({4s}).poll_again);
  call.reset();
  EXPECT_FALSE(list.Poll({9s}).poll_again);
}

class KeepAliveTest : public RpcFixture {};

TEST_F(KeepAliveTest, ACallOutlivesItsTimeoutOnlyWhileItsHandlerKeepsItAlive) {
  constexpr Duration kTimeout = 3s;
  StartServer();
  const std::shared_ptr<Channel> channel = NewChannel();
  const auto call = [&](Deadline deadline) {
    return internal::StatusOf(channel->CallRaw(kHold, Text("x"), {}, deadline)).code();
  };
  auto first = std::async(std::launch::async, call, Deadline::WithoutProgress(kTimeout));
  AwaitHeld(1);
  const std::shared_ptr<ServerCall> held = TakeHeld().front();
  std::shared_ptr<void> handle = held->KeepAlive();

  EXPECT_EQ(call(Deadline::WithoutProgress(kTimeout + 500ms)), ErrorCode::kDeadlineExceeded);
  EXPECT_EQ(first.wait_for(0s), std::future_status::timeout);
  EXPECT_FALSE(held->deadline().Passed());
  handle.reset();
  EXPECT_EQ(first.get(), ErrorCode::kDeadlineExceeded);
}

}  // namespace
}  // namespace cairn
