#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class MetadataLocksTest : public ServiceTest {
 protected:
  // The requests that the session is told of as decided.
  std::vector<uint64_t> Told(uint64_t session) {
    v1::ListenRequest request;
    request.set_session(session);
    const auto news = *Ask<v1::ListenResponse>(v1::METADATA_LISTEN, request);
    return {news.locks().begin(), news.locks().end()};
  }
  v1::LockRequest LockOf(uint64_t session, uint64_t owner, v1::LockType type, bool wait = true) {
    v1::LockRequest request;
    *request.mutable_id() = NextId(session);
    request.set_inode(file_);
    request.set_type(type);
    request.set_owner(owner);
    request.set_pid(static_cast<uint32_t>(1000 + owner));
    request.set_last(99);
    request.set_wait(wait);
    return request;
  }
  Result<v1::LockResponse> Lock(const v1::LockRequest& request) {
    return Ask<v1::LockResponse>(v1::METADATA_LOCK, request);
  }
  // "granted", "waits" or the error.
  std::string Say(const v1::LockRequest& request) {
    const Result<v1::LockResponse> answer = Lock(request);
    if (!answer) return std::string(ErrorCodeName(answer.error().code()));
    return answer->granted() ? "granted" : "waits";
  }
  // All its numbers so far are answered, as far as the metaserver knows.
  void ForgetNumbers(uint64_t session) {
    v1::LockRequest request = LockOf(session, 99, v1::LOCK_NONE);
    request.mutable_id()->set_lowest_unanswered(request.id().sequence());
    ASSERT_EQ(Say(request), "granted");
  }
  v1::TestLockResponse Test(uint64_t session, uint64_t owner, v1::LockType type) {
    v1::TestLockRequest request;
    request.set_session(session);
    request.set_inode(file_);
    request.set_owner(owner);
    request.set_type(type);
    request.set_last(kDefaultChunkSize);
    return *Ask<v1::TestLockResponse>(v1::METADATA_TEST_LOCK, request);
  }

  const uint64_t mine_ = OpenSession("mine");
  const uint64_t other_ = OpenSession("other");
  const uint64_t file_ = Create("file", mine_).attributes().inode();
};

TEST_F(MetadataLocksTest, WhoeverWaitsIsToldAndAsksAgain) {
  ASSERT_EQ(Say(LockOf(mine_, 1, v1::LOCK_EXCLUSIVE)), "granted");
  const v1::LockRequest wanted = LockOf(other_, 1, v1::LOCK_EXCLUSIVE);
  ASSERT_EQ(Say(wanted), "waits");
  EXPECT_THAT(Told(other_), IsEmpty());
  ASSERT_EQ(Say(LockOf(mine_, 1, v1::LOCK_NONE)), "granted");
  EXPECT_THAT(Told(other_), ElementsAre(wanted.id().sequence()));
  const Result<v1::LockResponse> granted = Lock(wanted);
  EXPECT_TRUE(granted->granted());
  EXPECT_GT(granted->fencing_index(), 0u);
}

TEST_F(MetadataLocksTest, AWaitOutlivesItsNumberAndTheMetaserver) {
  Say(LockOf(mine_, 1, v1::LOCK_EXCLUSIVE));
  const v1::LockRequest wanted = LockOf(other_, 1, v1::LOCK_EXCLUSIVE);
  ASSERT_EQ(Say(wanted), "waits");
  ForgetNumbers(other_);
  EXPECT_EQ(Say(wanted), "waits");
  Restart();
  EXPECT_EQ(Say(wanted), "waits");
  Say(LockOf(mine_, 1, v1::LOCK_NONE));
  const Result<v1::LockResponse> granted = Lock(wanted);
  ASSERT_TRUE(granted.has_value()) << granted.error().ToString();
  EXPECT_TRUE(granted->granted());
  EXPECT_GT(granted->fencing_index(), 0u);
}

