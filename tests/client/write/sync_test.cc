// What an fsync and an fdatasync send, and what they may leave to the timer.
#include <atomic>
#include <thread>

#include "client/metadata/conversions.h"
#include "tests/client/fake_kernel.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class SyncTest : public MountTest {
 protected:
  void SetUp() override {
    MountTest::SetUp();
    file_ = Create("a");
    ASSERT_TRUE(Write(file_, 0, Pattern(size_t{8} * kBlockSize)).ok());
    ASSERT_TRUE(mount_->Fsync(file_).ok());
    syncs_before_ = cluster_.script().Count(v1::CHUNK_SYNC);
  }
  void TearDown() override {
    file_.reset();
    MountTest::TearDown();
  }
  // An fsync that waited for a commit would now run into the mount's timeout.
  void HoldCommits() {
    cluster_.script().Add({v1::METADATA_COMMIT_WRITE, OkStatus(), true, true, 1000});
  }
  uint64_t Syncs() { return cluster_.script().Count(v1::CHUNK_SYNC) - syncs_before_; }
  WallTime TimeAtServer() {
    return client::FromTime(cluster_.metadata().Inode(inode_).attributes().modify_time());
  }

  OpenFilePtr file_;
  uint64_t syncs_before_ = 0;
};

TEST_F(SyncTest, AnFdatasyncOfOneOverwriteIsOneFrameAndNoCommit) {
  HoldCommits();
  const uint64_t writes = cluster_.chunks().writes_run();
  constexpr uint64_t kRounds = 20;
  for (uint64_t round = 0; round < kRounds; ++round) {
    ASSERT_TRUE(Write(file_, 100, "new").ok());
    ASSERT_TRUE(mount_->Fdatasync(file_).ok());
    ASSERT_TRUE(cluster_.chunks().AllSynced(inode_.value));
  }
  EXPECT_EQ(cluster_.chunks().writes_run() - writes, kRounds);
  EXPECT_LT(Syncs(), kRounds / 2);  // The timer may send a write before its fdatasync does.
}

TEST_F(SyncTest, TheTimeOfAnOverwriteIsCommittedLater) {
  const WallTime before = TimeAtServer();
  ASSERT_TRUE(Write(file_, 100, "new").ok());
  ASSERT_TRUE(mount_->Fdatasync(file_).ok());
  EXPECT_TRUE(Within(std::chrono::seconds(30), [&] { return TimeAtServer() > before; }));
}

TEST_F(SyncTest, AnFsyncCommitsAMuchNewerTime) {
  AttributeChanges old;
  old.modify_time = WallTime{5, 0};
  ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, old).has_value());
  ASSERT_TRUE(Write(file_, 100, "new").ok());
  ASSERT_TRUE(mount_->Fsync(file_).ok());
  EXPECT_GT(TimeAtServer().seconds, 5);
}

TEST_F(SyncTest, AfterAnFsyncTheCommittedTimeIsLessThanTenMillisecondsBehind) {
  const auto since_epoch = [](const WallTime& time) {
    return std::chrono::seconds(time.seconds) + std::chrono::nanoseconds(time.nanoseconds);
  };
  const auto end = since_epoch(TimeAtServer()) + std::chrono::milliseconds(100);
  for (std::chrono::nanoseconds written{}; written < end;) {
    ASSERT_TRUE(Write(file_, 100, "new").ok());
    const timespec shown = mount_->GetAttributes(inode_).value().attributes.st_mtim;
    written = since_epoch({shown.tv_sec, static_cast<uint32_t>(shown.tv_nsec)});
    ASSERT_TRUE(mount_->Fsync(file_).ok());
    ASSERT_LT(written - since_epoch(TimeAtServer()), std::chrono::milliseconds(10));
  }
}

TEST_F(SyncTest, AServerThatDoesNotSyncAWriteGetsASync) {
  cluster_.chunks().IgnoreSyncsOfWrites();
  ASSERT_TRUE(Write(file_, 100, "new").ok());
  ASSERT_TRUE(mount_->Fdatasync(file_).ok());
  EXPECT_EQ(Syncs(), 1u);
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
}

