#include "common/syslog_sink.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>

#include "common/clock.h"
#include "common/descriptor.h"
#include "common/logging.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

class SyslogSinkTest : public ::testing::Test {
 protected:
  SyslogSinkTest() { EXPECT_THAT(InitLogging({.name = "mount", .syslog = path_}), IsOk()); }
  ~SyslogSinkTest() override { EXPECT_THAT(InitLogging({.name = "test"}), IsOk()); }

  void StartDaemon() {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path_.copy(address.sun_path, sizeof(address.sun_path) - 1);
    ASSERT_EQ(::bind(daemon_.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  }
  std::string NextLine() {
    std::array<char, 256> line{};
    const ssize_t size = ::recv(daemon_.get(), line.data(), line.size(), MSG_DONTWAIT);
    return {line.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))};
  }

  TemporaryDirectory directory_;
  const std::string path_ = directory_ / "log";
  const Descriptor daemon_{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
};

TEST_F(SyslogSinkTest, ADaemonThatStartsLaterGetsLinesWithPriorityAndProcess) {
  LOG_ERROR("nobody listens");
  StartDaemon();
  LOG_ERROR("data lost inode={}", 7);
  LOG_INFO("mounted");
  EXPECT_EQ(NextLine(), fmt::format("<27>mount[{}]: data lost inode=7", ::getpid()));
  EXPECT_EQ(NextLine(), fmt::format("<30>mount[{}]: mounted", ::getpid()));
}

TEST_F(SyslogSinkTest, ADaemonThatHangsHoldsTheCallerUpOnlyOnce) {
  StartDaemon();
  const Deadline deadline = Deadline::After(std::chrono::seconds(20));
  for (int i = 0; i < 5000 && !deadline.Passed(); ++i) LOG_WARN("line {}", i);
  EXPECT_FALSE(deadline.Passed());
}

}  // namespace
}  // namespace cairn
