#include "client/chunks/hedged_read.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

#include "absl/synchronization/notification.h"
#include "common/await.h"
#include "rpc/server.h"

namespace cairn::client {
namespace {

// Three servers, of which the first is the primary. Each answers with its number, fails or is
// silent.
class HedgedReadTest : public ::testing::Test {
 protected:
  static constexpr ErrorCode kSilent = ErrorCode::kCancelled;
  static constexpr Duration kTimeout = std::chrono::seconds(20);

  void Start(std::array<ErrorCode, 3> answers) {
    for (uint32_t number = 1; number <= 3; ++number) {
      Dispatcher& dispatcher = dispatchers_.at(number - 1);
      dispatcher.HandleRaw(v1::CHUNK_READ, [this, number, code = answers.at(number - 1)](
                                               const std::shared_ptr<ServerCall>& call) {
        OnRead(number, code, call);
      });
      FrameServerOptions options;
      options.listen = {"127.0.0.1", 0, ""};
      options.threads = 1;
      options.hello.set_server(number);
      servers_.push_back(FrameServer::Start(options, dispatcher).value());
      const Address address{"127.0.0.1", servers_.back()->port(), ""};
      copies_.push_back(
          {{PgId(7), Epoch(1), ServerId(number), address}, Distance::kFar, number == 1});
    }
  }
  void OnRead(uint32_t number, ErrorCode code, const std::shared_ptr<ServerCall>& call) {
    const absl::MutexLock lock(&mu_);
    asked_ += std::to_string(number);
    if (code == kSilent) {
      held_.push_back(call);
      clock_.Advance(std::chrono::seconds(1));  // Only silence makes a read late.
    } else if (code == ErrorCode::kOk) {
      call->Reply(v1::ReadChunkResponse(), Payload::CopyOf(std::to_string(number)));
    } else {
      call->Fail(Status(code, "no"));
    }
  }
  std::shared_ptr<HedgedRead> MakeRead() {
    v1::ReadChunkRequest request;
    request.set_length(4096);
    std::vector<Copy> copies = copies_;
    balancer_->Rank(copies, RangeOf(request));
    return std::make_shared<HedgedRead>(channels_, balancer_, copies, request, kTimeout,
                                        Deadline::After(kTimeout));
  }
  // Returns the servers that were asked, and forgets them.
  std::string Asked() {
    const absl::MutexLock lock(&mu_);
    return std::exchange(asked_, "");
  }
  static ChannelOptions Options() {
    ChannelOptions options;
    options.connects_in_background = true;
    return options;
  }

  ManualClock clock_;
  std::shared_ptr<ReadBalancer> balancer_ = std::make_shared<ReadBalancer>(clock_);
  absl::Mutex mu_;
  std::string asked_ ABSL_GUARDED_BY(mu_);
  std::array<Dispatcher, 3> dispatchers_;
  std::vector<std::unique_ptr<FrameServer>> servers_;
  std::vector<std::shared_ptr<ServerCall>> held_ ABSL_GUARDED_BY(mu_);
  std::vector<Copy> copies_;
  ChannelPool channels_{Options()};
};

TEST_F(HedgedReadTest, ATimelyAnswerCostsOneRequest) {
  Start({ErrorCode::kOk, ErrorCode::kOk, ErrorCode::kOk});
  for (int i = 0; i < 3; ++i) EXPECT_EQ(MakeRead()->Run().value().payload.view(), "1");
  EXPECT_EQ(Asked(), "111");
}

TEST_F(HedgedReadTest, SilentCopiesAreOvertakenAndNotAskedAgain) {
  Start({kSilent, kSilent, ErrorCode::kOk});
  copies_[1].distance = Distance::kOwnRack;
  EXPECT_EQ(MakeRead()->Run().value().payload.view(), "3");
  EXPECT_EQ(Asked(), "213");
  EXPECT_EQ(MakeRead()->Run().value().payload.view(), "3");
  EXPECT_EQ(Asked(), "3");
}

TEST_F(HedgedReadTest, AReplicasRefusalLeadsStraightToThePrimaryEvenIfNobodyWaits) {
  Start({ErrorCode::kOk, ErrorCode::kNotPrimary, ErrorCode::kNotPrimary});
  copies_[1].distance = Distance::kOwnHost;
  copies_[2].distance = Distance::kOwnRack;
  const auto done = std::make_shared<absl::Notification>();
  MakeRead()->Start([done](const Result<RawReply>&) { done->Notify(); });
  ASSERT_TRUE(AwaitUntil(*done, Deadline::After(kTimeout)));
  EXPECT_EQ(Asked(), "21");
  EXPECT_EQ(MakeRead()->Run().value().payload.view(), "1");
  EXPECT_EQ(Asked(), "1");
}

TEST_F(HedgedReadTest, ADeadPrimaryDelaysNoRead) {
  Start({ErrorCode::kOk, ErrorCode::kOk, ErrorCode::kOk});
  servers_.front()->Stop();
  EXPECT_TRUE(MakeRead()->Run().has_value());
}

TEST_F(HedgedReadTest, ThePrimarysVerdictIsFinal) {
  Start({ErrorCode::kStaleGeneration, ErrorCode::kOk, ErrorCode::kOk});
  EXPECT_EQ(MakeRead()->Run().error().code(), ErrorCode::kStaleGeneration);
  EXPECT_EQ(Asked(), "1");
}

TEST_F(HedgedReadTest, ANewEpochEndsTheWaitForASilentPrimary) {
  Start({kSilent, ErrorCode::kStaleEpoch, ErrorCode::kStaleEpoch});
  EXPECT_EQ(MakeRead()->Run().error().code(), ErrorCode::kStaleEpoch);
}

TEST_F(HedgedReadTest, IfAllFailTheErrorIsThePrimarys) {
  Start({ErrorCode::kUnavailable, ErrorCode::kNotPrimary, ErrorCode::kNotPrimary});
  EXPECT_EQ(MakeRead()->Run().error().code(), ErrorCode::kUnavailable);
  EXPECT_EQ(Asked().size(), 3U);
}

}  // namespace
}  // namespace cairn::client
