#include "rpc/grpc_deadline.h"

#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <gtest/gtest.h>

#include "cairn/v1/admin.pb.h"
#include "rpc/grpc_channel.h"
#include "rpc/grpc_server.h"
#include "tests/common/shifted_clocks.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

class GrpcClockSetBackTest : public testing::Test {
 protected:
  const WallClockAhead ahead_{20s};
  const Deadline in_time_ = Deadline::After(10s);
};

TEST_F(GrpcClockSetBackTest, DelaysNoTimer) {
  // Cairn prepares gRPC when it makes a channel, which must come before any other use.
  const auto unused = GrpcChannel::Make({"127.0.0.1", 1, ""}, nullptr);
  grpc::CompletionQueue queue;
  grpc::Alarm alarm;
  alarm.Set(&queue, GrpcTimeAfter(200ms), this);
  void* tag = nullptr;
  bool expired = false;
  ASSERT_TRUE(queue.Next(&tag, &expired));
  EXPECT_TRUE(expired);
  EXPECT_FALSE(in_time_.Passed());
}

TEST_F(GrpcClockSetBackTest, ProlongsNeitherAnUnansweredCallNorTheStopOfItsServer) {
  using WhereCall = Call<v1::WhereRequest, v1::WhereResponse>;
  absl::Mutex mu;
  std::vector<WhereCall> unanswered;
  Dispatcher dispatcher;
  dispatcher.Handle<v1::WhereRequest, v1::WhereResponse>(v1::ADMIN_WHERE,
                                                         [&](const WhereCall& call) {
                                                           absl::MutexLock lock(&mu);
                                                           unanswered.push_back(call);
                                                         });
  const GrpcServerOptions options{
      .listen = {"127.0.0.1", 0, ""}, .tls = nullptr, .services = {"cairn.v1.Admin"}};
  const auto server = GrpcServer::Start(options, dispatcher).value();
  v1::WhereResponse response;
  const Status status =
      GrpcChannel::Make({"127.0.0.1", server->port(), ""}, nullptr)
          ->Call("/cairn.v1.Admin/Where", v1::WhereRequest(), response, Deadline::After(500ms));
  EXPECT_EQ(status.code(), ErrorCode::kDeadlineExceeded) << status.ToString();
  server->Stop();
  EXPECT_FALSE(in_time_.Passed());
  absl::MutexLock lock(&mu);
  unanswered.clear();
}

}  // namespace
}  // namespace cairn
