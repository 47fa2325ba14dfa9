// Taking a snapshot while mounts write: the pause, the gate, and recalls that end no session.
#include "tests/metaserver/api/metadata/snapshot_service_test.h"

namespace cairn::testing {
namespace {

using namespace std::chrono_literals;
using SnapshotTakerTest = SnapshotServiceTest;

TEST_F(SnapshotTakerTest, AnIdleTreeTakesTwoEntriesAndNoTime) {
  const size_t entries = entries_.size();
  const Call take = SendTake("a");
  Pass({});
  EXPECT_EQ(take->Answer<v1::SnapshotInfo>()->name(), "a");
  EXPECT_EQ(entries_.size(), entries + 2);
}

TEST_F(SnapshotTakerTest, RuleS2AWriterFlushesBeforeAndGetsANewTopAfter) {
  const v1::EntryResponse file = Write("f");
  const Call take = SendTake("a");
  Pass({});
  const Call lease = SendExtend(file);
  const Call create = SendCreate("g", tree_, mount_);
  EXPECT_TRUE(SendCreate("outside", 1, other_)->answered());
  EXPECT_TRUE(SendExtend(file, /*flushes=*/true)->answered());
  Commit(file.attributes().inode(), mount_, 9000);
  Pass(100ms);
  EXPECT_FALSE(lease->answered() || create->answered());
  EXPECT_EQ(Era(), 0u);

  ASSERT_EQ(CodeOf(Await<v1::SnapshotInfo>(take)), Code::kOk);
  EXPECT_EQ(Find(TopOf("a"), "f")->attributes().size(), 9000u);
  EXPECT_EQ(CodeOf(Find(TopOf("a"), "g")), Code::kNotFound);
  EXPECT_EQ(ClaimsIn(create->Answer<v1::EntryResponse>()->token()).era(), 1u);
  const v1::EntryResponse after = *lease->Answer<v1::EntryResponse>();
  EXPECT_EQ(after.file().generation(), 1u);
  EXPECT_EQ(ClaimsIn(after.token()).top(), after.file().layers().top());
  EXPECT_EQ(ClaimsIn(after.token()).bases(0).id(), file.attributes().inode());
}

TEST_F(SnapshotTakerTest, RuleS2ALeaseThatIsOnItsWayThroughTheLogIsRecalledToo) {
  log_->Hold();
  SendCreate("f", tree_, mount_);
  const Call take = SendTake("a");
  Pass({});
  log_->Release();
  Pass(100ms);
  EXPECT_EQ(Era(), 0u);
  EXPECT_EQ(recalls_[mount_].size(), 1u);
  EXPECT_EQ(CodeOf(Await<v1::SnapshotInfo>(take)), Code::kOk);
}

TEST_F(SnapshotTakerTest, ASlowWriterHoldsOthersUpForLessThanTwoSeconds) {
  Write("f");
  const Call take = SendTake("a");
  Pass({});
  const Call create = SendCreate("g", tree_, mount_);
  Pass(kFirstPause);
  EXPECT_TRUE(create->answered());
  EXPECT_EQ(CodeOf(Await<v1::SnapshotInfo>(take)), Code::kOk);
}

TEST_F(SnapshotTakerTest, ASilentWriterIsNamedAndKeepsItsSession) {
  Write("f");
  silent_.insert(mount_);
  const Status failure = Await<v1::SnapshotInfo>(SendTake("a")).error();
  EXPECT_EQ(failure.code(), Code::kTextBusy);
  EXPECT_THAT(failure.message(), ::testing::HasSubstr(fmt::format("{}", SessionId(mount_))));
  Pass(2 * timing::kRecall);
  EXPECT_TRUE(Lives(mount_));
  EXPECT_TRUE(SendCreate("g", MakeDirectory("inner", tree_), other_)->answered());
}

TEST_F(SnapshotTakerTest, AWriterThatHasJustResumedGetsTimeToListenWhileOthersGoOn) {
  Write("f");
  silent_.insert(mount_);
  Pass(timing::kMountLeaseEnded);
  const Call take = SendTake("a");
  Pass({});
  EXPECT_TRUE(SendCreate("g", MakeDirectory("inner", tree_), other_)->answered());
  Pass(200ms);
  silent_.clear();
  EXPECT_EQ(CodeOf(Await<v1::SnapshotInfo>(take)), Code::kOk);
}

TEST_F(SnapshotTakerTest, ASilentDelegateKeepsItsSessionUntilAnotherMountNeedsItsDirectory) {
  ASSERT_EQ(Submit(Acquisition(tree_))->granted_size(), 1);
  silent_.insert(mount_);
  EXPECT_EQ(Take("a"), Code::kTextBusy);
  Pass(2 * timing::kRecall);
  EXPECT_TRUE(Lives(mount_));
  SendCreate("g", tree_, other_);
  Pass(timing::kRecall);
  EXPECT_FALSE(Lives(mount_));
}

TEST_F(SnapshotTakerTest, AReaderThatNeverAnswersKeepsItsSession) {
  ASSERT_EQ(Find(1, "tree", other_)->lease(), v1::LEASE_READ);
  const Call take = SendTake("a");
  for (int i = 0; i < 70; ++i) Pass(1s);
  EXPECT_EQ(CodeOf(take->Answer<v1::SnapshotInfo>()), Code::kIoError);
  EXPECT_TRUE(Lives(other_));
  silent_.insert(other_);
  EXPECT_EQ(Take("a"), Code::kOk);
}

TEST_F(SnapshotTakerTest, RuleS4ItIsShownAndDelegationsAreGrantedOnlyAfterTheDisksHaveFollowed) {
  const uint64_t inner = MakeDirectory("inner", tree_);
  eras_.are_late = true;
  const Call take = SendTake("a", 0, /*nonce=*/7);
  Pass(1s);
  const Call retry = SendTake("a", 0, /*nonce=*/7);
  EXPECT_EQ(CodeOf(Find(tree_, ".snapshots")), Code::kNotFound);
  EXPECT_EQ(Submit(Acquisition(inner))->granted_size(), 0);
  EXPECT_EQ(Submit(Acquisition(MakeDirectory("outside")))->granted_size(), 0);
  eras_.CatchUp();
  EXPECT_EQ(CodeOf(Await<v1::SnapshotInfo>(take)), Code::kOk);
  EXPECT_EQ(CodeOf(Await<v1::SnapshotInfo>(retry)), Code::kOk);
  EXPECT_EQ(Submit(Acquisition(inner))->granted_size(), 1);
  EXPECT_EQ(Submit(Acquisition(tree_))->granted_size(), 0);
  EXPECT_EQ(Era(), 1u);
}

TEST_F(SnapshotTakerTest, RuleS4APowerCutBeforeTheSyncRemovesIt) {
  eras_.have_lost_power = true;
  EXPECT_EQ(Take("a"), Code::kIoError);
  EXPECT_EQ(List().snapshots_size(), 0);
  EXPECT_EQ(List().removing(), 1u);
}

TEST_F(SnapshotTakerTest, RuleS2ANewLeaderFinishesItAndTellsNoRecalledWriterThatItMayWrite) {
  const uint64_t inode = Write("f").attributes().inode();
  eras_.are_late = true;
  SendTake("a", 0, /*nonce=*/7);
  for (int i = 0; i < 3; ++i) Pass(10ms, /*answers=*/true);
  ASSERT_EQ(Era(), 1u);
  ChangeLeader();
  EXPECT_EQ(leases_->ModeOf(SessionId(mount_), InodeId(inode)), v1::LEASE_READ);
  eras_.CatchUp();
  EXPECT_EQ(CodeOf(Await<v1::SnapshotInfo>(SendTake("a", 0, /*nonce=*/7))), Code::kOk);
  EXPECT_EQ(Era(), 1u);
}

TEST_F(SnapshotTakerTest, TreesThatAreQuietTogetherShareAnEra) {
  const uint64_t first = tree_;
  const Call one = SendTake("a");
  tree_ = MakeDirectory("second");
  EXPECT_EQ(Take("a"), Code::kOk);
  tree_ = first;
  EXPECT_EQ(List().snapshots_size(), 1);
  EXPECT_EQ(Era(), 1u);
}

}  // namespace
}  // namespace cairn::testing
