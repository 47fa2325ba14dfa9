// Roles, refusals and reloads, which have to be the same over frames and over gRPC.
#include <gmock/gmock.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "cairn/v1/admin.pb.h"
#include "common/logging.h"
#include "rpc/channel.h"
#include "rpc/grpc_channel.h"
#include "rpc/grpc_server.h"
#include "rpc/poller.h"
#include "rpc/roles.h"
#include "rpc/server.h"
#include "tests/support/test_certificates.h"

namespace cairn {
namespace {

using testing::HasSubstr;

constexpr char kMetaserverNames[] = "DNS:cairn,URI:cairn://metaserver/node1";
constexpr char kAdminNames[] = "URI:cairn://admin/ann";
constexpr std::chrono::seconds kHandshakeTestTime{20};

// It is installed once, before any thread logs.
const auto kCapturedLog = [] {
  auto sink = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);
  spdlog::default_logger()->sinks().push_back(sink);
  return sink;
}();

// The server may write its line after the caller has seen the failure.
bool GetsLogged(const std::string& text) {
  for (const Deadline deadline = Deadline::After(kHandshakeTestTime); !deadline.Passed();) {
    for (const std::string& line : kCapturedLog->last_formatted()) {
      if (line.find(text) != std::string::npos) return true;
    }
    std::this_thread::yield();
  }
  return false;
}

void Overwrite(const TlsFiles& target, const TlsFiles& source) {
  for (const auto file : {&TlsFiles::ca, &TlsFiles::certificate, &TlsFiles::key}) {
    if (target.*file == source.*file) continue;
    std::ofstream(target.*file) << std::ifstream(source.*file).rdbuf();
  }
}

// The parameter is true for gRPC.
class HandshakeTest : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    // The answer travels as an error, so that every outcome is a text.
    dispatcher_.HandleRaw(v1::ADMIN_WHERE, [](const std::shared_ptr<ServerCall>& call) {
      call->Fail(Status::Error(ErrorCode::kNoData, "served {} {}",
                               CertificateRoleName(call->peer().role), call->peer().name));
    });
    Serve(authority_.Issue("node1", kMetaserverNames), v1::ROLE_METASERVER);
  }

  void Serve(const TlsFiles& files, v1::Role use = v1::ROLE_NONE) {
    tls_ = TlsContext::LoadAndWatch(files, use).value();
    FrameServerOptions options;
    options.listen.host = "127.0.0.1";
    options.tls = tls_;
    frames_ = FrameServer::Start(options, dispatcher_).value();
    grpc_ = GrpcServer::Start({options.listen, tls_, {"cairn.v1.Admin"}}, dispatcher_).value();
  }

  Status CallPort(const TlsFiles& files, bool grpc_port) {
    const Address address{"127.0.0.1", grpc_port ? grpc_->port() : frames_->port(), ""};
    const Deadline deadline = Deadline::After(kHandshakeTestTime);
    ChannelOptions options;
    options.tls = TlsContext::Load(files).value();
    const v1::WhereRequest request;
    if (GetParam()) {
      v1::WhereResponse response;
      return GrpcChannel::Make(address, options.tls)
          ->Call("/cairn.v1.Admin/Where", request, response, deadline);
    }
    return internal::StatusOf(
        MakeChannel(address, options, poller_)->CallRaw(v1::ADMIN_WHERE, request, {}, deadline));
  }
  std::string Outcome(const TlsFiles& files) { return CallPort(files, GetParam()).message(); }

  const std::string caller_ = GetParam() ? "by-grpc" : "by-frames";
  TestAuthority authority_{"ours"};
  TestAuthority other_{"other"};
  const TlsFiles admin_ = authority_.Issue(caller_, kAdminNames);
  std::shared_ptr<Poller> poller_ = Poller::Start("test-poller");
  Dispatcher dispatcher_;
  std::shared_ptr<const TlsContext> tls_;
  std::unique_ptr<FrameServer> frames_;
  std::unique_ptr<GrpcServer> grpc_;
};

