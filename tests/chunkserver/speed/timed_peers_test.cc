#include "chunkserver/speed/timed_peers.h"

#include <gtest/gtest.h>

#include "cairn/v1/chunk.pb.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

// Every call takes 30 ms.
class TimedPeersTest : public ::testing::Test, private Peers {
 protected:
  void Replicate(size_t bytes, bool chained = false) {
    v1::ReplicateRequest request;
    if (chained) request.add_chain()->set_server(3);
    bool answered = false;
    timed_.CallAsync(
        ServerId(2), v1::CHUNK_REPLICATE, request, Payload::Allocate(bytes), Deadline::After(1s),
        [&](const Result<RawReply>& reply) { answered = reply.has_value() == reply_.has_value(); });
    EXPECT_TRUE(answered);
  }
  std::string Times() {
    v1::ActivityReport report;
    timed_.MoveTimesTo(report);
    return report.disks().empty() ? "" : report.disks(0).ShortDebugString();
  }

  ManualClock clock_;
  int bulk_calls_ = 0;
  Result<RawReply> reply_ = RawReply();
  TimedPeers timed_{*this, clock_};

 private:
  void CallAsync(ServerId to, v1::Method method, const google::protobuf::MessageLite& request,
                 Payload payload, Deadline deadline, Channel::Callback done) override {
    done(CallRaw(to, method, request, std::move(payload), deadline, Traffic::kSmall));
  }
  void CallBulkAsync(ServerId to, v1::Method method, const google::protobuf::MessageLite& request,
                     Payload payload, Deadline deadline, Channel::Callback done) override {
    ++bulk_calls_;
    CallAsync(to, method, request, std::move(payload), deadline, std::move(done));
  }
  Result<RawReply> CallRaw(ServerId, v1::Method, const google::protobuf::MessageLite&, Payload,
                           Deadline, Traffic) override {
    clock_.Advance(30ms);
    return reply_;
  }
};

TEST_F(TimedPeersTest, SmallAndLargeWritesAreReportedApartAndOnce) {
  Replicate(4096);
  Replicate(4096);
  Replicate(262144);
  EXPECT_EQ(Times(),
            "server: 2 small { calls: 2 bytes: 8192 wait_us: 60000 } "
            "large { calls: 1 bytes: 262144 wait_us: 30000 }");
  EXPECT_EQ(Times(), "");
}

TEST_F(TimedPeersTest, AMemberIsNotChargedForItsSource) {
  v1::InstallBlocksRequest request;
  request.set_source(3);
  timed_.CallAsync(ServerId(2), v1::CHUNK_INSTALL_BLOCKS, request, {}, Deadline::After(1s),
                   [](const Result<RawReply>&) {});
  EXPECT_EQ(Times(), "");
}

TEST_F(TimedPeersTest, AMemberIsNotChargedForTheRestOfItsChain) {
  v1::ReplicateResponse response;
  response.set_next_wait_us(25'000);
  reply_ = RawReply{response.SerializeAsString(), {}};
  Replicate(262144, /*chained=*/true);
  EXPECT_EQ(Times(), "server: 2 large { calls: 1 bytes: 262144 wait_us: 5000 }");
  reply_ = Fail(ErrorCode::kDeadlineExceeded, "late");
  Replicate(262144, /*chained=*/true);
  EXPECT_EQ(Times(), "");
}

TEST_F(TimedPeersTest, ABulkCallIsTimedAndStaysABulkCall) {
  timed_.CallBulkAsync(ServerId(2), v1::CHUNK_REPLICATE, v1::ReplicateRequest(), {},
                       Deadline::After(1s), [](const Result<RawReply>&) {});
  EXPECT_EQ(bulk_calls_, 1);
  EXPECT_EQ(Times(), "server: 2 small { calls: 1 wait_us: 30000 }");
}

TEST_F(TimedPeersTest, OfAllFailuresOnlyATimeoutCounts) {
  reply_ = Fail(ErrorCode::kUnavailable, "refused");
  Replicate(4096);
  reply_ = Fail(ErrorCode::kDeadlineExceeded, "late");
  Replicate(4096);
  EXPECT_EQ(Times(), "server: 2 small { calls: 1 wait_us: 30000 }");
}

TEST_F(TimedPeersTest, OfTheCallsOfABackfillOnlyThoseWithBlocksCount) {
  for (const v1::Method method : {v1::CHUNK_BEGIN_CATCH_UP, v1::CHUNK_INSTALL_BLOCKS}) {
    EXPECT_TRUE(timed_.CallRaw(ServerId(2), method, v1::InstallBlocksRequest(), {},
                               Deadline::After(1s), Traffic::kSmall));
  }
  EXPECT_EQ(Times(), "server: 2 small { calls: 1 wait_us: 30000 }");
}

}  // namespace
}  // namespace cairn
