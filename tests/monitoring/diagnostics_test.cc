#include "monitoring/diagnostics.h"

#include <gmock/gmock.h>

#include "common/backoff.h"
#include "common/logging.h"
#include "tests/monitoring/local_call.h"

namespace cairn::testing {
namespace {

class DiagnosticsTest : public ::testing::Test {
 protected:
  DiagnosticsTest() {
    EXPECT_TRUE(InitLogging({.file = "/dev/null"}).ok());
    diagnostics_.Register(dispatcher_);
  }
  Result<std::string> Ask(v1::Method method, const google::protobuf::MessageLite& request) {
    const auto call = std::make_shared<LocalCall>(request, Payload(), peer_);
    dispatcher_.Dispatch(method, call);
    return call->Await();
  }
  ErrorCode SetLevel(const std::string& level, uint32_t seconds) {
    v1::SetLogLevelRequest request;
    request.set_level(level);
    request.set_seconds(seconds);
    return internal::StatusOf(Ask(v1::ADMIN_SET_LOG_LEVEL, request)).code();
  }
  static bool LogsDebug() { return spdlog::default_logger_raw()->should_log(spdlog::level::debug); }

  Diagnostics diagnostics_{"key = value\n", "info", {[](Scrape&) {}, OkStatus}};
  Dispatcher dispatcher_;
  PeerIdentity peer_;
};

TEST_F(DiagnosticsTest, TheConfiguredLevelReturnsByItself) {
  ASSERT_EQ(SetLevel("debug", 1), ErrorCode::kOk);
  EXPECT_THAT(RecentLog(), ::testing::HasSubstr("log level changed level=debug"));
  const Deadline deadline = Deadline::After(std::chrono::seconds(30));
  for (Backoff backoff; LogsDebug();) ASSERT_TRUE(backoff.Sleep(deadline));
}

TEST_F(DiagnosticsTest, AWrongLevelOrTimeChangesNothing) {
  EXPECT_EQ(SetLevel("loud", 10), ErrorCode::kInvalidArgument);
  EXPECT_EQ(SetLevel("debug", 0), ErrorCode::kInvalidArgument);
  EXPECT_EQ(SetLevel("debug", Diagnostics::kMaxLevelSeconds + 1), ErrorCode::kInvalidArgument);
  EXPECT_FALSE(LogsDebug());
}

TEST_F(DiagnosticsTest, AnOrdinaryUserOfTheHostIsRefused) {
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = 54321;
  EXPECT_EQ(SetLevel("debug", 10), ErrorCode::kPermission);
  EXPECT_FALSE(Ask(v1::ADMIN_GET_DIAGNOSTICS, v1::GetDiagnosticsRequest()).has_value());
}

TEST_F(DiagnosticsTest, TheyHoldConfigurationMetricsAndTheEndOfTheLog) {
  ASSERT_EQ(SetLevel("debug", 600), ErrorCode::kOk);
  for (int line = 0; line < 3000; ++line) LOG_DEBUG("line {}.", line);
  v1::GetDiagnosticsResponse told;
  ASSERT_TRUE(told.ParseFromString(*Ask(v1::ADMIN_GET_DIAGNOSTICS, v1::GetDiagnosticsRequest())));
  EXPECT_EQ(told.configuration(), "key = value\n");
  EXPECT_THAT(told.metrics(), ::testing::HasSubstr("cairn_ready 1"));
  EXPECT_TRUE(told.log().ends_with("line 2999.\n"));
  EXPECT_EQ(told.log().find("line 999."), std::string::npos);
}

}  // namespace
}  // namespace cairn::testing
