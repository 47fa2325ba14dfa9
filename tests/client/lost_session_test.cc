// What a mount accepts after its session has taken buffered bytes with it.
#include <sys/stat.h>

#include "tests/client/mount_fixture.h"
#include "tests/common/status_matchers.h"

namespace cairn::testing {
namespace {

class RuleL13 : public MountTest {
 protected:
  void MakeFiles() {
    ASSERT_THAT(mount_->MakeDirectory(who_, kRootInode, "directory", 0755), IsOk());
    synced_ = Create("a");
    source_ = inode_;
    ASSERT_THAT(Write(synced_, 0, "precious"), IsOk());
    ASSERT_THAT(mount_->Fsync(synced_), IsOk());
  }
  void TearDown() override {
    mount_->Release(std::move(synced_));
    MountTest::TearDown();
  }

  // The copy is closed without an error, and its bytes are not committed.
  void Copy() {
    cluster_.script().Add(
        {v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kBusy, "scripted"), false, false, 0});
    OpenFilePtr copy = Create("b");
    ASSERT_THAT(Write(copy, 0, "precious"), IsOk());
    Close(std::move(copy));
  }
  void ExpectEveryChangeToFail() {
    const auto refused = StatusIs(ErrorCode::kIoError);
    AttributeChanges truncation;
    truncation.size = 0;
    EXPECT_THAT(mount_->Unlink(who_, kRootInode, "a"), refused);
    EXPECT_THAT(mount_->Rename(who_, kRootInode, "b", kRootInode, "a", 0), refused);
    EXPECT_THAT(mount_->RemoveDirectory(who_, kRootInode, "directory"), refused);
    EXPECT_THAT(mount_->SetAttributesOf(who_, source_, truncation), refused);
    EXPECT_THAT(mount_->Open(who_, source_, O_RDONLY | O_TRUNC), refused);
    EXPECT_THAT(mount_->Open(who_, source_, O_WRONLY), refused);
    EXPECT_THAT(mount_->Create(who_, kRootInode, "done", 0644, O_WRONLY), refused);
    EXPECT_THAT(mount_->CreateUnnamed(who_, kRootInode, 0644, O_WRONLY), refused);
    EXPECT_THAT(mount_->MakeDirectory(who_, kRootInode, "done", 0755), refused);
    EXPECT_THAT(mount_->MakeNode(who_, kRootInode, "done", S_IFIFO | 0600, 0), refused);
    EXPECT_THAT(mount_->MakeSymlink(who_, kRootInode, "done", "b"), refused);
    EXPECT_THAT(mount_->Link(who_, source_, kRootInode, "done"), refused);
    EXPECT_THAT(mount_->SetXattr(who_, source_, "user.copied", "yes", 0), refused);
    EXPECT_THAT(mount_->FsyncDirectory(kRootInode), refused);
  }

  OpenFilePtr synced_;
  InodeId source_;
};

TEST_F(RuleL13, LostBytesFailEveryChangeUntilTheMountIsResumed) {
  MountWithoutDelegations();  // A direct change discovers the end of the session.
  MakeFiles();
  Copy();
  cluster_.metadata().DropSessions();
  cluster_.script().Clear();
  ExpectEveryChangeToFail();
  ExpectEveryChangeToFail();
  OpenFilePtr reader = Open(source_, O_RDONLY).file;
  EXPECT_EQ(Read(reader, 0, 100), "precious");
  EXPECT_THAT(mount_->Fsync(reader), StatusIs(ErrorCode::kIoError));

  EXPECT_TRUE(mount_->ResumeChanges());
  EXPECT_FALSE(mount_->ResumeChanges());
  EXPECT_THAT(mount_->Fsync(reader), IsOk());
  Close(std::move(reader));
  EXPECT_THAT(mount_->Unlink(who_, kRootInode, "a"), IsOk());
}

TEST_F(RuleL13, LostQueuedChangesFailEveryChangeUntilTheMountIsResumed) {
  MountOptions options = cluster_.Options();
  options.buffers.batch_delay = options.buffers.idle_delegation = std::chrono::hours(1);
  Mount(options);
  MakeFiles();
  ASSERT_TRUE(Within(std::chrono::seconds(20), [&, made = 0]() mutable {
    Close(Create("queued" + std::to_string(++made)));
    return !cluster_.metadata().Inode(inode_).has_attributes();
  }));
  cluster_.metadata().DropSessions();
  EXPECT_THAT(mount_->FsyncDirectory(kRootInode), StatusIs(ErrorCode::kIoError));
  ExpectEveryChangeToFail();
  EXPECT_TRUE(mount_->ResumeChanges());
  EXPECT_THAT(mount_->Unlink(who_, kRootInode, "a"), IsOk());
}

TEST_F(RuleL13, AChangeThatFindsTheSessionGoneIsNotRepeatedUnderTheNextOne) {
  MountWithoutDelegations();  // A direct change discovers the end of the session.
  MakeFiles();
  Copy();
  Identity late;
  late.check_change = [&] {  // The mount has admitted the change when this runs.
    cluster_.metadata().DropSessions();
    return OkStatus();
  };
  EXPECT_THAT(mount_->Unlink(late, kRootInode, "a"), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(mount_->Lookup(who_, kRootInode, "a"), IsOk());
}

TEST_F(RuleL13, AMountThatLostNothingGoesOnWithoutAnError) {
  MountWithoutDelegations();  // A direct change discovers the end of the session.
  MakeFiles();
  cluster_.metadata().DropSessions();
  EXPECT_THAT(mount_->Unlink(who_, kRootInode, "a"), IsOk());
  EXPECT_THAT(mount_->FsyncDirectory(kRootInode), IsOk());
  EXPECT_FALSE(mount_->ResumeChanges());
}

TEST_F(RuleL13, AMappedPageOfALostSessionHaltsTheMountOnce) {
  MountWithoutDelegations();  // A direct change discovers the end of the session.
  MakeFiles();
  cluster_.metadata().DropSessions();
  OpenFilePtr later = Create("later");
  EXPECT_THAT(WriteWith(kOfPage, synced_, 0, "stored"), StatusIs(ErrorCode::kIoError));
  ExpectEveryChangeToFail();
  EXPECT_THAT(Write(later, 0, "new"), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(WriteWith(kOfPage, later, 0, "stored"), IsOk()) << "refusing it would lose more";

  EXPECT_TRUE(mount_->ResumeChanges());
  EXPECT_THAT(WriteWith(kOfPage, synced_, 0, "stored"), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(Write(later, 0, "new"), IsOk());
  Close(std::move(later));
}

}  // namespace
}  // namespace cairn::testing
