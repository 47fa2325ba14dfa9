// A new rollback journal stays in its inode for a second (rule L6).
#include "namespace/limits.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class InlineJournalsTest : public MountTest {
 protected:
  using MountTest::MountTest;

  OpenFilePtr Synced(const std::string& name, const std::string& contents) {
    OpenFilePtr file = Create(name);
    RequireOk(Write(file, 0, contents));
    RequireOk(mount_->Fsync(file));
    return file;
  }
  void FillDisks() {
    cluster_.script().Add(
        {.method = v1::CHUNK_WRITE, .status = Status(ErrorCode::kNoSpace, "scripted"), .times = 0});
  }
  size_t InlineBytes() { return cluster_.metadata().Inode(inode_).file().inline_data().size(); }
  std::string ReadOnAnotherMount() {
    std::unique_ptr<MountedFileSystem> first = std::exchange(mount_, MountAnother());
    OpenFilePtr file = Open(inode_, O_RDONLY).file;
    std::string bytes = Read(file, 0, 8192) + Read(file, 8192, 1 << 20);
    Close(std::move(file));
    mount_ = std::move(first);
    return bytes;
  }

  const std::string contents_ = Pattern(kMaxInlineJournalBytes);
};

TEST_F(InlineJournalsTest, AJournalNeedsNoChunkserverUntilItHasStayed) {
  Close(Synced("db-journal", contents_));
  EXPECT_EQ(cluster_.script().Count(v1::CHUNK_WRITE), 0u);
  CloseAtServer();
  RequireOk(mount_->GetAttributes(inode_));  // The next reply comes from the cache.
  const struct stat before = ValueOf(mount_->GetAttributes(inode_)).attributes;
  EXPECT_EQ(before.st_blocks * 512, before.st_size);
  EXPECT_EQ(ReadOnAnotherMount(), contents_);

  EXPECT_TRUE(Within(std::chrono::seconds(20),
                     [&] { return InlineBytes() == 0 && cluster_.metadata().Extended().empty(); }));
  EXPECT_EQ(ReadOnAnotherMount(), contents_);
  EXPECT_EQ(ValueOf(mount_->GetAttributes(inode_)).attributes.st_mtim.tv_nsec,
            before.st_mtim.tv_nsec);
}

TEST_F(InlineJournalsTest, RuleL6AJournalThatOutgrowsItsInodeKeepsItsBytes) {
  OpenFilePtr file = Synced("db-journal", contents_);
  RequireOk(Write(file, contents_.size(), "x"));
  RequireOk(mount_->Fsync(file));
  EXPECT_EQ(InlineBytes(), 0u);
  EXPECT_EQ(ReadOnAnotherMount(), contents_ + "x");
  Close(std::move(file));
}

TEST_F(InlineJournalsTest, RuleL6AnotherMountCanOverwriteAJournalThatWasLeftBehind) {
  Close(Synced("db-journal", contents_));
  Mount(cluster_.Options());
  OpenFilePtr file = Open(inode_).file;
  RequireOk(Write(file, 9000, "new"));
  Close(std::move(file));
  EXPECT_EQ(ReadOnAnotherMount(), std::string(contents_).replace(9000, 3, "new"));
}

TEST_F(InlineJournalsTest, OverwritingAJournalNeedsNoSpaceOnFullDisks) {
  Close(Synced("db-journal", contents_));
  const InodeId journal = inode_;
  Mount(cluster_.Options());
  cluster_.chunks().SetNearFull(true);
  cluster_.metadata().SetNearFull(true);
  Close(Synced("other", contents_));  // The reply warns the mount.
  FillDisks();
  inode_ = journal;
  OpenFilePtr file = Open(inode_).file;
  RequireOk(Write(file, 9000, "new"));
  RequireOk(mount_->Fsync(file));
  Close(std::move(file));
  EXPECT_EQ(ReadOnAnotherMount(), std::string(contents_).replace(9000, 3, "new"));
}

TEST_F(InlineJournalsTest, AFileThatCannotLeaveItsInodeReleasesItsLeaseEachTime) {
  Close(Synced("small", "old"));
  FillDisks();
  for (int round = 0; round < 3; ++round) {
    OpenFilePtr file = Open(inode_).file;
    const Status written = Write(file, 0, contents_);
    ExpectCode(written.ok() ? mount_->Fsync(file) : written, ErrorCode::kNoSpace);
    Close(std::move(file));
    ASSERT_TRUE(
        Within(std::chrono::seconds(20), [&] { return cluster_.metadata().Extended().empty(); }));
  }
  EXPECT_EQ(cluster_.script().Count(v1::CHUNK_WRITE), 3u);
  EXPECT_EQ(ReadOnAnotherMount(), "old");
}

// A close would end the reservation, and a removal could then leave the promoted chunk behind.
TEST_F(InlineJournalsTest, AJournalStaysOpenBetweenTheAttemptsOfItsPromotion) {
  MountWithoutDelegations();
  cluster_.script().Add({.method = v1::METADATA_EXTEND,
                         .status = Status(ErrorCode::kBelowMinActive, "scripted"),
                         .times = 0});
  OpenFilePtr file = Synced("db-journal", contents_);
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_EXTEND, 1));
  Close(std::move(file));
  const auto is_closed = [&] { return cluster_.metadata().Extended().empty(); };
  EXPECT_FALSE(Within(std::chrono::milliseconds(500), is_closed));
  cluster_.script().Clear();
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return InlineBytes() == 0 && is_closed(); }));
  EXPECT_EQ(ReadOnAnotherMount(), contents_);
}

TEST_F(InlineJournalsTest, OtherFilesGoIntoChunks) {
  Close(Synced("mail", contents_));
  EXPECT_EQ(InlineBytes(), 0u);
}

class InlineJournalsAtVersion3Test : public InlineJournalsTest {
 protected:
  InlineJournalsAtVersion3Test() : InlineJournalsTest({.cluster_version = 3}) {}
};

TEST_F(InlineJournalsAtVersion3Test, AJournalGoesIntoAChunk) {
  Close(Synced("db-journal", contents_));
  EXPECT_EQ(InlineBytes(), 0u);
}

}  // namespace
}  // namespace cairn::testing
