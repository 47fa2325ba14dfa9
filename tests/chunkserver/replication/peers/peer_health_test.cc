#include "chunkserver/replication/peers/peer_health.h"

#include <gtest/gtest.h>

#include <vector>

#include "absl/synchronization/notification.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class RecordedReports final : public ClusterReports {
 public:
  Status ActivateGroup(PgId, Epoch, const std::vector<ServerId>&) override { return OkStatus(); }
  void ReportMember(PgId, Epoch, ServerId, v1::MemberFault fault, const std::string&) override {
    absl::MutexLock lock(&mu_);
    faults_.push_back(fault);
  }
  Status MemberSynced(PgId, Epoch, ServerId, Incarnation, uint64_t) override { return OkStatus(); }
  std::vector<v1::MemberFault> faults() {
    absl::MutexLock lock(&mu_);
    return faults_;
  }

 private:
  absl::Mutex mu_;
  std::vector<v1::MemberFault> faults_ ABSL_GUARDED_BY(mu_);
};

class PeerHealthTest : public testing::Test {
 protected:
  void Fail(ErrorCode code) { health_.Failed(group_, Epoch(1), kB, Status(code, "")); }
  ManualClock clock_;
  GroupTable table_{clock_};
  PlacementGroup group_{kGroup, table_};
  RecordedReports reports_;
  ThreadPool workers_{"test", 1};
  Network network_;
  InProcessPeers peers_{network_, kA};
  SystemClock disk_clock_;
  DiskQueue disk_queue_{disk_clock_, DiskQueue::kMinDepth};
  PeerHealth health_{reports_, peers_, workers_, disk_queue_};
};

TEST_F(PeerHealthTest, ThePatienceFollowsTheLongestRecentLatency) {
  health_.NoteLatency(std::chrono::milliseconds(5));
  EXPECT_EQ(health_.PatienceWith(kB), PeerHealth::kMinPatience);
  health_.NoteLatency(std::chrono::milliseconds(500));
  health_.NoteLatency(std::chrono::milliseconds(5));
  EXPECT_EQ(health_.PatienceWith(kB), std::chrono::seconds(4));
  health_.NoteLatency(std::chrono::seconds(3));
  EXPECT_EQ(health_.PatienceWith(kB), PeerHealth::kMaxPatience);
}

TEST_F(PeerHealthTest, AMemberThatSaysItCannotIsReportedAtOnceAndNotAgainAtOnce) {
  Fail(ErrorCode::kCorruption);
  Fail(ErrorCode::kCorruption);
  ASSERT_TRUE(Eventually([&] { return !reports_.faults().empty(); }));
  EXPECT_EQ(reports_.faults(), std::vector<v1::MemberFault>{v1::FAULT_ANSWERED_ERROR});
  EXPECT_FALSE(health_.WasUnreachable(kB));
}

TEST_F(PeerHealthTest, AMemberOutOfReachIsAvoidedAtOnceButReportedOnlyAfterAWhile) {
  Fail(ErrorCode::kUnavailable);
  EXPECT_TRUE(health_.WasUnreachable(kB));
  health_.Answered(group_, kB);
  EXPECT_FALSE(health_.WasUnreachable(kB));
  Fail(ErrorCode::kUnavailable);
  EXPECT_TRUE(reports_.faults().empty());
  ASSERT_TRUE(Eventually([&] {
    Fail(ErrorCode::kUnavailable);
    return !reports_.faults().empty();
  }));
  EXPECT_EQ(reports_.faults()[0], v1::FAULT_UNREACHABLE);
}

TEST_F(PeerHealthTest, AMemberWhoseMapIsBehindIsNotTakenForUnreachable) {
  Fail(ErrorCode::kStaleEpoch);
  EXPECT_FALSE(health_.WasUnreachable(kB));
  EXPECT_TRUE(reports_.faults().empty());
}

TEST_F(PeerHealthTest, AMemberWithoutRoomIsFullAndHasTimeToMakeRoom) {
  health_.NoteSpace(kB, uint64_t{1} << 40, false);
  Fail(ErrorCode::kNoSpace);
  EXPECT_TRUE(health_.IsFull(kB));
  EXPECT_FALSE(health_.WasUnreachable(kB));
  absl::Notification idle;
  workers_.Submit([&] { idle.Notify(); });
  idle.WaitForNotification();
  EXPECT_TRUE(reports_.faults().empty());
}

TEST_F(PeerHealthTest, AFullMemberIsAskedForItsRoomOnceASecond) {
  EXPECT_FALSE(health_.IsFull(kB));
  health_.NoteSpace(kB, 0, true);
  EXPECT_TRUE(health_.IsFull(kB));
  EXPECT_FALSE(health_.ShouldAskSpace(kB));
  ASSERT_TRUE(Eventually([&] { return health_.ShouldAskSpace(kB); }));
  EXPECT_FALSE(health_.ShouldAskSpace(kB));
  health_.NoteSpace(kB, 1, true);
  EXPECT_FALSE(health_.IsFull(kB));
}

TEST_F(PeerHealthTest, AMemberIsNearlyFullAsItSaysItself) {
  EXPECT_FALSE(health_.IsNearFull(kB));
  health_.NoteSpace(kB, 1000, true);
  EXPECT_TRUE(health_.IsNearFull(kB));
  health_.NoteSpace(kB, 1000, false);
  EXPECT_FALSE(health_.IsNearFull(kB));
  Fail(ErrorCode::kNoSpace);
  EXPECT_TRUE(health_.IsNearFull(kB));
}

}  // namespace
}  // namespace cairn
