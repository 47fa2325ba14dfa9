// Which open files a mount gets back when it wakes up without its session.
#include <unistd.h>

#include <thread>
#include <vector>

#include "client/file_locks.h"
#include "tests/client/fake_kernel.h"
#include "tests/client/mount_fixture.h"
#include "tests/common/status_matchers.h"

namespace cairn::testing {
namespace {

using namespace std::chrono_literals;

class RuleL1Sleep : public MountTest {
 protected:
  void SetUp() override {
    MountOptions options = cluster_.Options();
    options.silence_clock = &clock_;
    Mount(options);
    mount_->SetKernelCache(&kernel_);
    KeepNothingInInodes();
  }
  OpenFilePtr Synced(const std::string& name, int flags = O_RDWR) {
    OpenFilePtr file = Create(name, flags);
    RequireOk(Write(file, 0, "before"));
    RequireOk(mount_->Fsync(file));
    return file;
  }
  // The mount can hear of the loss only after `meanwhile` has run.
  void Sleep(const std::function<void()>& meanwhile = [] {}) {
    cluster_.StopMetaserver();
    clock_.Advance(45s);
    cluster_.metadata().DropSessions();
    meanwhile();
    cluster_.StartMetaserver();
  }
  void SleepWhileAnotherMountCutsTheFile() {
    Sleep([&] { cluster_.metadata().TruncateByOther(inode_, 3); });
  }
  void Refuse(v1::Method method, ErrorCode code) {
    cluster_.script().Add({method, Status(code, "scripted"), false, false, 0});
  }
  Status Lock(const OpenFilePtr& file) {
    FileLock lock;
    lock.type = FileLock::Type::kExclusive;
    lock.flock = true;
    Status outcome;
    mount_->locks().Set(file, lock, [&](const Status& status) {
      outcome = status;
      return true;
    });
    return outcome;
  }
  Status TruncateThrough(const OpenFilePtr& file) {
    AttributeChanges change;
    change.size = 0;
    change.handle = file;
    return internal::StatusOf(mount_->SetAttributesOf(who_, file->inode, change));
  }
  void ExpectToBeDead(const OpenFilePtr& file) {
    const auto failed = StatusIs(ErrorCode::kIoError);
    EXPECT_THAT(mount_->Read(file, 0, 6), failed);
    if ((file->flags & O_ACCMODE) == O_RDONLY) return;
    EXPECT_THAT(Write(file, 0, "late"), failed);
    EXPECT_THAT(TruncateThrough(file), failed);
  }