TEST_F(SyncTest, RuleC10ANewChunkIsSyncedBeforeItsCommitUnlessItsWriteWas) {
  const OpenFilePtr usual = Create("b");
  ASSERT_TRUE(Write(usual, 0, Pattern(size_t{8} * kBlockSize)).ok());
  ASSERT_TRUE(mount_->FlushAll(Deadline::After(std::chrono::seconds(30))).ok());
  EXPECT_EQ(Syncs(), 0u);

  cluster_.chunks().IgnoreSyncsOfNewChunks();
  cluster_.script().Add({v1::CHUNK_SYNC, Status(ErrorCode::kUnavailable, "scripted")});
  const OpenFilePtr file = Create("c");
  ASSERT_TRUE(Write(file, 0, Pattern(size_t{8} * kBlockSize)).ok());
  ASSERT_TRUE(mount_->FlushAll(Deadline::After(std::chrono::seconds(30))).ok());
  EXPECT_EQ(Syncs(), 2u);
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
}

TEST_F(SyncTest, RuleC10AWriteToALostChunkFailsAndLeavesNoZerosInItsPlace) {
  cluster_.chunks().LoseChunk(inode_.value, 0);
  ASSERT_TRUE(Write(file_, 100, "new").ok());
  EXPECT_EQ(mount_->Fsync(file_).code(), ErrorCode::kIoError);
  EXPECT_EQ(cluster_.chunks().Bytes(inode_.value, 0), "");
}

TEST_F(SyncTest, SeveralOverwritesShareOneSync) {
  HoldCommits();
  ASSERT_TRUE(Write(file_, 0, "one").ok());
  ASSERT_TRUE(Write(file_, uint64_t{5} * kBlockSize, "two").ok());
  ASSERT_TRUE(mount_->Fdatasync(file_).ok());
  EXPECT_EQ(Syncs(), 1u);
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
}

TEST_F(SyncTest, WithoutTheWriteLeaseAnFdatasyncWaitsForTheCommitOfAnOverwrite) {
  HoldCommits();
  ASSERT_TRUE(Write(file_, 100, "new").ok());
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  const auto recall = cluster_.metadata().BeginRecall(inode_, v1::LEASE_NONE);
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return !kernel.Forgotten().empty(); }));
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  std::atomic<bool> answered{false};
  std::thread syncing([&] {
    EXPECT_TRUE(mount_->Fdatasync(file_).ok());
    answered = true;
  });
  EXPECT_FALSE(Within(std::chrono::milliseconds(100), [&] { return answered.load(); }));
  cluster_.script().Clear();
  cluster_.script().LetGo();
  syncing.join();
  EXPECT_TRUE(ScriptedMetadata::AwaitAnswer(recall));
  mount_->SetKernelCache(nullptr);
}

TEST_F(SyncTest, AnFdatasyncCommitsANewSize) {
  ASSERT_TRUE(Write(file_, uint64_t{8} * kBlockSize, "more").ok());
  ASSERT_TRUE(mount_->Fdatasync(file_).ok());
  EXPECT_EQ(SizeAtServer(), 8 * kBlockSize + 4);
}

TEST_F(SyncTest, RuleC10AnFdatasyncCommitsANewChunkInAHole) {
  const uint64_t chunk_size = cluster_.metadata().Inode(inode_).file().layout().chunk_size();
  AttributeChanges longer;
  longer.size = 4 * chunk_size;
  ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, longer).has_value());
  ASSERT_TRUE(Write(file_, 2 * chunk_size, "new").ok());
  ASSERT_TRUE(mount_->Fdatasync(file_).ok());
  EXPECT_EQ(cluster_.metadata().Inode(inode_).file().runs_size(), 2);
}

TEST_F(SyncTest, AnFdatasyncCommitsAnOverwriteOfASmallFile) {
  const OpenFilePtr small = Create("small");
  for (const char* contents : {"old", "new"}) {
    ASSERT_TRUE(Write(small, 0, contents).ok());
    ASSERT_TRUE(mount_->Fdatasync(small).ok());
    EXPECT_EQ(cluster_.metadata().Inode(inode_).file().inline_data(), contents);
  }
}

}  // namespace
}  // namespace cairn::testing
