#include "chunkserver/heartbeat_batcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "common/cluster_version.h"
#include "rpc/poller.h"
#include "rpc/server.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

constexpr uint32_t kDisks = 3;

// The leader answers with the sender's id in the place of a fence.
class HeartbeatBatcherTest : public testing::Test {
 protected:
  HeartbeatBatcherTest() {
    dispatcher_.Handle<v1::HeartbeatRequest, v1::HeartbeatResponse>(
        v1::CLUSTER_HEARTBEAT, [this](const auto& call) {
          ++singles_;
          v1::HeartbeatResponse response;
          response.set_last_fence(call.request().server());
          call.Reply(response);
        });
    dispatcher_.Handle<v1::HeartbeatsRequest, v1::HeartbeatsResponse>(
        v1::CLUSTER_HEARTBEATS, [this](const auto& call) {
          ++batches_;
          if (!leads_) return call.Fail(Status(ErrorCode::kNotLeader, "does not lead"));
          v1::HeartbeatsResponse response;
          for (const v1::HeartbeatRequest& each : call.request().heartbeats()) {
            v1::HeartbeatsResponse::Answer& answer = *response.add_answers();
            if (each.server() != left_out_)
              answer.mutable_response()->set_last_fence(each.server());
          }
          call.Reply(response);
        });
    FrameServerOptions options;
    options.listen.host = "127.0.0.1";
    auto server = FrameServer::Start(options, dispatcher_);
    RequireOk(server);
    server_ = *std::move(server);
    channel_ = MakeChannel({"127.0.0.1", server_->port(), ""}, {}, Poller::Start("test"));
    clock_.Advance(timing::kChunkHeartbeat - clock_.Now().since_boot % timing::kChunkHeartbeat);
  }

  static void TellVersion(HeartbeatBatcher& batcher, uint32_t version) {
    v1::HeartbeatResponse answer;
    answer.set_cluster_version(version);
    batcher.NoteAnswer(answer);
  }
  // Returns what each of so many disks was answered, or 0 for an error.
  std::vector<uint64_t> Beat(HeartbeatBatcher& batcher, uint32_t disks = kDisks) {
    std::vector<std::future<uint64_t>> calls;
    for (uint32_t disk = 1; disk <= disks; ++disk) {
      calls.push_back(std::async(std::launch::async, [&, disk] {
        v1::HeartbeatRequest request;
        request.set_server(disk);
        const auto answer = batcher.Send(*channel_, request, Deadline::After(2min));
        return answer.has_value() ? answer->last_fence() : 0;
      }));
    }
    std::vector<uint64_t> answers;
    answers.reserve(disks);
    for (auto& call : calls) answers.push_back(call.get());
    return answers;
  }

  ManualClock clock_;
  HeartbeatBatcher patient_{kDisks, clock_, /*gather_time=*/1min};
  std::atomic<int> singles_ = 0;
  std::atomic<int> batches_ = 0;
  std::atomic<uint32_t> left_out_ = 0;
  std::atomic<bool> leads_ = true;
  Dispatcher dispatcher_;
  std::unique_ptr<FrameServer> server_;
  std::shared_ptr<Channel> channel_;
};

TEST_F(HeartbeatBatcherTest, AllDisksShareOneCallAndEachGetsItsOwnAnswer) {
  TellVersion(patient_, kLargeMapClusterVersion);
  EXPECT_THAT(Beat(patient_), ElementsAre(1, 2, 3));
  EXPECT_EQ(batches_, 1);
  EXPECT_EQ(singles_, 0);
}

TEST_F(HeartbeatBatcherTest, NothingIsBatchedBeforeTheUpgradeIsFinalized) {
  TellVersion(patient_, kLargeMapClusterVersion - 1);
  EXPECT_THAT(Beat(patient_), ElementsAre(1, 2, 3));
  EXPECT_EQ(batches_, 0);
}

TEST_F(HeartbeatBatcherTest, AHeartbeatThatTheLeaderLeavesOutIsSentAlone) {
  TellVersion(patient_, kLargeMapClusterVersion);
  left_out_ = 2;
  EXPECT_THAT(Beat(patient_), ElementsAre(1, 2, 3));
  EXPECT_EQ(singles_, 1);
}

TEST_F(HeartbeatBatcherTest, ARefusalReachesEveryDisk) {
  TellVersion(patient_, kLargeMapClusterVersion);
  leads_ = false;
  EXPECT_THAT(Beat(patient_), ElementsAre(0, 0, 0));
}

TEST_F(HeartbeatBatcherTest, ADiskThatHangsHoldsUpNoOther) {
  HeartbeatBatcher batcher(kDisks, clock_);
  TellVersion(batcher, kLargeMapClusterVersion);
  EXPECT_THAT(Beat(batcher, kDisks - 1), ElementsAre(1, 2));
  EXPECT_EQ(singles_, 0);
}

TEST_F(HeartbeatBatcherTest, ADiskThatHurriesGoesAloneAndThenFallsIntoStep) {
  HeartbeatBatcher batcher(kDisks, clock_);
  TellVersion(batcher, kLargeMapClusterVersion);
  clock_.Advance(200ms);
  EXPECT_THAT(Beat(batcher, 1), ElementsAre(1));
  EXPECT_EQ(batches_, 0);
  EXPECT_EQ(batcher.UntilNextBeat(), timing::kChunkHeartbeat - 200ms);
}

}  // namespace
}  // namespace cairn