  ManualClock clock_;
  FakeKernel kernel_;
};

TEST_F(RuleL1Sleep, EveryCallWorksAgainAndTheFileIsNotTruncatedTwice) {
  const OpenFilePtr copy = Synced("copy");
  const OpenFilePtr file = Synced("a", O_RDWR | O_CREAT | O_EXCL | O_TRUNC);
  const OpenFilePtr second = Open(inode_).file;
  Sleep();
  EXPECT_THAT(Write(file, 6, " after"), IsOk());
  EXPECT_THAT(mount_->Fsync(file), IsOk());
  EXPECT_THAT(Write(second, 0, "B"), IsOk()) << "a write through its sibling is not foreign";
  EXPECT_EQ(Read(file, 0, 100), "Before after");
  EXPECT_THAT(mount_->Allocate(0, file, 0, 0, 20), IsOk());
  EXPECT_EQ(mount_->Seek(file, 0, SEEK_HOLE).value_or(0), 20u);
  EXPECT_EQ(mount_->CopyRange(0, {file, 7, 5}, copy, 0).value_or(0), 5u);
  EXPECT_EQ(Read(copy, 0, 100), "aftere");
  EXPECT_THAT(TruncateThrough(file), IsOk());
  EXPECT_FALSE(mount_->IsHalted());
  for (const OpenFilePtr& open : {copy, file, second}) Close(open);
  CloseAtServer();
}

TEST_F(RuleL1Sleep, AMountThatWasEvictedWhileItAnsweredGetsNothingBack) {
  const OpenFilePtr file = Synced("a");
  const OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  Sleep();
  EXPECT_EQ(Read(reader, 0, 6), "before");
  cluster_.metadata().DropSessions();
  ASSERT_THAT(mount_->MakeDirectory(who_, kRootInode, "new session", 0755), IsOk());
  ExpectToBeDead(file);
  Sleep();
  ExpectToBeDead(reader);
}

TEST_F(RuleL1Sleep, AFileThatAnotherMountWroteIsReadAndAppendedToButNotOverwritten) {
  const OpenFilePtr file = Synced("a");
  const OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  const OpenFilePtr log = Open(inode_, O_WRONLY | O_APPEND).file;
  SleepWhileAnotherMountCutsTheFile();
  ExpectToBeDead(file);
  EXPECT_THAT(Write(log, 6, "!"), IsOk());
  EXPECT_EQ(Read(reader, 0, 100), "bef!");
}

TEST_F(RuleL1Sleep, AWriteThatALookupShowedBeforeTheLossWasKnownCountsToo) {
  const OpenFilePtr file = Synced("a");
  Refuse(v1::METADATA_LISTEN, ErrorCode::kBusy);
  Refuse(v1::METADATA_RENEW_SESSION, ErrorCode::kBusy);
  SleepWhileAnotherMountCutsTheFile();
  ASSERT_TRUE(Within(20s, [&] {
    const Result<Entry> entry = mount_->Lookup(who_, kRootInode, "a");
    return entry && entry->attributes.st_size == 3;
  }));
  cluster_.script().Clear();
  ExpectToBeDead(file);
}

TEST_F(RuleL1Sleep, AFileThatIsGoneOrForbiddenStaysDead) {
  const OpenFilePtr removed = Synced("removed");
  const OpenFilePtr unnamed = ValueOf(mount_->CreateUnnamed(who_, kRootInode, 0600, O_RDWR)).file;
  Close(Synced("private"));
  const OpenFilePtr forbidden = ValueOf(mount_->Open({1000, 1000, {}}, inode_, O_RDONLY)).file;
  const OpenFilePtr allowed = Open(inode_, O_RDONLY).file;
  Sleep([&] {
    v1::UnlinkRequest unlink;
    unlink.set_parent(kRootInode.value);
    unlink.set_name("removed");
    RequireOk(cluster_.metadata().Call<v1::RemovedResponse>(v1::METADATA_UNLINK, unlink));
    v1::SetAttributesRequest chmod;
    chmod.set_inode(inode_.value);
    chmod.set_mode(0600);
    RequireOk(cluster_.metadata().Call<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES, chmod));
  });
  // A change that was sent on the broken connection would not be repeated.
  ASSERT_THAT(mount_->Space(kRootInode), IsOk());
  Close(Synced("removed"));
  for (const OpenFilePtr& file : {removed, unnamed, forbidden}) ExpectToBeDead(file);
  EXPECT_EQ(Read(allowed, 0, 6), "before");
}

TEST_F(RuleL1Sleep, RuleL14AfterALostLockOnlyReadersOfOtherFilesComeBack) {
  const OpenFilePtr guarded = Synced("guarded");
  const OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  Close(Synced("lock"));
  const OpenFilePtr locked = Open(inode_, O_RDONLY).file;
  ASSERT_THAT(Lock(locked), IsOk());
  Sleep();
  ExpectToBeDead(locked);
  EXPECT_THAT(Lock(locked), StatusIs(ErrorCode::kIoError));
  mount_->locks().ReleaseFile(locked);
  EXPECT_TRUE(mount_->locks().LostLocks().empty());
  ExpectToBeDead(guarded);
  EXPECT_EQ(Read(reader, 0, 6), "before");
}

TEST_F(RuleL1Sleep, AFileThatCameBackIsLockedAndUnlockedUnderTheNewSession) {
  const OpenFilePtr file = Synced("a");
  const OpenFilePtr other = Synced("other");
  Sleep();
  EXPECT_THAT(Lock(other), IsOk());
  EXPECT_EQ(cluster_.metadata().Locks(inode_).held_size(), 1);
  mount_->locks().ReleaseFile(other);
  EXPECT_EQ(cluster_.metadata().Locks(inode_).held_size(), 0);
  Sleep();
  EXPECT_THAT(Lock(file), IsOk());
  Sleep();
  ExpectToBeDead(file);
}

TEST_F(RuleL1Sleep, RuleL13AfterLostBytesOnlyReadersOfOtherFilesComeBack) {
  MountWithoutDelegations();  // Refuses the CommitWrite RPC.
  const OpenFilePtr clean = Synced("clean");
  const OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  const OpenFilePtr dirty = Synced("dirty");
  const OpenFilePtr dirty_reader = Open(inode_, O_RDONLY).file;
  Refuse(v1::METADATA_COMMIT_WRITE, ErrorCode::kBusy);
  ASSERT_THAT(Write(dirty, 6, " lost"), IsOk());
  Sleep();
  EXPECT_EQ(Read(reader, 0, 6), "before");
  EXPECT_TRUE(mount_->ResumeChanges());
  for (const OpenFilePtr& file : {clean, dirty, dirty_reader}) ExpectToBeDead(file);
  EXPECT_THAT(mount_->Fsync(reader), StatusIs(ErrorCode::kIoError));
}

TEST_F(RuleL1Sleep, AnErrorFromBeforeTheSleepIsNotForgotten) {
  const OpenFilePtr file = Synced("a");
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kNoSpace, "full")});
  ASSERT_THAT(Write(file, 0, "lost"), IsOk());
  ASSERT_FALSE(mount_->FlushAll(Deadline::After(20s)).ok());
  Sleep();
  EXPECT_THAT(mount_->Fsync(file), StatusIs(ErrorCode::kNoSpace));
  ExpectToBeDead(file);
}

