#include "rpc/tls.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <thread>

#include "rpc/dial.h"
#include "rpc/listener.h"
#include "tests/common/require.h"
#include "tests/rpc/raw_peer.h"
#include "tests/rpc/rpc_fixture.h"

namespace cairn {
namespace {

using testing::HasSubstr;

TEST(TlsContextTest, AMissingFileIsNamed) {
  TestAuthority authority("a");
  for (std::string TlsFiles::*member : {&TlsFiles::ca, &TlsFiles::certificate, &TlsFiles::key}) {
    TlsFiles files = authority.Issue("x");
    files.*member = "/nowhere/file.pem";
    auto loaded = TlsContext::Load(files);
    ASSERT_FALSE(loaded.has_value());
    EXPECT_EQ(loaded.error().code(), ErrorCode::kNotFound);
    EXPECT_THAT(loaded.error().message(), HasSubstr("/nowhere/file.pem"));
  }
}

TEST(TlsContextTest, AFileThatIsNoPemIsNamed) {
  TestAuthority authority("a");
  TlsFiles files = authority.Issue("x");
  std::ofstream(files.certificate) << "not a certificate";
  auto loaded = TlsContext::Load(files);
  ASSERT_FALSE(loaded.has_value());
  EXPECT_EQ(loaded.error().code(), ErrorCode::kInvalidArgument);
  EXPECT_THAT(loaded.error().message(), HasSubstr(files.certificate));
}

TEST(TlsContextTest, AKeyOfAnotherCertificateIsRefused) {
  TestAuthority authority("a");
  TlsFiles files = authority.Issue("x");
  files.key = authority.Issue("y").key;
  EXPECT_EQ(ErrorOf(TlsContext::Load(files)).code(), ErrorCode::kInvalidArgument);
}

TEST(TlsContextTest, FilesWithAByteOrderMarkAndCrLfLoad) {
  TestAuthority authority("a");
  const TlsFiles files = authority.Issue("x");
  for (const std::string& path : {files.ca, files.certificate, files.key}) {
    std::string text = "\xEF\xBB\xBF";
    std::ifstream lines(path);
    for (std::string line; std::getline(lines, line);) text += line + "\r\n";
    std::ofstream(path) << text;
  }
  const auto loaded = TlsContext::Load(files);
  EXPECT_TRUE(loaded.has_value()) << loaded.error().message();
}

TEST(TlsContextTest, TheExpiryIsThatOfTheAuthorityIfItEndsFirst) {
  TestAuthority authority("a");
  const TlsFiles brief = authority.Issue("x");
  EXPECT_EQ((*TlsContext::Load(brief))->expiry().file(), brief.certificate);
  const TlsFiles lasting = authority.Issue("x", "DNS:cairn", 0, 5000);
  EXPECT_EQ((*TlsContext::Load(lasting))->expiry().file(), lasting.ca);
}

TEST(TlsContextTest, AServerDoesNotStartWithAnotherRole) {
  TestAuthority authority("a");
  const TlsFiles files = authority.Issue("x", "URI:cairn://admin/ann");
  EXPECT_THAT(ErrorOf(TlsContext::LoadAndWatch(files, v1::ROLE_CHUNKSERVER)).message(),
              HasSubstr(files.certificate + " has the role admin"));
}

class TlsTest : public RpcFixture {
 protected:
  TlsTest() : RpcFixture(Carrier::kTls) {}
  void SetUp() override { StartServer(); }

