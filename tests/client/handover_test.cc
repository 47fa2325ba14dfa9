// What a mount passes to the program that replaces it (decision 0072).
#include <vector>

#include "absl/synchronization/notification.h"
#include "cairn/v1/handover.pb.h"
#include "client/file_locks.h"
#include "tests/client/mount_fixture.h"
#include "tests/common/status_matchers.h"

namespace cairn::testing {
namespace {

class HandoverTest : public MountTest {
 protected:
  // The predecessor ends without closing its session, as an exec does. Replaces `files`.
  void HandOver(std::vector<OpenFilePtr>& files) {
    v1::ClientHandover saved;
    CAIRN_REQUIRE(Within(std::chrono::seconds(30), [&] {
      saved.Clear();
      return mount_->SettleForHandover(Deadline::After(std::chrono::seconds(20))).ok() &&
             mount_->SaveForHandover(files, saved).ok();
    }));
    files.clear();
    cluster_.script().Add(
        {v1::METADATA_CLOSE_SESSION, {ErrorCode::kInternal, "scripted"}, false, false, 0});
    mount_.reset();
    cluster_.script().Clear();
    cluster_.script().ForgetEvents();
    MountedFileSystem::Inherited inherited =
        ValueOf(MountedFileSystem::Inherit(mounted_with_, nullptr, saved));
    mount_ = std::move(inherited.file_system);
    files = std::move(inherited.files);
    mount_->ContinueInherited();
  }

  static FileLock Exclusive() {
    return {.type = FileLock::Type::kExclusive, .flock = true, .owner = 7};
  }
  static Status TryLock(MountedFileSystem& mount, const OpenFilePtr& file) {
    Status outcome;
    mount.locks().Set(file, Exclusive(), [&](const Status& status) {
      outcome = status;
      return true;
    });
    return outcome;
  }
};

TEST_F(HandoverTest, AnUnlinkedFileStaysUsableWithoutAnOpenOrANewSession) {
  KeepNothingInInodes();
  std::vector<OpenFilePtr> files{Create("file")};
  RequireOk(Write(files[0], 0, "before"));
  RequireOk(mount_->Unlink(who_, kRootInode, "file"));
  HandOver(files);
  RequireOk(Write(files[0], 6, " after"));
  RequireOk(mount_->Fsync(files[0]));
  EXPECT_EQ(Read(files[0], 0, 99), "before after");
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_OPEN), 0U);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_OPEN_SESSION), 0U);
}

TEST_F(HandoverTest, AMountWithBufferedWritesIsNotSaved) {
  KeepNothingInInodes();
  const OpenFilePtr file = Create("file");
  RequireOk(Write(file, 0, "buffered"));
  v1::ClientHandover saved;
  EXPECT_EQ(mount_->SaveForHandover({file}, saved).code(), ErrorCode::kBusy);
}

TEST_F(HandoverTest, ALockIsHeldUntilTheSuccessorClosesItsFile) {
  std::vector<OpenFilePtr> files{Create("file")};
  RequireOk(TryLock(*mount_, files[0]));
  HandOver(files);
  const auto other = MountAnother();
  const OpenFilePtr theirs = ValueOf(other->Open(who_, inode_, O_RDONLY)).file;
  EXPECT_EQ(TryLock(*other, theirs).code(), ErrorCode::kWouldBlock);
  mount_->locks().ReleaseFile(files[0]);
  EXPECT_TRUE(TryLock(*other, theirs).ok());
}

TEST_F(HandoverTest, RuleL8AWaitKeepsItsPlaceAndLearnsOfAGrantThatItHasMissed) {
  std::vector<OpenFilePtr> files{Create("file")};
  AwaitCommitted();
  const auto other = MountAnother();
  const OpenFilePtr theirs = ValueOf(other->Open(who_, inode_, O_RDONLY)).file;
  RequireOk(TryLock(*other, theirs));
  mount_->locks().Await(mount_->locks().NumberWait(), files[0], Exclusive(),
                        [](const Status&) { return false; });
  HandOver(files);
  other->locks().ReleaseFile(theirs);
  EXPECT_EQ(TryLock(*other, theirs).code(), ErrorCode::kWouldBlock);
  absl::Notification granted;
  mount_->locks().Await(mount_->locks().NumberWait(), files[0], Exclusive(),
                        [&](const Status& status) {
                          EXPECT_TRUE(status.ok()) << status.ToString();
                          granted.Notify();
                          return true;
                        });
  granted.WaitForNotification();
}

TEST_F(HandoverTest, TheSuccessorReportsALossThatNoCallHasReturned) {
  MountWithoutDelegations();
  std::vector<OpenFilePtr> files{Create("file")};
  cluster_.script().Add(
      {v1::METADATA_COMMIT_WRITE, {ErrorCode::kNoSpace, "scripted"}, false, false, 1});
  RequireOk(Write(files[0], 0, "lost"));
  HandOver(files);
  EXPECT_EQ(mount_->Fsync(files[0]).code(), ErrorCode::kNoSpace);
  EXPECT_THAT(mount_->TakeLosses(0, kRootInode).paths, ::testing::ElementsAre("/file"));
  HandOver(files);
  EXPECT_TRUE(mount_->Fsync(files[0]).ok());
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 0U);
}

}  // namespace
}  // namespace cairn::testing