TEST_F(RuleL1Sleep, FsyncStillAnswersForTheWritesFromBeforeTheSleep) {
  const OpenFilePtr kept = Create("kept");
  ASSERT_THAT(Write(kept, 0, "unsynced"), IsOk());
  AwaitCommitted();
  Sleep();
  EXPECT_THAT(mount_->Fsync(kept), IsOk());
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));

  const OpenFilePtr second = Open(inode_).file;
  ASSERT_THAT(Write(kept, 0, "unsynced"), IsOk());
  AwaitCommitted();
  Sleep([&] { cluster_.LosePower(inode_.value, 0); });
  for (const OpenFilePtr& file : {kept, second}) {
    EXPECT_THAT(mount_->Fsync(file), StatusIs(ErrorCode::kIoError));
    EXPECT_THAT(mount_->Fsync(file), IsOk());
  }
}

TEST_F(RuleL1Sleep, AChangedPageIsTakenIfNobodyElseHasWritten) {
  const OpenFilePtr file = Synced("a");
  Sleep();
  EXPECT_THAT(WriteWith(kOfPage, file, 0, "stored"), IsOk());
  EXPECT_THAT(mount_->Fsync(file), IsOk());
  EXPECT_EQ(cluster_.chunks().Bytes(inode_.value, 0).substr(0, 6), "stored");
  EXPECT_FALSE(mount_->IsHalted());
}

TEST_F(RuleL1Sleep, AChangedPageIsReportedAsLostIfAnotherMountHasWritten) {
  const OpenFilePtr file = Synced("a");
  const OpenFilePtr appender = Open(inode_, O_RDWR | O_APPEND).file;
  SleepWhileAnotherMountCutsTheFile();
  EXPECT_THAT(WriteWith(kOfPage, appender, 0, "stored"), StatusIs(ErrorCode::kIoError));
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 1u);
  EXPECT_THAT(WriteWith(kOfPage, file, 0, "stored"), StatusIs(ErrorCode::kIoError));
  EXPECT_TRUE(mount_->IsHalted());
  EXPECT_EQ(Read(appender, 0, 6), "bef");
}

