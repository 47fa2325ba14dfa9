// Which synced appends return without a commit (rule L5).
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class SyncedAppendsTest : public MountTest {
 protected:
  using MountTest::MountTest;

  void SetUp() override {
    MountTest::SetUp();
    MountWithoutDelegations();
    cluster_.chunks().RecordAppends(true);
    file_ = Create("log");
    AppendAndSync(5000);
    ASSERT_EQ(SizeAtServer(), size_);
  }
  void TearDown() override {
    cluster_.script().Clear();
    mount_->Release(std::move(file_));
    MountTest::TearDown();
  }
  void AppendAndSync(size_t bytes) {
    RequireOk(Write(file_, size_, Pattern(bytes)));
    size_ += bytes;
    RequireOk(mount_->Fsync(file_));
  }

  OpenFilePtr file_;
  uint64_t size_ = 0;
};

TEST_F(SyncedAppendsTest, AnAppendIsOneCallAndOnlyTheTimerCommits) {
  cluster_.script().ForgetEvents();
  const BootTime began = SystemClock().Now();
  for (int i = 0; i < 200; ++i) AppendAndSync(100);
  const auto timers =
      1 + static_cast<uint64_t>((SystemClock().Now() - began) / (timing::kFlushDelay / 4));
  EXPECT_EQ(cluster_.script().Count(v1::CHUNK_WRITE), 200u);
  EXPECT_LE(cluster_.script().Count(v1::CHUNK_SYNC), timers);
  EXPECT_LE(cluster_.script().Count(v1::METADATA_COMMIT_WRITE), timers);
  EXPECT_EQ(ValueOf(MountAnother()->GetAttributes(inode_)).attributes.st_size, 25'000);
}

TEST_F(SyncedAppendsTest, RuleL5AnAppendInANewChunkIsCommitted) {
  AppendAndSync(kMinChunkSize - size_);
  AppendAndSync(1);
  EXPECT_EQ(SizeAtServer(), size_);
}

TEST_F(SyncedAppendsTest, RuleL5AnAppendThatTheServersDidNotRecordIsCommitted) {
  AppendAndSync(100);
  cluster_.chunks().RecordAppends(false);
  AppendAndSync(100);
  EXPECT_EQ(SizeAtServer(), size_);
}

TEST_F(SyncedAppendsTest, RuleL5ARecordFromBeforeATruncationCoversNothing) {
  AppendAndSync(3000);
  Truncate(size_ = 5000);
  cluster_.chunks().RecordAppends(false);
  AppendAndSync(100);
  EXPECT_EQ(SizeAtServer(), size_);
}

TEST_F(SyncedAppendsTest, RuleL5TheFirstAppendOfEachWriteIntentIsCommitted) {
  AppendAndSync(100);
  Close(std::move(file_));
  CloseAtServer();
  file_ = Open(inode_).file;
  AppendAndSync(100);
  EXPECT_EQ(SizeAtServer(), size_);
}

TEST_F(SyncedAppendsTest, AWriteBehindAGapIsCommitted) {
  size_ += 10'000;
  AppendAndSync(100);
  EXPECT_EQ(SizeAtServer(), size_);
}

TEST_F(SyncedAppendsTest, RuleL5AnAppendSurvivesARefusedCommit) {
  AppendAndSync(100);
  cluster_.script().Add({v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kAccessDenied, "scripted")});
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return SizeAtServer() == size_; }));
}

class SyncedAppendsAtVersion3Test : public SyncedAppendsTest {
 protected:
  SyncedAppendsAtVersion3Test() : SyncedAppendsTest({.cluster_version = 3}) {}
};

TEST_F(SyncedAppendsAtVersion3Test, EveryAppendIsCommitted) {
  AppendAndSync(100);
  EXPECT_EQ(SizeAtServer(), size_);
}

}  // namespace
}  // namespace cairn::testing
