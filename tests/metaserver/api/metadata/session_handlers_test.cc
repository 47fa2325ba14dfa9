#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {

namespace {

class MetadataSessionsTest : public ServiceTest {
 protected:
  Result<v1::RenewSessionResponse> Renew(uint64_t session) {
    v1::RenewSessionRequest request;
    request.set_session(session);
    return Ask<v1::RenewSessionResponse>(v1::METADATA_RENEW_SESSION, request);
  }

  uint64_t session_ = OpenSession("mount");
};

TEST_F(MetadataSessionsTest, ARenewedSessionLivesAndASilentOneEnds) {
  const uint64_t silent = OpenSession("silent");
  const uint64_t inode = Create("x", silent).attributes().inode();
  ASSERT_TRUE(Unlink("x", session_).has_value());
  RunFor(timing::kSessionLife / 2);
  EXPECT_FALSE(Renew(session_)->reclaim());
  RunFor(timing::kSessionLife / 2);
  EXPECT_TRUE(Renew(session_).has_value());
  EXPECT_EQ(CodeOf(Renew(silent)), Code::kUnknownSession);
  // Nobody knows what it wrote: the chunks are looked for.
  EXPECT_THAT(Orphan(inode)->holders(), ::testing::IsEmpty());
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_CREATE, CreateOf("y", silent))),
            Code::kUnknownSession);
}

class HardSessionTest : public MetadataSessionsTest {
 protected:
  HardSessionTest() {
    v1::OpenSessionRequest request;
    request.set_client_id("hard");
    request.set_leases(true);
    request.set_hard(true);
    hard_ = Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request)->session();
    notices_->Listen(SessionId(hard_), {}, {[](const auto&) {}, [] { return false; }});
    inode_ = Create("x", hard_).attributes().inode();
  }
  bool Lives() { return sessions_->IsReclaimed(SessionId(hard_)); }

  uint64_t hard_ = 0;
  uint64_t inode_ = 0;
};

TEST_F(HardSessionTest, ItSurvivesADayOfSilence) {
  RunFor(kHardSessionLife - std::chrono::seconds(1));
  EXPECT_TRUE(Lives());
  RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(Lives());
}

// Containers of one host can have the same host name and mount point.
TEST_F(HardSessionTest, ALaterMountOfTheSamePathEndsItOnlyIfThatOneIsReachable) {
  RunFor(std::chrono::seconds(1));
  v1::OpenSessionRequest request;
  request.set_client_id("later");
  request.set_leases(true);
  request.set_hard(true);
  const SessionId later(
      Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request)->session());
  RunFor(timing::kSessionLife * 2);
  EXPECT_TRUE(Lives());
  notices_->Listen(later, {}, {[](const auto&) {}, [] { return false; }});
  RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(Lives());
}

TEST_F(HardSessionTest, ItEndsWhenASnapshotNeedsItsFile) {
  RunFor(timing::kSessionLife * 2);
  ASSERT_THAT(leases_->AskToSettle({InodeId(inode_)}, {}), ::testing::SizeIs(1));
  RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(Lives());
}

TEST_F(HardSessionTest, ItEndsWhenItsAllowanceIsNeeded) {
  RunFor(timing::kSessionLife * 2);
  notices_->Tick();
  notices_->RecallAllowance(SessionId(hard_), 1);
  RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(Lives());
}

TEST_F(HardSessionTest, WithAFlockItHasTheOrdinaryTimeout) {
  v1::LockRequest request;
  request.set_flock(true);
  *request.mutable_id() = NextId(hard_);
  request.set_inode(inode_);
  request.set_type(v1::LOCK_EXCLUSIVE);
  ASSERT_EQ(CodeOf(Ask<v1::LockResponse>(v1::METADATA_LOCK, request)), Code::kOk);
  RunFor(timing::kSessionLife - std::chrono::seconds(1));
  EXPECT_TRUE(Lives());
  RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(Lives());
}

