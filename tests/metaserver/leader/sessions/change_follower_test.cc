#include "metaserver/leader/sessions/change_follower.h"

#include <sys/stat.h>

#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {
namespace {

class ChangeFollowerTest : public ServiceTest {
 protected:
  SessionId OpenMount() {
    v1::OpenSessionRequest request;
    request.set_client_id("mount");
    request.set_leases(true);
    return SessionId(Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request)->session());
  }
  // No handler takes part in these commands.
  InodeId ApplyCreate(const std::string& name, SessionId session, int flags) {
    return InodeId(
        state_->ProposeAndWait(CommandOf(CreateOf(name, session.value, flags)))->inode());
  }
};

TEST_F(ChangeFollowerTest, RuleC11TheMakerOfAFileHoldsItAndMayWriteIt) {
  const SessionId session = OpenMount();
  const InodeId written = ApplyCreate("written", session, O_WRONLY);
  const InodeId read = ApplyCreate("read", session, O_RDONLY);
  EXPECT_TRUE(sessions_->MayHold(session, written));
  EXPECT_TRUE(sessions_->MayHold(session, read));
  EXPECT_EQ(leases_->ModeOf(session, written), v1::LEASE_WRITE);
  EXPECT_EQ(leases_->ModeOf(session, read), v1::LEASE_NONE);
}

TEST_F(ChangeFollowerTest, AMetaserverThatDoesNotLeadKnowsRemovedDirectoriesToo) {
  ChangeFollower follower(*state_, *sessions_, *leases_);
  v1::MakeDirectoryRequest make;
  make.set_parent(kRootInode.value);
  make.set_name("d");
  make.set_mode(0750);
  const InodeId directory(state_->ProposeAndWait(CommandOf(make))->inode());
  EXPECT_FALSE(follower.removed().Find(directory));
  v1::RemoveDirectoryRequest remove;
  remove.set_parent(kRootInode.value);
  remove.set_name("d");
  ASSERT_EQ(state_->ProposeAndWait(CommandOf(remove))->code(), 0u);
  EXPECT_EQ(follower.removed().Find(directory).value().mode(), S_IFDIR | 0750u);
}

}  // namespace
}  // namespace cairn::testing