  Status OutcomeWith(std::shared_ptr<const TlsContext> tls) {
    ChannelOptions options = NewChannelOptions();
    options.tls = std::move(tls);
    auto channel = MakeChannel(ServerAddress(), options, poller_);
    auto answer = Ask(*channel, kRecord, "secret");
    return answer.has_value() ? OkStatus() : answer.error();
  }
};

TEST_F(TlsTest, ACertificateOfOurAuthorityIsServed) {
  EXPECT_TRUE(OutcomeWith(authority_.Context("any-name")).ok());
}

TEST_F(TlsTest, AServerOfAnotherAuthorityIsNotTalkedTo) {
  TestAuthority other("other-ca");
  Status outcome = OutcomeWith(other.Context("client-1"));
  EXPECT_EQ(outcome.code(), ErrorCode::kUnauthenticated) << outcome.ToString();
  EXPECT_TRUE(recorded().empty());
}

TEST_F(TlsTest, AClientOfAnotherAuthorityIsRefused) {
  // It trusts our authority, so only the server can refuse.
  TestAuthority other("other-ca");
  TlsFiles files = other.Issue("client-1");
  files.ca = authority_.Issue("x").ca;
  Status outcome = OutcomeWith(*TlsContext::Load(files));
  EXPECT_EQ(outcome.code(), ErrorCode::kUnauthenticated) << outcome.ToString();
  EXPECT_TRUE(recorded().empty());
}

TEST_F(TlsTest, PlainFramesOnATlsPortAreRefusedAndTheServerLivesOn) {
  Status outcome = OutcomeWith(nullptr);
  EXPECT_FALSE(outcome.ok());
  EXPECT_TRUE(recorded().empty());
  EXPECT_TRUE(OutcomeWith(authority_.Context("client-2")).ok());
}

// The test binary leaves SIGPIPE at its default, as a server would: writing to a peer that has gone
// must not end the process.
TEST_F(TlsTest, WritingToAPeerThatIsGoneIsAnErrorNotASignal) {
  int pair[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
  auto stream = Stream::Tls(pair[0], *authority_.Context("x"), Stream::Side::kClient);
  ASSERT_TRUE(stream.has_value());
  close(pair[1]);
  EXPECT_EQ((*stream)->Handshake().state, IoState::kFailed);
  EXPECT_FALSE((*stream)->error().ok());
}

// Both ends of a connection whose client has finished the handshake.
class TlsPairTest : public TlsTest {
 protected:
  void SetUp() override {
    int pair[2];
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    auto client = Stream::Tls(pair[0], *authority_.Context("x"), Stream::Side::kClient);
    auto server = Stream::Tls(pair[1], *authority_.Context("y"), Stream::Side::kServer);
    ASSERT_TRUE(client.has_value() && server.has_value());
    client_end_ = *std::move(client);
    server_end_ = *std::move(server);
    for (int i = 0; i < 10 && client_end_->Handshake().state != IoState::kOk; ++i) {
      (void)server_end_->Read(room_, {});
    }
  }

  std::unique_ptr<Stream> client_end_;
  std::unique_ptr<Stream> server_end_;
  std::array<std::byte, 16> room_{};
};

// A mount that ends closes its sockets; the server's log has nothing to say about that.
TEST_F(TlsPairTest, APeerThatClosesAfterTheHandshakeHasClosedAndNotFailed) {
  ASSERT_EQ(server_end_->Read(room_, {}).state, IoState::kWantRead);
  client_end_.reset();
  EXPECT_EQ(server_end_->Read(room_, {}).state, IoState::kClosed)
      << server_end_->error().ToString();
}

TEST_F(TlsPairTest, AStreamThatHasFailedKeepsACauseAtEveryLaterCall) {
  const iovec piece{room_.data(), 1};
  ASSERT_EQ(client_end_->Write({&piece, 1}).bytes, 1u);
  client_end_.reset();
  // The read that returns the last byte also meets the end of the connection.
  ASSERT_EQ(server_end_->Read(room_, {}).bytes, 1u);
  for (int i = 0; i < 2; ++i) {
    ASSERT_EQ(server_end_->Read(room_, {}).state, IoState::kFailed);
    EXPECT_EQ(server_end_->error().code(), ErrorCode::kUnavailable)
        << server_end_->error().ToString();
    EXPECT_EQ(server_end_->Write({&piece, 1}).state, IoState::kFailed);
  }
}

TEST_F(TlsTest, AClientThatHasGivenUpCostsNoKeyExchange) {
  int pair[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
  auto client = Stream::Tls(pair[0], *authority_.Context("x"), Stream::Side::kClient);
  auto server = Stream::Tls(pair[1], *authority_.Context("y"), Stream::Side::kServer);
  ASSERT_TRUE(client.has_value() && server.has_value());
  ASSERT_EQ((*client)->Handshake().state, IoState::kWantRead);
  ASSERT_EQ(shutdown(pair[0], SHUT_WR), 0);

  EXPECT_EQ((*server)->Handshake().state, IoState::kFailed);
  EXPECT_THAT((*server)->error().message(),
              HasSubstr("closed the connection during the handshake"));
  constexpr ssize_t kAlertBytes = 7;
  std::array<char, 4096> answer{};
  EXPECT_LE(read(pair[0], answer.data(), answer.size()), kAlertBytes);
}

TEST_F(TlsTest, AServerThatIsSlowInEveryHandshakeIsReachedAtALaterAttempt) {
  using namespace std::chrono_literals;
  uint16_t port = 0;
  const int listener = ValueOf(ListenTcp("127.0.0.1", port)).front();
  const auto server_tls = authority_.Context("y");
  std::jthread server([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      if (PollUntil(listener, POLLIN, Deadline::After(10ms)) == 0) continue;
      const int accepted = accept4(listener, nullptr, nullptr, SOCK_NONBLOCK);
      std::this_thread::sleep_for(200ms);
      const auto stream = ValueOf(Stream::Tls(accepted, *server_tls, Stream::Side::kServer));
      while (stream->Handshake().state == IoState::kWantRead && !stop.stop_requested())
        PollUntil(accepted, POLLIN, Deadline::After(10ms));
    }
    close(listener);
  });
  bool has_connected = false;
  ChannelOptions options = NewChannelOptions();
  options.connect_timeout = 50ms;
  options.on_connect = [&](const Address&, const Status& outcome, BootTime) {
    has_connected |= outcome.ok();
  };
  const auto channel = MakeChannel({"127.0.0.1", port, ""}, options, poller_);
  for (const Deadline deadline = Deadline::After(10s); !has_connected && !deadline.Passed();) {
    std::ignore = channel->CallRaw(v1::ADMIN_WHERE, v1::Hello(), {}, deadline);
    std::this_thread::sleep_for(10ms);
  }
  EXPECT_TRUE(has_connected);
}

TEST_F(TlsTest, TlsOnAPlainPortFailsWithinTheDeadline) {
  StopServer();
  options_.tls = nullptr;
  StartServer();
  EXPECT_FALSE(OutcomeWith(authority_.Context("client-1")).ok());
}

}  // namespace
}  // namespace cairn
