#include "metaserver/api/admin/lock_admin.h"

#include "tests/metaserver/leader/disks/fake_call.h"
#include "tests/metaserver/leader/disks/locked_cluster.h"

namespace cairn {
namespace {

class LockAdminTest : public LockedCluster {
 protected:
  LockAdminTest() {
    RegisterLockAdmin(
        dispatcher_,
        {.state = &state_,
         .tell = [this](const v1::Outcome& outcome) { woken_ += outcome.woken_size() / 2; },
         .shut_out =
             [this](SessionId session, const auto& done) {
               ShutOut(session.value);
               done(OkStatus());
             }});
  }
  Status Evict(uint64_t session) {
    v1::EvictSessionRequest request;
    request.set_session(session);
    return internal::StatusOf(
        Ask<v1::EvictSessionResponse>(dispatcher_, v1::ADMIN_EVICT_SESSION, request));
  }

  Dispatcher dispatcher_;
  int woken_ = 0;
};

TEST_F(LockAdminTest, ABrokenLockPassesOnAtOnce) {
  Lock(OpenSession("holder"), 7);
  Lock(OpenSession("next"), 7);
  v1::BreakLockRequest request;
  EXPECT_THAT(
      internal::StatusOf(Ask<v1::BreakLockResponse>(dispatcher_, v1::ADMIN_BREAK_LOCK, request)),
      StatusIs(ErrorCode::kInvalidArgument));
  request.set_inode(7);
  const auto broken = Ask<v1::BreakLockResponse>(dispatcher_, v1::ADMIN_BREAK_LOCK, request);
  ASSERT_THAT(internal::StatusOf(broken), IsOk());
  EXPECT_EQ(broken->broken(), 1u);
  EXPECT_EQ(woken_, 1);
  const auto left =
      Ask<v1::ListLocksResponse>(dispatcher_, v1::ADMIN_LIST_LOCKS, v1::ListLocksRequest());
  ASSERT_EQ(left->locks_size(), 1);
  EXPECT_EQ(left->locks(0).host(), "next");
}

TEST_F(LockAdminTest, OnlyAMountThatIsThereCanBeEvicted) {
  const uint64_t session = OpenSession("mount");
  EXPECT_THAT(Evict(session), IsOk());
  EXPECT_EQ(state_.State().next_fence(), 1u);
  EXPECT_THAT(Evict(session), StatusIs(ErrorCode::kNotFound));
}

}  // namespace
}  // namespace cairn
