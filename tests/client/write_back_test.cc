// Syncing a directory, syncing a whole mount, and the sync in the background.
#include "client/write_back.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "tests/client/fake_kernel.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

using ::testing::ElementsAre;

class WriteBackTest : public MountTest {
 protected:
  static constexpr size_t kBytes = 9000;
  static constexpr std::chrono::seconds kPatience{20};

  InodeId Directory(InodeId parent, const std::string& name) {
    return InodeId(ValueOf(mount_->MakeDirectory(who_, parent, name, 0755)).attributes.st_ino);
  }
  OpenFilePtr WriteIn(InodeId parent, const std::string& name) {
    OpenFilePtr file = ValueOf(mount_->Create(who_, parent, name, 0644, O_RDWR)).file;
    inode_ = file->inode;
    RequireOk(Write(file, 0, Pattern(kBytes)));
    return file;
  }
  InodeId Copy(InodeId parent, const std::string& name) {
    Close(WriteIn(parent, name));
    return inode_;
  }
  bool IsOnDisk(InodeId file) {
    return cluster_.metadata().Inode(file).attributes().size() == kBytes &&
           cluster_.chunks().AllSynced(file.value);
  }
  void TakeAway(v1::Method method) {
    cluster_.script().Add({method, Status(ErrorCode::kUnavailable, "away"), false, false, 0});
  }
  // Nothing is lost, but the tokens of all files are useless afterwards.
  void ReplaceSession() {
    AwaitCommitted();
    cluster_.metadata().DropSessions();
    Directory(kRootInode, "new session");
  }
  Status SyncAll() { return mount_->SyncAll(Deadline::After(kPatience)); }
};

TEST_F(WriteBackTest, ADirectorySyncCoversTheClosedFilesBelowItAndNoOthers) {
  const InodeId top = Directory(kRootInode, "top");
  const InodeId beside = Copy(Directory(kRootInode, "other"), "beside");
  const OpenFilePtr open = WriteIn(top, "open");
  const InodeId deep = Copy(Directory(top, "sub"), "deep");
  ASSERT_TRUE(mount_->FsyncDirectory(top).ok());
  EXPECT_TRUE(IsOnDisk(deep));
  AwaitCommitted();
  EXPECT_FALSE(IsOnDisk(beside));
  EXPECT_FALSE(IsOnDisk(open->inode));
  cluster_.script().ForgetEvents();
  ASSERT_TRUE(mount_->FsyncDirectory(top).ok());
  EXPECT_EQ(cluster_.script().Count(v1::CHUNK_SYNC), 0U);
  ASSERT_TRUE(mount_->Rename(who_, kRootInode, "other", top, "moved", 0).ok());
  ASSERT_TRUE(mount_->FsyncDirectory(top).ok());
  EXPECT_TRUE(IsOnDisk(beside));
  Close(open);
}

TEST_F(WriteBackTest, ATreeIsSyncedWithItsLinkedFilesAndWithoutThoseOfOthers) {
  const InodeId top = Directory(kRootInode, "top");
  const InodeId inside = Copy(Directory(top, "sub"), "inside");
  const InodeId outside = Copy(kRootInode, "outside");
  ASSERT_TRUE(mount_->Link(who_, inside, kRootInode, "first"));
  ASSERT_TRUE(mount_->Link(who_, outside, kRootInode, "second"));
  ASSERT_TRUE(mount_->SyncAtOrBelow(who_, top, kPatience));
  AwaitCommitted();
  EXPECT_TRUE(IsOnDisk(inside));
  EXPECT_FALSE(IsOnDisk(outside));
}

TEST_F(WriteBackTest, AFileThatWasClosedAtTheServerAndReadSinceIsStillSynced) {
  const InodeId file = Copy(kRootInode, "a");
  CloseAtServer();
  Close(Open(file, O_RDONLY).file);
  ASSERT_TRUE(mount_->FsyncDirectory(kRootInode).ok());
  EXPECT_TRUE(IsOnDisk(file));
}

TEST_F(WriteBackTest, ManyFilesShareTheirSyncRequestsAlsoAfterTheirGroupsHaveMoved) {
  std::vector<InodeId> files;
  for (int i = 0; i < 100; ++i) files.push_back(Copy(kRootInode, std::to_string(i)));
  const OpenFilePtr open = WriteIn(kRootInode, "open");
  files.push_back(open->inode);
  AwaitCommitted();
  cluster_.MoveGroups();
  cluster_.script().ForgetEvents();
  ASSERT_TRUE(SyncAll().ok());
  EXPECT_LE(cluster_.script().Count(v1::CHUNK_SYNC), 6U);  // It tries three primaries twice.
  for (const InodeId file : files) EXPECT_TRUE(IsOnDisk(file));
  Close(open);
}

