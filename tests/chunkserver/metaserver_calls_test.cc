// Heartbeats while metaservers are dead, hang or do not lead.
#include "chunkserver/metaserver_calls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <utility>
#include <vector>

#include "cairn/v1/cluster.pb.h"
#include "rpc/grpc_server.h"
#include "rpc/server.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

// One metaserver as far as heartbeats go. Thread-safe.
class Metaserver {
 public:
  Metaserver() {
    dispatcher_.Handle<v1::HeartbeatRequest, v1::HeartbeatResponse>(
        v1::CLUSTER_HEARTBEAT, [this](const auto& call) {
          ++asked_;
          if (on_asked_) on_asked_();
          if (hangs_) {
            absl::MutexLock lock(&mu_);
            held_.push_back(call);
          } else if (leads_) {
            call.Reply(Response());
          } else {
            call.Fail(Status(ErrorCode::kNotLeader, "does not lead"));
          }
        });
    GrpcServerOptions options;
    options.listen.host = "127.0.0.1";
    options.services = {"cairn.v1.Cluster"};
    auto server = GrpcServer::Start(options, dispatcher_);
    RequireOk(server);
    server_ = std::move(*server);
    address_ = {"127.0.0.1", server_->port(), ""};
  }
  ~Metaserver() { Stop(); }

  // Opens a port for frames, and names it in replies as a metaserver after 0.1 does. Call it before
  // the first heartbeat.
  Metaserver& OfferFrames() {
    frame_dispatcher_.HandleRaw(v1::CLUSTER_HEARTBEAT, [this](std::shared_ptr<ServerCall> call) {
      ++asked_by_frames_;
      if (!drops_frames_) return dispatcher_.Dispatch(v1::CLUSTER_HEARTBEAT, std::move(call));
      absl::MutexLock lock(&mu_);
      dropped_.push_back(std::move(call));
    });
    FrameServerOptions options;
    options.listen.host = "127.0.0.1";
    auto server = FrameServer::Start(options, frame_dispatcher_);
    RequireOk(server);
    frames_ = std::move(*server);
    frames_port_ = frames_->port();
    return *this;
  }
  void DropFrames(bool drops = true) { drops_frames_ = drops; }
  void CloseFrames() { frames_.reset(); }
  int asked_by_frames() const { return asked_by_frames_; }

  void Stop() {
    CloseFrames();
    {
      absl::MutexLock lock(&mu_);
      held_.clear();
      dropped_.clear();
    }
    server_.reset();
  }
  Metaserver& Lead(bool leads = true) {
    leads_ = leads;
    return *this;
  }
  Metaserver& Hang(bool hangs = true) {
    hangs_ = hangs;
    return *this;
  }
  // Runs before the answer; set before the first call.
  void OnAsked(std::function<void()> on_asked) { on_asked_ = std::move(on_asked); }
  const Address& address() const { return address_; }
  int asked() const { return asked_; }

 private:
  v1::HeartbeatResponse Response() const {
    v1::HeartbeatResponse response;
    if (frames_port_ == 0) return response;
    response.set_leader(1);
    v1::MetaserverMember& self = *response.add_metaservers();
    self.set_server(1);
    self.mutable_address()->mutable_frames()->set_host("127.0.0.1");
    self.mutable_address()->mutable_frames()->set_port(frames_port_);
    return response;
  }

  Dispatcher dispatcher_, frame_dispatcher_;
  std::atomic<bool> drops_frames_{false};
  std::atomic<int> asked_by_frames_{0};
  std::atomic<uint16_t> frames_port_{0};
  std::atomic<bool> leads_{false}, hangs_{false};
  std::atomic<int> asked_{0};
  std::function<void()> on_asked_;
  absl::Mutex mu_;
  std::vector<Call<v1::HeartbeatRequest, v1::HeartbeatResponse>> held_ ABSL_GUARDED_BY(mu_);
  std::vector<std::shared_ptr<ServerCall>> dropped_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<FrameServer> frames_;
  std::unique_ptr<GrpcServer> server_;
  Address address_;
};

class MetaserverCallsTest : public testing::Test {
 protected:
  MetaserverCalls& Calls(const std::vector<const Metaserver*>& told) {
    std::vector<Address> addresses;
    for (const Metaserver* metaserver : told) addresses.push_back(metaserver->address());
    calls_ = std::make_unique<MetaserverCalls>(addresses, nullptr, clock_);
    return *calls_;
  }
  Status Beat(Duration limit = 1s) {
    v1::HeartbeatResponse response;
    return calls_->Heartbeat(v1::HeartbeatRequest(), response, Deadline::After(limit));
  }
  static MetaserverCaller::MetaserverList List(const std::vector<const Metaserver*>& members) {
    MetaserverCaller::MetaserverList list;
    for (const Metaserver* metaserver : members) {
      v1::MetaserverMember& member = *list.Add();
      member.set_server(metaserver->address().port);
      v1::Endpoint& grpc = *member.mutable_address()->mutable_grpc();
      grpc.set_host(metaserver->address().host);
      grpc.set_port(metaserver->address().port);
    }
    return list;
  }

  ManualClock clock_;
  Metaserver a_, b_, c_;
  std::unique_ptr<MetaserverCalls> calls_;
};

