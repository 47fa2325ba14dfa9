// Closed small files are committed in batches where the mount has no delegation.
#include <map>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class CommitBatcherTest : public MountTest {
 protected:
  void SetUp() override {
    MountOptions options = cluster_.Options();
    options.buffers.queue_changes = false;
    Mount(options);
  }
  void WriteFiles(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string name = std::to_string(files_.size());
      OpenFilePtr file = Create(name);
      RequireOk(Write(file, 0, name));
      Close(std::move(file));
      files_[inode_] = name;
    }
  }
  void WriteUntilBatches(uint64_t batches) {
    CAIRN_REQUIRE(Within(std::chrono::seconds(30), [&] {
      WriteFiles(10);
      return cluster_.script().Count(v1::METADATA_COMMIT_WRITES) >= batches;
    }));
  }
  void ExpectAllCommitted() {
    AwaitCommitted();
    for (const auto& [inode, contents] : files_)
      EXPECT_EQ(cluster_.metadata().Inode(inode).file().inline_data(), contents);
    EXPECT_TRUE(
        Within(std::chrono::seconds(20), [&] { return cluster_.metadata().Extended().empty(); }));
  }

  std::map<InodeId, std::string> files_;
};

TEST_F(CommitBatcherTest, AFewFilesAreNotDelayed) {
  WriteFiles(8);
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_COMMIT_WRITE, 8));
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_COMMIT_WRITES), 0u);
}

TEST_F(CommitBatcherTest, RuleL10ARecallCommitsAWaitingFile) {
  WriteFiles(12);
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_READ));
  EXPECT_EQ(SizeAtServer(), 2u);
  ExpectAllCommitted();
}

TEST_F(CommitBatcherTest, ASyncedMarkerDoesNotOvertakeWaitingFiles) {
  OpenFilePtr marker = Create("DONE");
  WriteFiles(12);
  RequireOk(Write(marker, 0, "done"));
  RequireOk(mount_->Fsync(marker));
  EXPECT_EQ(SizeAtServer(), 2u);
  Close(std::move(marker));
}

TEST_F(CommitBatcherTest, AWaitingFileCanBeWrittenAgain) {
  WriteFiles(12);
  OpenFilePtr file = Open(inode_).file;
  RequireOk(Write(file, 2, "more"));
  files_[inode_] += "more";
  WriteUntilBatches(1);
  Close(std::move(file));
  ExpectAllCommitted();
}

TEST_F(CommitBatcherTest, TheFilesOfARefusedBatchAreCommittedSingly) {
  cluster_.script().Add({v1::METADATA_COMMIT_WRITES, Status(ErrorCode::kStaleHandle, "scripted")});
  WriteUntilBatches(2);
  ExpectAllCommitted();
}

TEST_F(CommitBatcherTest, ALostReplyLosesNoFile) {
  cluster_.script().Add({v1::METADATA_COMMIT_WRITES, Status(ErrorCode::kUnavailable, "scripted"),
                         /*run_first=*/true});
  WriteUntilBatches(2);
  ExpectAllCommitted();
}

}  // namespace
}  // namespace cairn::testing