TEST_F(WriteBackTest, TheKernelsDirtyPagesAreWrittenFirst) {
  const OpenFilePtr file = WriteIn(kRootInode, "mapped");
  FakeKernel kernel;
  kernel.write_back = [&] { RequireOk(WriteWith(kOfPage, file, 0, "stored")); };
  mount_->SetKernelCache(&kernel);
  EXPECT_TRUE(SyncAll().ok());
  mount_->SetKernelCache(nullptr);
  EXPECT_TRUE(cluster_.chunks().Bytes(inode_.value, 0).starts_with("stored"));
  EXPECT_TRUE(IsOnDisk(inode_));
  Close(file);
}

TEST_F(WriteBackTest, PagesThatDoNotArriveFailASyncAndAreALossAtTheEnd) {
  const InodeId other = Copy(kRootInode, "other");
  const OpenFilePtr file = WriteIn(kRootInode, "mapped");
  FakeKernel kernel;
  kernel.keeps_pages = true;
  mount_->SetKernelCache(&kernel);
  ExpectCode(SyncAll(), ErrorCode::kDeadlineExceeded);
  EXPECT_GT(kernel.page_patience.load(), std::chrono::seconds(1));
  EXPECT_TRUE(IsOnDisk(other));
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 0U);
  ExpectCode(mount_->WriteBackPages(Deadline::After(kPatience)), ErrorCode::kDeadlineExceeded);
  EXPECT_THAT(mount_->TakeLosses(0, kRootInode).paths, ElementsAre("/mapped"));
  mount_->SetKernelCache(nullptr);
  Close(file);
}

TEST_F(WriteBackTest, ACommitThatTimedOutCostsNoMappedPage) {
  MountOptions options = cluster_.Options();
  options.timeout = kShortTimeout;
  Mount(options);
  TakeAway(v1::METADATA_COMMIT_WRITE);
  const OpenFilePtr file = WriteIn(kRootInode, "mapped");
  ASSERT_FALSE(mount_->FlushAll(Deadline::After(kPatience)).ok());
  cluster_.script().Clear();
  ExpectCode(WriteWith(kOfPage, file, 0, "stored"), ErrorCode::kOk);
  EXPECT_TRUE(SyncAll().ok());
  EXPECT_TRUE(cluster_.chunks().Bytes(inode_.value, 0).starts_with("stored"));
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 0U);
  mount_->Release(file);
}

TEST_F(WriteBackTest, ASyncThatMustOpenAFileAgainKeepsItsDeadline) {
  MountOptions options = cluster_.Options();
  options.timeout = 2 * kPatience;
  Mount(options);
  const InodeId file = Copy(kRootInode, "a");
  ReplaceSession();
  TakeAway(v1::METADATA_OPEN);
  const Deadline patience = Deadline::After(kPatience);
  EXPECT_FALSE(mount_->SyncAll(Deadline::After(std::chrono::milliseconds(200))).ok());
  EXPECT_FALSE(patience.Passed());
  cluster_.script().Clear();
  EXPECT_TRUE(SyncAll().ok());
  EXPECT_TRUE(IsOnDisk(file));
}

// An open would wait for the mount's timeout, whatever the deadline of the sync is.
TEST_F(WriteBackTest, ASyncOpensNoFileWhileNoMetaserverAnswersForItsTokens) {
  const InodeId file = Copy(kRootInode, "a");
  AwaitCommitted();
  cluster_.chunks().RefuseTokensBefore(cluster_.metadata().RotateTokenKey());
  TakeAway(v1::METADATA_RENEW_TOKENS);
  EXPECT_FALSE(mount_->SyncAll(Deadline::After(kShortTimeout)).ok());
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_OPEN), 0U);
  cluster_.script().Clear();
  EXPECT_TRUE(SyncAll().ok());
  EXPECT_TRUE(IsOnDisk(file));
}

