#include "common/service_notifier.h"

#include <gmock/gmock.h>

#include <vector>

namespace cairn {
namespace {

class ServiceNotifierTest : public testing::Test {
 protected:
  std::vector<std::string> sent_;
  ServiceNotifier notifier_{[this](const std::string& message) { sent_.push_back(message); }};
};

TEST_F(ServiceNotifierTest, AServerWithoutProgressDoesNotFeedTheWatchdog) {
  notifier_.Update({"leader", 1});
  notifier_.Update({"leader", 1});
  notifier_.Update({"follower", 1});
  notifier_.Update({"follower", 2});
  EXPECT_THAT(sent_,
              testing::ElementsAre("STATUS=leader", "WATCHDOG=1", "STATUS=follower", "WATCHDOG=1"));
}

TEST_F(ServiceNotifierTest, AStatusIsOneLine) {
  notifier_.SetStatus("failed\nREADY=1");
  EXPECT_THAT(sent_, testing::ElementsAre("STATUS=failed READY=1"));
}

}  // namespace
}  // namespace cairn
