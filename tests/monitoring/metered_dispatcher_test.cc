#include "monitoring/metered_dispatcher.h"

#include <gmock/gmock.h>

#include "cairn/v1/chunk.pb.h"
#include "tests/monitoring/local_call.h"

namespace cairn::testing {
namespace {

TEST(MeteredDispatcherTest, PassesAnswersOnAndCountsCallsErrorsAndBytes) {
  Dispatcher inner;
  inner.Handle<v1::WriteChunkRequest, v1::WriteChunkResponse>(
      v1::CHUNK_WRITE, [](const auto& call) {
        call.payload().empty() ? call.Fail(Status(ErrorCode::kNoSpace, "full"))
                               : call.Reply({}, Payload::CopyOf(std::string_view("ok")));
      });
  const std::unique_ptr<OperationMetrics> metrics = MakeRpcMetrics();
  const ManualClock clock;
  ActivityCounter activity(clock);
  const Dispatcher metered = MakeMeteredDispatcher(inner, *metrics, &activity);
  const auto write = [&](std::string_view bytes) {
    const auto call = std::make_shared<LocalCall>(v1::WriteChunkRequest(), Payload::CopyOf(bytes));
    metered.Dispatch(v1::CHUNK_WRITE, call);
    return internal::StatusOf(call->Await()).code();
  };
  EXPECT_EQ(write("hello"), ErrorCode::kOk);
  EXPECT_EQ(write(""), ErrorCode::kNoSpace);

  EXPECT_EQ(activity.Total().written_bytes(), 5u);
  EXPECT_EQ(activity.Total().read_bytes(), 2u);
  Scrape scrape;
  scrape.Add(*metrics);
  EXPECT_THAT(scrape.Text(), ::testing::HasSubstr("_count{method=\"chunk_write\"} 2\n"));
  EXPECT_THAT(scrape.Text(), ::testing::HasSubstr("errors_total{method=\"chunk_write\"} 1\n"));
}

TEST(MeteredDispatcherTest, PassesFlowControlOnToTheConnection) {
  Dispatcher inner;
  inner.HandleRaw(v1::CHUNK_WRITE, [](const std::shared_ptr<ServerCall>& call) {
    call->StopCounting();
    EXPECT_NE(call->KeepAlive(), nullptr);
  });
  const std::unique_ptr<OperationMetrics> metrics = MakeRpcMetrics();
  const auto call = std::make_shared<LocalCall>(v1::WriteChunkRequest());
  MakeMeteredDispatcher(inner, *metrics, nullptr).Dispatch(v1::CHUNK_WRITE, call);
  EXPECT_FALSE(call->is_counted());
}

}  // namespace
}  // namespace cairn::testing