TEST_F(WriteBackTest, AFileThatWasReadSinceIsOpenedAgainAsItsWriterAndNotAsRoot) {
  MountWithoutDelegations();  // An open that the mount checked itself is repeated as root.
  const Identity ann{1000, 1000, {}};
  const InodeId home(
      ValueOf(mount_->MakeDirectory(who_, kRootInode, "home", 0777)).attributes.st_ino);
  const OpenFilePtr file = ValueOf(mount_->Create(ann, home, "a", 0, O_WRONLY)).file;
  inode_ = file->inode;
  RequireOk(Write(file, 0, Pattern(kBytes)));
  Close(file);
  CloseAtServer();
  Close(Open(inode_, O_RDONLY).file);
  ReplaceSession();
  ExpectCode(SyncAll(), ErrorCode::kAccessDenied);  // The mode lets only root in.
}

TEST_F(WriteBackTest, AFileWhoseWriterTheMountMayNotSpeakForFailsOnlyOneSync) {
  Copy(kRootInode, "a");
  ReplaceSession();
  cluster_.script().Add(
      {v1::METADATA_OPEN, Status(ErrorCode::kPermission, "scripted"), false, false, 0});
  ExpectCode(SyncAll(), ErrorCode::kPermission);
  EXPECT_TRUE(SyncAll().ok());
}

TEST_F(WriteBackTest, AWriteInFlightIsLostWithItsSessionAlsoIfTheFileIsOpenedAgain) {
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kUnavailable, "late"), false, true, 0});
  Copy(kRootInode, "a");
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  cluster_.metadata().DropSessions();
  ASSERT_FALSE(mount_->MakeDirectory(who_, kRootInode, "new session", 0755).has_value());
  const OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  EXPECT_TRUE(SyncAll().ok());
  EXPECT_THAT(mount_->TakeLosses(0, kRootInode).paths, ElementsAre("/a"));
  EXPECT_TRUE(mount_->IsHalted());
  EXPECT_TRUE(mount_->ResumeChanges());
  EXPECT_FALSE(mount_->IsHalted());
  Close(reader);
}

TEST_F(WriteBackTest, AFileWhoseLossWasFoundAfterItsCloseReplacesNoOtherUnnoticed) {
  Copy(kRootInode, "old");
  const InodeId file = Copy(kRootInode, "new");
  CloseAtServer();
  cluster_.LosePower(file.value, 0);
  ASSERT_TRUE(SyncAll().ok());
  ExpectCode(mount_->Rename(who_, kRootInode, "new", kRootInode, "old", 0), ErrorCode::kIoError);
  EXPECT_TRUE(mount_->Rename(who_, kRootInode, "new", kRootInode, "old", 0).ok());
}

TEST_F(WriteBackTest, FilesOfALostSessionAreSyncedUnderTheNextOne) {
  const InodeId file = Copy(kRootInode, "a");
  ReplaceSession();
  ASSERT_TRUE(SyncAll().ok());
  EXPECT_TRUE(IsOnDisk(file));
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 0U);
}

TEST_F(WriteBackTest, AnOpenFileOfALostSessionIsSyncedAlsoIfAnotherProgramHasOpenedItSince) {
  const OpenFilePtr file = WriteIn(kRootInode, "a");
  ReplaceSession();
  Close(Open(inode_, O_RDONLY).file);
  EXPECT_TRUE(SyncAll().ok());
  EXPECT_TRUE(IsOnDisk(inode_));
  mount_->Release(file);
}