TEST_F(MetadataSessionsTest, MountsAreToldThatADiskIsNearlyFull) {
  EXPECT_FALSE(Renew(session_)->near_full());
  cluster_.near_full = true;
  EXPECT_TRUE(Renew(session_)->near_full());
  v1::OpenSessionRequest request;
  request.set_client_id("new");
  EXPECT_TRUE(Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request)->near_full());
}

TEST_F(MetadataSessionsTest, KeepsWhatAMountSaysOfServersItCannotReach) {
  v1::RenewSessionRequest request;
  request.set_session(session_);
  request.add_troubles("no way to server 3");
  ASSERT_TRUE(Ask<v1::RenewSessionResponse>(v1::METADATA_RENEW_SESSION, request).has_value());
  EXPECT_EQ(sessions_->Troubles().at(SessionId(session_)).front(), "no way to server 3");
}

TEST_F(MetadataSessionsTest, RuleL5ASilentSessionsFilesAreCutAtTheirSize) {
  const uint64_t silent = OpenSession("silent");
  const uint64_t inode = Create("x", silent).attributes().inode();
  Commit(inode, silent, 100);
  RunFor(timing::kSessionLife);
  const auto entry = Lookup("x");
  EXPECT_EQ(entry->attributes().size(), 100u);
  ASSERT_EQ(entry->file().cuts_size(), 1);
  EXPECT_EQ(entry->file().cuts(0).length(), 100u);
}

TEST_F(MetadataSessionsTest, RuleM8AfterARestartASessionIsAskedWhatItHolds) {
  const uint64_t inode = Create("x", session_).attributes().inode();
  Restart();
  EXPECT_TRUE(Renew(session_)->reclaim());
  EXPECT_EQ(OpenSession("mount", {inode}), session_);
  EXPECT_FALSE(Renew(session_)->reclaim());
  EXPECT_TRUE(Unlink("x", session_)->still_open());
}

TEST_F(MetadataSessionsTest, RuleM8BeforeTheReclaimEverySessionMayHoldWhatIsUnlinked) {
  const uint64_t held = Create("held", session_).attributes().inode();
  const uint64_t closed = Create("closed", session_).attributes().inode();
  Close(closed, session_);
  Restart();
  const uint64_t other = OpenSession("other");
  EXPECT_TRUE(Unlink("held", other)->still_open());
  EXPECT_TRUE(Unlink("closed", other)->still_open());
  OpenSession("mount", {held});
  EXPECT_TRUE(Exists(held));
  EXPECT_FALSE(Exists(closed));  // it names the session, which does not hold it
}

TEST_F(MetadataSessionsTest, ClosingASessionLetsGoOfAllItHeld) {
  const uint64_t inode = Create("x", session_).attributes().inode();
  const uint64_t other = OpenSession("other");
  ASSERT_TRUE(Unlink("x", other).has_value());
  v1::CloseSessionRequest close;
  close.set_session(session_);
  EXPECT_TRUE(Ask<v1::CloseSessionResponse>(v1::METADATA_CLOSE_SESSION, close).has_value());
  EXPECT_THAT(Orphan(inode)->holders(), ::testing::IsEmpty());
  EXPECT_EQ(CodeOf(Renew(session_)), Code::kUnknownSession);
}

TEST_F(MetadataSessionsTest, RuleL1OneThatFellSilentIsShutOutAndOneThatClosedItselfIsNot) {
  const uint64_t closed = OpenSession("closed");
  v1::CloseSessionRequest close;
  close.set_session(closed);
  ASSERT_TRUE(Ask<v1::CloseSessionResponse>(v1::METADATA_CLOSE_SESSION, close).has_value());
  EXPECT_EQ((*admission_->Get())->last_fence, 0u);
  RunFor(timing::kSessionLife);
  const auto admission = *admission_->Get();
  ASSERT_EQ(admission->fences.size(), 1u);
  EXPECT_EQ(admission->fences[0].session(), session_);
}

TEST_F(MetadataSessionsTest, AStoppedMetaserverSaysSo) {
  (void)state_->Stop();
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_CREATE, CreateOf("x", session_))),
            Code::kUnavailable);
}

}  // namespace

}  // namespace cairn::testing