TEST_P(HandshakeTest, TheHandlerSeesRoleAndName) {
  EXPECT_EQ(Outcome(admin_), "served admin ann");
  EXPECT_EQ(Outcome(authority_.Issue("client-old")), "served none client-old");
}

TEST_P(HandshakeTest, AMethodOfAnotherRoleIsRefused) {
  const std::string why = "the client certificate \"" + caller_ + "\" may not call ADMIN_WHERE";
  EXPECT_THAT(Outcome(authority_.Issue("x", "URI:cairn://client/" + caller_)), HasSubstr(why));
  EXPECT_TRUE(GetsLogged(why));
}

TEST_P(HandshakeTest, BothSidesSayWhyACertificateIsRefused) {
  TlsFiles foreign = other_.Issue(caller_, kAdminNames);
  foreign.ca = admin_.ca;
  const std::vector<std::pair<TlsFiles, std::string>> cases = {
      {authority_.Issue(caller_, kAdminNames, -2, -1), " expired on "},
      {authority_.Issue(caller_, kAdminNames, 1, 2), " is not valid before "},
      {foreign, " is not signed by the CA in " + admin_.ca}};
  for (const auto& [files, why] : cases) {
    const Status status = CallPort(files, GetParam());
    EXPECT_EQ(status.code(), ErrorCode::kUnauthenticated);
    EXPECT_THAT(status.message(), HasSubstr(files.certificate + why));
    EXPECT_TRUE(GetsLogged(fmt::format("the peer's certificate \"{}\"{}", caller_, why))) << why;
  }
}

TEST_P(HandshakeTest, BothSidesSayThatTheServerIsNotTrusted) {
  const TlsFiles files = other_.Issue(caller_, kAdminNames);
  EXPECT_THAT(Outcome(files), HasSubstr("\"node1\" is not signed by the CA in " + files.ca));
  EXPECT_TRUE(GetsLogged("the peer refuses the certificate " + tls_->files().certificate));
}

TEST_P(HandshakeTest, AServerWithAClientCertificateIsNotTalkedTo) {
  Serve(authority_.Issue("web", "URI:cairn://client/web"));
  EXPECT_THAT(Outcome(admin_), HasSubstr("\"web\" has the wrong role"));
}

TEST_P(HandshakeTest, TheWrongPortIsExplained) {
  const Status status = CallPort(admin_, !GetParam());
  EXPECT_EQ(status.code(), ErrorCode::kWrongPort);
  EXPECT_THAT(status.message(), HasSubstr(std::string(kPortsExplained)));
}

TEST_P(HandshakeTest, NewConnectionsUseReloadedFiles) {
  ASSERT_EQ(Outcome(admin_), "served admin ann");
  Overwrite(tls_->files(), other_.Issue("node1", kMetaserverNames));
  ASSERT_TRUE(tls_->Reload().ok());
  EXPECT_EQ(Outcome(other_.Issue("x", kAdminNames)), "served admin ann");
  EXPECT_EQ(CallPort(admin_, GetParam()).code(), ErrorCode::kUnauthenticated);
}

TEST_P(HandshakeTest, BadNewFilesLeaveTheOldOnesInUse) {
  TlsFiles mismatched = authority_.Issue("node1", kMetaserverNames);
  mismatched.key = admin_.key;
  const TlsFiles truncated = authority_.Issue("node1", kMetaserverNames);
  std::filesystem::resize_file(truncated.certificate, 200);
  for (const TlsFiles& bad : {mismatched, truncated, admin_, authority_.Issue("node1"),
                              authority_.Issue("node1", kMetaserverNames, -2, -1)}) {
    Overwrite(tls_->files(), bad);
    EXPECT_THAT(tls_->Reload().message(), HasSubstr(tls_->files().certificate));
    EXPECT_EQ(Outcome(admin_), "served admin ann");
  }
}

INSTANTIATE_TEST_SUITE_P(FramesAndGrpc, HandshakeTest, testing::Bool());

}  // namespace
}  // namespace cairn