TEST_F(WriteBackTest, ASyncDoesNotRelyOnAnFsyncThatMayYetFail) {
  const OpenFilePtr file = WriteIn(kRootInode, "a");
  AwaitCommitted();
  cluster_.MoveGroups();  // The first try is refused, and its answer is held.
  cluster_.script().Add({v1::CHUNK_SYNC, OkStatus(), false, true});
  std::thread program([&] { EXPECT_FALSE(mount_->Fsync(file).ok()); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  ReplaceSession();
  EXPECT_TRUE(SyncAll().ok());
  EXPECT_TRUE(IsOnDisk(inode_));
  cluster_.script().LetGo();
  program.join();
  mount_->Release(file);
}

TEST_F(WriteBackTest, APowerCutIsReportedOnceToEachWhoAsksAboveTheFile) {
  const InodeId top = Directory(kRootInode, "top");
  const InodeId other = Directory(kRootInode, "other");
  const InodeId file = Copy(top, "a");
  CloseAtServer();
  cluster_.LosePower(file.value, 0);
  EXPECT_TRUE(mount_->FsyncDirectory(other).ok());
  ExpectCode(mount_->FsyncDirectory(top), ErrorCode::kIoError);
  EXPECT_TRUE(mount_->FsyncDirectory(top).ok());
  EXPECT_EQ(mount_->TakeLosses(0, other).count, 0U);
  EXPECT_THAT(mount_->TakeLosses(0, kRootInode).paths, ElementsAre("/top/a"));
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 0U);
  const OpenFilePtr again = Open(file).file;
  ExpectCode(mount_->Fsync(again), ErrorCode::kIoError);
  EXPECT_TRUE(mount_->Fsync(again).ok());
  Close(again);
}

TEST_F(WriteBackTest, ThePowerCutOfAFileThatStayedOpenIdleIsReportedUnderTheNextSession) {
  const InodeId file = Copy(kRootInode, "a");
  AwaitCommitted();
  Close(Open(file, O_RDONLY).file);
  cluster_.LosePower(file.value, 0);
  EXPECT_TRUE(SyncAll().ok());
  ReplaceSession();
  const OpenFilePtr again = Open(file).file;
  ExpectCode(mount_->Fsync(again), ErrorCode::kIoError);
  Close(again);
}

TEST_F(WriteBackTest, ALossThatTheProgramHasHeardOfFailsNoSyncOfItsDirectory) {
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kNoSpace, "scripted")});
  const OpenFilePtr file = WriteIn(kRootInode, "a");
  ExpectCode(mount_->Fsync(file), ErrorCode::kNoSpace);
  Close(file);
  EXPECT_TRUE(mount_->FsyncDirectory(kRootInode).ok());
  ExpectCode(mount_->TakeLosses(0, kRootInode).error, ErrorCode::kNoSpace);
}

TEST_F(WriteBackTest, ADroppedWriteMarksItsFileUntilThatIsRewritten) {
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kNoSpace, "scripted")});
  const OpenFilePtr file = WriteIn(kRootInode, "a");
  ExpectCode(mount_->Fsync(file), ErrorCode::kNoSpace);
  Close(file);
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(ValueOf(mount_->SyncAtOrBelow(who_, inode_, kPatience)).count, 1U);
  EXPECT_TRUE(cluster_.metadata().Inode(inode_).attributes().is_incomplete());
  Close(ValueOf(mount_->Open(who_, inode_, O_WRONLY | O_TRUNC)).file);
  EXPECT_EQ(ValueOf(mount_->SyncAtOrBelow(who_, inode_, kPatience)).count, 0U);
}

TEST_F(WriteBackTest, AnAcceptedFileIsNotMarkedAgainInTheBackground) {
  MountWithoutDelegations();
  cluster_.script().Add({.method = v1::METADATA_SET_ATTRIBUTES, .status = {}, .hold = true});
  std::vector<InodeId> files;
  for (const char* name : {"a", "b"}) {
    cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kIoError, "scripted")});
    const OpenFilePtr file = WriteIn(kRootInode, name);
    ExpectCode(mount_->Fsync(file), ErrorCode::kIoError);
    files.push_back(inode_);
    Close(file);
  }
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));  // The background has listed both and sent one.
  std::vector<std::future<Status>> acceptances;
  for (const InodeId file : files) {
    EXPECT_EQ(ValueOf(mount_->SyncAtOrBelow(who_, file, kPatience)).count, 1U);
    acceptances.push_back(
        std::async([this, file] { return mount_->AcceptIncomplete(who_, file); }));
  }
  const auto is_waiting = [](const std::future<Status>& acceptance) {
    return acceptance.wait_for(std::chrono::milliseconds(100)) == std::future_status::timeout;
  };
  EXPECT_GE(std::ranges::count_if(acceptances, is_waiting), 1)
      << "a mark that is in flight could arrive after the acceptance";
  cluster_.script().LetGo();
  for (std::future<Status>& acceptance : acceptances) RequireOk(acceptance.get());
  const auto is_marked = [&](InodeId file) {
    return cluster_.metadata().Inode(file).attributes().is_incomplete();
  };
  EXPECT_FALSE(Within(std::chrono::milliseconds(300),
                      [&] { return std::ranges::any_of(files, is_marked); }));
}

