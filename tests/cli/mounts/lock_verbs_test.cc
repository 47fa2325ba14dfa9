// 'cairn lock'. tests/cluster/coordination/lock_test.py has a mount, and so paths.
#include "tests/cli/fleet_test.h"

namespace cairn {
namespace {

using testing::HasSubstr;

class LockVerbsTest : public FleetTest {
 protected:
  void SetUp() override {
    group_.on_break_lock = [this](const v1::BreakLockRequest& request) {
      asked_ = request;
      v1::BreakLockResponse response;
      response.set_broken(broken_);
      return response;
    };
  }
  v1::LockStatus& Add(uint64_t session, const std::string& host) {
    v1::LockStatus& status = *group_.locks.add_locks();
    status.set_inode(7);
    status.set_path("/db");
    status.set_host(host);
    status.set_mount_point("/mnt");
    status.mutable_lock()->set_session(session);
    status.mutable_lock()->set_last(~0ull);
    return status;
  }

  v1::BreakLockRequest asked_;
  uint32_t broken_ = 1;
};

TEST_F(LockVerbsTest, LsTellsWhoHoldsWhatAndWhoWaits) {
  Add(3, "one").mutable_lock()->set_flock(true);
  v1::LockStatus& second = Add(4, "");
  second.set_waiting(true);
  second.mutable_lock()->set_exclusive(true);
  second.mutable_lock()->set_first(10);
  second.clear_path();
  EXPECT_EQ(Ask({"lock", "ls"}), 0) << err_.str();
  EXPECT_THAT(out_.str(), HasSubstr("/db      flock  shared     all     held"));
  EXPECT_THAT(out_.str(), HasSubstr("one:/mnt  3"));
  EXPECT_THAT(out_.str(), HasSubstr("inode 7  fcntl  exclusive  10-end  waits"));
  EXPECT_THAT(out_.str(), HasSubstr("(gone)    4"));
  EXPECT_EQ(Ask({"lock", "ls", "--json"}), 0);
  EXPECT_THAT(out_.str(), HasSubstr("\"path\":\"/db\""));
}

TEST_F(LockVerbsTest, BreakAsksWhoseIfSeveralMountsHaveSome) {
  Add(3, "one");
  EXPECT_EQ(Ask({"lock", "break", "--inode", "7"}), 0) << err_.str();
  EXPECT_EQ(asked_.inode(), 7u);
  Add(4, "two");
  EXPECT_EQ(Ask({"lock", "break", "--inode", "7"}), 6);
  EXPECT_THAT(err_.str(), HasSubstr("2 mounts hold locks on this file"));
  EXPECT_EQ(Ask({"lock", "break", "--inode", "7", "--session", "4"}), 0);
  EXPECT_EQ(asked_.session(), 4u);
  EXPECT_EQ(Ask({"lock", "break", "--inode", "7", "--session", "4", "--owner", "1f"}), 0);
  EXPECT_EQ(asked_.owner(), 0x1fu);
  EXPECT_EQ(Ask({"lock", "break", "--inode", "7", "--session", "4", "--owner", "me"}), 2);
  EXPECT_EQ(Ask({"lock", "break", "--inode", "7", "--all"}), 0);
  EXPECT_EQ(asked_.session(), 0u);
}

TEST_F(LockVerbsTest, BreakSaysWhenThereIsNothingToBreakOrNoFile) {
  broken_ = 0;
  EXPECT_EQ(Ask({"lock", "break", "--inode", "7"}), 3);
  EXPECT_EQ(Ask({"lock", "break"}), 2);
  EXPECT_EQ(Ask({"lock", "break", "/tmp", "--inode", "7"}), 2);
}

}  // namespace
}  // namespace cairn