TEST_F(RuleL1Sleep, AChangedPageIsRefusedAfterAWriteThatFollowsTheReopenUnrecalled) {
  const OpenFilePtr file = Synced("a");
  Sleep([&] { cluster_.metadata().BeginNewTerm(); });
  EXPECT_EQ(Read(file, 0, 6), "before");
  cluster_.metadata().TruncateSilently(inode_, 3);
  EXPECT_THAT(WriteWith(kOfPage, file, 0, "stored"), StatusIs(ErrorCode::kIoError));
}

TEST_F(RuleL1Sleep, TheKernelKeepsNoPageFromBeforeTheSleep) {
  Close(Synced("a"));
  const OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  int drops = 0;
  Sleep([&] {
    cluster_.metadata().TruncateByOther(inode_, 3);
    drops = kernel_.pages();
  });
  EXPECT_EQ(ValueOf(mount_->GetAttributes(inode_)).attributes.st_size, 3);
  EXPECT_GT(kernel_.pages(), drops);
  EXPECT_FALSE(Open(inode_, O_RDONLY).entry.keep_cache);
}

TEST_F(RuleL1Sleep, ACallThatMeetsTheLossIsRepeated) {
  const OpenFilePtr file = Synced("a");
  cluster_.script().Add({v1::CHUNK_READ, Status(ErrorCode::kFenced, "late"), false, /*hold=*/true});
  std::thread reader([&] { EXPECT_EQ(Read(file, 0, 6), "before"); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  Sleep();
  cluster_.script().LetGo();
  reader.join();
}

TEST_F(RuleL1Sleep, ASynchronousAppendThatMeetsTheLossIsNotRepeated) {
  const OpenFilePtr log = Synced("a", O_RDWR | O_APPEND);
  cluster_.chunks().IgnoreSyncsOfWrites();
  cluster_.script().Add({v1::CHUNK_SYNC, Status(ErrorCode::kFenced, "late"), false, /*hold=*/true});
  std::thread writer([&] { (void)WriteWith(O_APPEND | O_SYNC, log, 6, "!"); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  AwaitCommitted();
  Sleep();
  cluster_.script().LetGo();
  writer.join();
  EXPECT_EQ(Read(log, 0, 100), "before!");
}

TEST_F(RuleL1Sleep, AThousandFilesAreOpenedAgainWithoutACall) {
  KeepNothingInInodes(false);
  std::vector<OpenFilePtr> files;
  for (int i = 0; i < 1000; ++i) files.push_back(Create(std::to_string(i), O_RDONLY));
  AwaitCommitted();
  cluster_.script().ForgetEvents();
  Sleep();
  EXPECT_TRUE(Within(60s, [&] { return cluster_.metadata().IsOpen(inode_); }));
  for (const OpenFilePtr& file : files) ASSERT_THAT(mount_->Read(file, 0, 1), IsOk());
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_OPEN), files.size());
}

TEST_F(RuleL1Sleep, AFileThatIsClosedWhileItIsOpenedAgainIsClosedAtTheMetaserver) {
  const OpenFilePtr file = Synced("a");
  cluster_.script().Add({v1::METADATA_OPEN, OkStatus(), true, /*hold=*/true});
  Sleep();
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  Close(file);
  cluster_.script().LetGo();
  CloseAtServer();
}

TEST_F(RuleL1Sleep, AnOpenThatFailsForAWhileIsTriedAgain) {
  const OpenFilePtr file = Synced("a");
  Refuse(v1::METADATA_OPEN, ErrorCode::kIoError);
  Sleep();
  EXPECT_THAT(mount_->Read(file, 0, 6), StatusIs(ErrorCode::kIoError));
  cluster_.script().Clear();
  EXPECT_EQ(Read(file, 0, 6), "before");
}

}  // namespace
}  // namespace cairn::testing