TEST_F(MetaserverCallsTest, TheOneThatAnsweredIsAskedFirstFromThenOn) {
  Calls({&a_, &b_, &c_});
  c_.Lead();
  ASSERT_TRUE(Beat().ok());
  ASSERT_TRUE(Beat().ok());
  ASSERT_TRUE(Beat().ok());
  EXPECT_EQ(a_.asked(), 1);
  EXPECT_EQ(b_.asked(), 1);
  EXPECT_EQ(c_.asked(), 3);
}

TEST_F(MetaserverCallsTest, AHeartbeatReachesTheLeaderPastOneThatHangsAndOneThatIsDead) {
  Calls({&a_, &b_, &c_});
  a_.Lead();
  ASSERT_TRUE(Beat().ok());
  a_.Hang();
  b_.Stop();
  c_.Lead();
  EXPECT_TRUE(Beat(1s).ok());
}

TEST_F(MetaserverCallsTest, OneThatHungComesLastUntilItAnswersAgain) {
  Calls({&a_, &b_});
  a_.Hang();
  b_.Lead();
  ASSERT_TRUE(Beat().ok());
  EXPECT_EQ(a_.asked(), 1);
  b_.Lead(false);
  a_.Hang(false).Lead();
  const int b_asked = b_.asked();
  ASSERT_TRUE(Beat().ok());
  EXPECT_EQ(b_.asked(), b_asked + 1);
  ASSERT_TRUE(Beat().ok());
  EXPECT_EQ(b_.asked(), b_asked + 1);
}

TEST_F(MetaserverCallsTest, ALeaderThatWasOnlySlowGetsASecondChanceInTheSameCall) {
  Calls({&a_, &b_, &c_});
  a_.Lead().Hang();
  b_.OnAsked([this] { a_.Hang(false); });
  EXPECT_TRUE(Beat(6s).ok());
  EXPECT_EQ(a_.asked(), 2);
}

TEST_F(MetaserverCallsTest, TheRefusalOfAllIsTheAnswer) {
  Calls({&a_, &b_});
  EXPECT_EQ(Beat().code(), ErrorCode::kNotLeader);
}

TEST_F(MetaserverCallsTest, OthersAreAskedOnceTheyWereHeardOf) {
  Calls({&a_});
  c_.Lead();
  EXPECT_FALSE(Beat().ok());
  calls_->Learn(List({&a_, &b_, &c_}));
  EXPECT_TRUE(Beat().ok());
  a_.Stop();
  EXPECT_TRUE(Beat().ok());
  EXPECT_EQ(b_.asked(), 1);
}

TEST_F(MetaserverCallsTest, OneThatLeftTheGroupIsForgottenUnlessItWasTold) {
  Calls({&a_});
  calls_->Learn(List({&a_, &b_}));
  calls_->Learn(List({&c_}));
  EXPECT_FALSE(Beat().ok());
  EXPECT_EQ(a_.asked(), 1);
  EXPECT_EQ(b_.asked(), 0);
  EXPECT_EQ(c_.asked(), 1);
}

TEST_F(MetaserverCallsTest, HeartbeatsGoByFramesOnceTheLeaderIsKnown) {
  Calls({&a_, &b_});
  b_.OfferFrames().Lead();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Beat(20s).ok());
  EXPECT_EQ(b_.asked(), 3);
  EXPECT_EQ(b_.asked_by_frames(), 2);
}

TEST_F(MetaserverCallsTest, TheFramesFollowANewLeaderAtOnce) {
  Calls({&a_, &b_});
  a_.OfferFrames().Lead();
  b_.OfferFrames();
  ASSERT_TRUE(Beat(20s).ok());
  a_.Lead(false);
  b_.Lead();
  ASSERT_TRUE(Beat(20s).ok());
  ASSERT_TRUE(Beat(20s).ok());
  EXPECT_EQ(b_.asked_by_frames(), 1);
}

TEST_F(MetaserverCallsTest, ARefusedHeartbeatDoesNotTurnTheFramesOff) {
  Calls({&a_});
  a_.OfferFrames().Lead();
  ASSERT_TRUE(Beat(20s).ok());
  a_.Lead(false);
  EXPECT_EQ(Beat(20s).code(), ErrorCode::kNotLeader);
  a_.Lead();
  ASSERT_TRUE(Beat(20s).ok());
  EXPECT_EQ(a_.asked_by_frames(), 2);
}

TEST_F(MetaserverCallsTest, ALeaderThatHangsOnBothPortsIsWaitedForOnlyOnce) {
  Calls({&a_, &b_});
  a_.OfferFrames().Lead();
  ASSERT_TRUE(Beat(20s).ok());
  a_.Hang();
  b_.Lead();
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(Beat(8s).ok());
  EXPECT_EQ(a_.asked(), 2);
}

TEST_F(MetaserverCallsTest, NoHeartbeatFailsBecauseThePortForFramesIsClosed) {
  Calls({&a_});
  a_.OfferFrames().Lead().CloseFrames();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Beat(20s).ok());
  EXPECT_EQ(a_.asked(), 3);
}

TEST_F(MetaserverCallsTest, FramesThatGetNoReplyAreTriedAgainOnlyLater) {
  Calls({&a_});
  a_.OfferFrames().Lead().DropFrames();
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(Beat(8s).ok());
  EXPECT_EQ(a_.asked_by_frames(), 1);
  a_.DropFrames(false);
  clock_.Advance(HeartbeatRoute::kRetryAfter);
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(Beat(20s).ok());
  EXPECT_EQ(a_.asked_by_frames(), 2);
}

}  // namespace
}  // namespace cairn