TEST_F(MetadataLocksTest, ARequestThatDidNotWaitIsNotRunUnderAnOldNumber) {
  const v1::LockRequest request = LockOf(mine_, 1, v1::LOCK_EXCLUSIVE, /*wait=*/false);
  ForgetNumbers(mine_);
  EXPECT_EQ(Say(request), "stale request");
}

TEST_F(MetadataLocksTest, WhoeverAsksAgainIsLetPastOnesWhoWaitWhileNothingMoves) {
  Say(LockOf(mine_, 1, v1::LOCK_SHARED));
  ASSERT_EQ(Say(LockOf(other_, 1, v1::LOCK_EXCLUSIVE)), "waits");
  const v1::LockRequest reader = LockOf(other_, 2, v1::LOCK_SHARED);
  ASSERT_EQ(Say(reader), "waits");
  EXPECT_EQ(Say(reader), "waits");
  clock_.Advance(std::chrono::seconds(4));
  EXPECT_EQ(Say(reader), "granted");
}

TEST_F(MetadataLocksTest, RuleL8ACancelAnswersWhetherTheLockIsThere) {
  Say(LockOf(mine_, 1, v1::LOCK_EXCLUSIVE));
  const v1::LockRequest wanted = LockOf(other_, 1, v1::LOCK_EXCLUSIVE);
  Say(wanted);
  v1::CancelLockRequest cancel;
  *cancel.mutable_id() = NextId(other_);
  cancel.set_waiting(wanted.id().sequence());
  EXPECT_FALSE(Ask<v1::LockResponse>(v1::METADATA_CANCEL_LOCK, cancel)->granted());
  const v1::LockRequest again = LockOf(other_, 1, v1::LOCK_EXCLUSIVE);
  Say(again);
  Say(LockOf(mine_, 1, v1::LOCK_NONE));
  *cancel.mutable_id() = NextId(other_);
  cancel.set_waiting(again.id().sequence());
  EXPECT_TRUE(Ask<v1::LockResponse>(v1::METADATA_CANCEL_LOCK, cancel)->granted());
}

TEST_F(MetadataLocksTest, TheOneInTheWayIsNamedByItsProcessWithinAMount) {
  Say(LockOf(mine_, 1, v1::LOCK_SHARED));
  EXPECT_EQ(Test(mine_, 1, v1::LOCK_EXCLUSIVE).type(), v1::LOCK_NONE);
  EXPECT_EQ(Test(mine_, 2, v1::LOCK_SHARED).type(), v1::LOCK_NONE);
  const v1::TestLockResponse within = Test(mine_, 2, v1::LOCK_EXCLUSIVE);
  EXPECT_EQ(within.type(), v1::LOCK_SHARED);
  EXPECT_EQ(within.pid(), 1001u);
  EXPECT_EQ(within.last(), 99u);
  EXPECT_EQ(Test(other_, 1, v1::LOCK_EXCLUSIVE).pid(), 0u);
}

TEST_F(MetadataLocksTest, AUsersOwnMountLocksWhatItHasOpenOnly) {
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = 1000;
  const uint64_t users = OpenSession("user's");
  EXPECT_EQ(Say(LockOf(users, 1, v1::LOCK_SHARED)), "not permitted");
  EXPECT_EQ(Say(LockOf(mine_, 1, v1::LOCK_SHARED)), "unknown session");
}

TEST_F(MetadataLocksTest, WhatAMountLeavesBehindPassesOn) {
  Say(LockOf(mine_, 1, v1::LOCK_EXCLUSIVE));
  const v1::LockRequest wanted = LockOf(other_, 1, v1::LOCK_EXCLUSIVE);
  Say(wanted);
  v1::CloseSessionRequest close;
  close.set_session(mine_);
  ASSERT_TRUE(Ask<v1::CloseSessionResponse>(v1::METADATA_CLOSE_SESSION, close).has_value());
  EXPECT_THAT(Told(other_), ElementsAre(wanted.id().sequence()));
  EXPECT_EQ(Say(LockOf(mine_, 1, v1::LOCK_SHARED)), "unknown session");
}

}  // namespace

}  // namespace cairn::testing