// `sort -o` empties its output in this way.
TEST_F(WriteBackTest, AHandleThatEmptiesAFileGetsOnlyTheErrorsOfItsOwnTime) {
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kNoSpace, "scripted")});
  const OpenFilePtr first = WriteIn(kRootInode, "a");
  ASSERT_TRUE(Within(
      kPatience, [&] { return cluster_.metadata().Inode(inode_).attributes().is_incomplete(); }));
  const OpenFilePtr second = ValueOf(mount_->Open(who_, inode_, O_WRONLY)).file;
  for (const OpenFilePtr& file : {second, first}) {
    AttributeChanges change;
    change.size = 0;
    change.by_open_handle = true;
    change.handle = file;
    ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, change));
  }
  RequireOk(Write(second, 0, Pattern(kBytes)));
  EXPECT_TRUE(mount_->Fsync(second).ok());
  ExpectCode(mount_->Fsync(first), ErrorCode::kNoSpace);
  Close(first);
  Close(second);
  ASSERT_TRUE(SyncAll().ok());
  EXPECT_FALSE(cluster_.metadata().Inode(inode_).attributes().is_incomplete());
}

TEST_F(WriteBackTest, TheFilesOfAnInterruptedJobAreSyncedAtOnce) {
  const InodeId other = Copy(kRootInode, "other");
  const InodeId output = Copy(kRootInode, "output");
  mount_->OnJobInterrupted(kRootInode, {output}, SystemClock().Now());
  EXPECT_TRUE(Within(kPatience, [&] { return IsOnDisk(output); }));
  EXPECT_FALSE(IsOnDisk(other));
}

TEST_F(WriteBackTest, APowerCutAfterOneOfTwoConcurrentSyncsIsNoLoss) {
  Copy(kRootInode, "a");
  cluster_.script().Add(
      {.method = v1::CHUNK_SYNC, .status = {ErrorCode::kIoError, "power was lost"}, .hold = true});
  std::thread late([this] { EXPECT_TRUE(SyncAll().ok()); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  EXPECT_TRUE(SyncAll().ok());
  cluster_.script().LetGo();
  late.join();
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 0U);
}

TEST_F(WriteBackTest, BeyondItsLimitTheMountSyncsTheOldestFilesInsteadOfForgettingThem) {
  MountOptions options = cluster_.Options();
  options.buffers.unsynced_files = 8;
  Mount(options);
  std::vector<InodeId> files;
  for (int i = 0; i < 30; ++i) {
    files.push_back(Copy(kRootInode, std::to_string(i)));
    AwaitCommitted();
  }
  EXPECT_TRUE(Within(kPatience, [&] { return IsOnDisk(files.front()); }));
  EXPECT_FALSE(IsOnDisk(files.back()));
  ASSERT_TRUE(mount_->FsyncDirectory(kRootInode).ok());
  for (const InodeId file : files) EXPECT_TRUE(IsOnDisk(file));
}

TEST_F(WriteBackTest, AFileThatWasClosedLongAgoIsSyncedSoThatALaterPowerCutIsNoLoss) {
  MountOptions options = cluster_.Options();
  options.buffers.unsynced_age = std::chrono::milliseconds(100);
  Mount(options);
  const InodeId file = Copy(kRootInode, "a");
  ASSERT_TRUE(Within(kPatience, [&] { return IsOnDisk(file); }));
  ASSERT_TRUE(SyncAll().ok());
  cluster_.LosePower(file.value, 0);
  const OpenFilePtr again = Open(file).file;
  EXPECT_TRUE(mount_->Fsync(again).ok());
  Close(again);
}

TEST_F(WriteBackTest, TheEndOfAMountCountsWhatItDrops) {
  TakeAway(v1::CHUNK_WRITE);
  mount_->Release(WriteIn(kRootInode, "a"));
  mount_->End();
  EXPECT_THAT(mount_->TakeLosses(0, kRootInode).paths, ElementsAre("/a"));
}

TEST_F(WriteBackTest, SyncingClosedFilesOneByOneSyncsTheRestAhead) {
  std::vector<InodeId> files(40);
  for (size_t i = 0; i < files.size(); ++i) files[i] = Copy(kRootInode, std::to_string(i));
  AwaitCommitted();
  const auto sync = [&](InodeId inode) {
    const OpenFilePtr file = Open(inode, O_RDONLY).file;
    RequireOk(mount_->Fsync(file));
    EXPECT_TRUE(IsOnDisk(inode));
    Close(file);
  };
  sync(files.front());
  EXPECT_FALSE(IsOnDisk(files.back()));
  for (size_t i = 1; i < files.size() / 2; ++i) sync(files[i]);
  EXPECT_TRUE(Within(kPatience, [&] { return IsOnDisk(files.back()); }));
}

}  // namespace
}  // namespace cairn::testing
