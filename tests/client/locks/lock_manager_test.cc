// LockManager of a mount, and what it tells those who wait.
#include "client/locks/lock_manager.h"

#include <atomic>
#include <thread>
#include <utility>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kProcess = 10;
constexpr uint64_t kOther = 11;
constexpr uint64_t kElsewhere = 12;  // This is a process of another session.

class LocksTest : public MountTest {
 protected:
  void SetUp() override {
    MountTest::SetUp();
    file_ = Create("file");
  }
  void TearDown() override {
    if (file_ != nullptr) Close(std::move(file_));
    MountTest::TearDown();
  }

  static FileLock Exclusive(uint64_t owner, bool flock = false) {
    FileLock lock;
    lock.type = FileLock::Type::kExclusive;
    lock.owner = owner;
    lock.flock = flock;
    return lock;
  }
  static FileLock Nothing(uint64_t owner) {
    FileLock lock;
    lock.owner = owner;
    return lock;
  }
  FileLocks& locks() { return mount_->locks(); }
  // Returns the owner that has the file locked, or 0.
  uint64_t Holder() {
    const v1::LockRecord record = cluster_.metadata().Locks(inode_);
    EXPECT_LE(record.held_size(), 1);
    return record.held().empty() ? 0 : record.held(0).owner();
  }
  int Waiting() { return cluster_.metadata().Locks(inode_).waiting_size(); }
  v1::LockRequest RequestOfOthers(v1::LockType type) {
    v1::OpenSessionRequest open;
    open.set_client_id("others");  // The same id finds the same session again.
    v1::LockRequest request;
    request.mutable_id()->set_session(
        ValueOf(cluster_.metadata().Call<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, open))
            .session());
    request.mutable_id()->set_sequence(++requests_of_others_);
    request.set_inode(inode_.value);
    request.set_owner(kElsewhere);
    request.set_type(type);
    request.set_last(FileLock().last);
    return request;
  }
  void LockByOthers(v1::LockType type = v1::LOCK_EXCLUSIVE) {
    RequireOk(cluster_.metadata().Call<v1::LockResponse>(v1::METADATA_LOCK, RequestOfOthers(type)));
  }
  void UnlockByOthers() { LockByOthers(v1::LOCK_NONE); }
  // The lock passes on, and the word to the mount is lost.
  void UnlockSilently() {
    v1::Command command;
    *command.mutable_lock() = RequestOfOthers(v1::LOCK_NONE);
    cluster_.metadata().ApplySilently(command);
  }
  uint64_t Asked() { return cluster_.script().Count(v1::METADATA_LOCK); }

  Status Set(const FileLock& lock) {
    Status answer;
    locks().Set(file_, lock, [&](const Status& status) {
      answer = status;
      return is_there_.load();
    });
    return answer;
  }
  // A process that waits; its answer is in answer_.
  uint64_t Wait(uint64_t owner) {
    const uint64_t wait = locks().NumberWait();
    locks().Await(wait, file_, Exclusive(owner), [this](const Status& status) {
      absl::MutexLock lock(&mu_);
      answer_ = status;
      return is_there_.load();
    });
    return wait;
  }
  std::optional<Status> Answer() {
    absl::MutexLock lock(&mu_);
    return answer_;
  }
  ErrorCode AwaitAnswer() {
    EXPECT_TRUE(Within(std::chrono::seconds(20), [this] { return Answer().has_value(); }));
    return Answer().value_or(Status(ErrorCode::kInternal, "no answer")).code();
  }

  OpenFilePtr file_;
  uint64_t requests_of_others_ = 0;
  absl::Mutex mu_;
  std::optional<Status> answer_;
  std::atomic<bool> is_there_{true};  // whoever asks; else he was killed
};

TEST_F(LocksTest, ALockAndAnUnlockCostOneRoundTripEach) {
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  EXPECT_EQ(Holder(), kProcess);
  EXPECT_EQ(Set(Exclusive(kOther)).code(), ErrorCode::kWouldBlock);
  EXPECT_TRUE(Set(Nothing(kProcess)).ok());
  EXPECT_EQ(Holder(), 0u);
  EXPECT_EQ(Asked(), 3u);
}

TEST_F(LocksTest, ClosingAFileWithoutLocksAsksNobody) {
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  EXPECT_TRUE(Set(Nothing(kProcess)).ok());
  const uint64_t before = Asked();
  locks().ReleaseOwner(file_, kProcess);
  locks().ReleaseFile(file_);
  EXPECT_TRUE(Set(Nothing(kProcess)).ok());
  EXPECT_EQ(Asked(), before);
}

TEST_F(LocksTest, AProcessThatClosesTheFileLosesItsRangesAndNobodyElse) {
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  locks().ReleaseOwner(file_, kOther);
  EXPECT_EQ(Holder(), kProcess);
  locks().ReleaseOwner(file_, kProcess);
  EXPECT_EQ(Holder(), 0u);
}

TEST_F(LocksTest, WhatBelongsToTheOpenFileGoesWithItsLastDescriptor) {
  EXPECT_TRUE(Set(Exclusive(kProcess, /*flock=*/true)).ok());
  locks().ReleaseOwner(file_, kProcess);
  EXPECT_EQ(Holder(), kProcess);
  locks().ReleaseFile(file_);
  EXPECT_EQ(Holder(), 0u);
}

// The kernel has told of the last close, and lets its caller go on before that is done.
TEST_F(LocksTest, ALockThatIsJustBeingLetGoIsNotInTheWay) {
  EXPECT_TRUE(Set(Exclusive(kProcess, /*flock=*/true)).ok());
  cluster_.script().Add({v1::METADATA_LOCK, Status(ErrorCode::kUnavailable, "not yet")});
  std::thread closing([this] { locks().ReleaseFile(file_); });
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_LOCK, 2));
  EXPECT_TRUE(Set(Exclusive(kOther, /*flock=*/true)).ok());
  closing.join();
}

TEST_F(LocksTest, ALockThatIsJustBeingLetGoIsNotReported) {
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());  // by F_OFD_SETLK, say
  cluster_.script().Add({v1::METADATA_LOCK, Status(ErrorCode::kUnavailable, "not yet"),
                         /*run_first=*/false, /*hold=*/false, /*times=*/0});
  std::thread closing([this] { locks().ReleaseFile(file_); });
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_LOCK, 2));
  std::thread letting_go([this] {
    EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_TEST_LOCK, 1));
    cluster_.script().Clear();
  });
  EXPECT_EQ(locks().Test(file_, Exclusive(kOther))->type, FileLock::Type::kNone);
  letting_go.join();
  closing.join();
}

// The kernel may give the next open file the name of the one that was closed.
TEST_F(LocksTest, ALockUnderTheNameOfOneThatIsJustBeingLetGoStays) {
  EXPECT_TRUE(Set(Exclusive(kProcess, /*flock=*/true)).ok());
  cluster_.script().Add({v1::METADATA_LOCK, Status(ErrorCode::kUnavailable, "not yet")});
  std::thread closing([this, closed = std::exchange(file_, Open(inode_).file)] {
    locks().ReleaseFile(closed);
    Close(closed);
  });
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_LOCK, 2));
  EXPECT_TRUE(Set(Exclusive(kProcess, /*flock=*/true)).ok());
  closing.join();
  EXPECT_EQ(Holder(), kProcess);
}

TEST_F(LocksTest, WhoeverIsKilledLeavesNoLockBehindThatHeDidNotHave) {
  is_there_ = false;
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  EXPECT_EQ(Holder(), 0u);
  LockByOthers();
  Wait(kProcess);
  UnlockByOthers();
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kOk);
  EXPECT_TRUE(Within(std::chrono::seconds(20), [this] { return Holder() == 0; }));
  is_there_ = true;
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  is_there_ = false;  // a child that inherited the open file, and is killed as it locks again
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  EXPECT_EQ(Holder(), kProcess);
}

TEST_F(LocksTest, WhoeverWaitsHoldsNoThreadAndIsToldWhenItIsDecided) {
  LockByOthers();
  Wait(kProcess);
  EXPECT_FALSE(Answer().has_value());
  ASSERT_EQ(Waiting(), 1);
  UnlockByOthers();
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kOk);
  EXPECT_EQ(Holder(), kProcess);
}

TEST_F(LocksTest, AWordThatWasLostDoesNoHarm) {
  LockByOthers();
  Wait(kProcess);
  UnlockSilently();
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kOk);
}

class RuleL8Mount : public LocksTest {
 protected:
  // It wanted it in another mode, and nobody answers.
  void InterruptOneThatHasTheLockAlready() {
    FileLock shared = Exclusive(kProcess);
    shared.type = FileLock::Type::kShared;
    EXPECT_TRUE(Set(shared).ok());
    LockByOthers(v1::LOCK_SHARED);
    const uint64_t wait = Wait(kProcess);
    cluster_.StopMetaserver();
    locks().Interrupt(wait);
    EXPECT_EQ(AwaitAnswer(), ErrorCode::kCancelled);
  }
};

TEST_F(RuleL8Mount, AnInterruptAnswersWhatBecameOfTheLock) {
  LockByOthers();
  locks().Interrupt(Wait(kProcess));
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kCancelled);
  EXPECT_EQ(Waiting(), 0);
  UnlockByOthers();
  EXPECT_EQ(Holder(), 0u);
}

TEST_F(RuleL8Mount, AnInterruptThatComesTooLateFindsTheLockThere) {
  LockByOthers();
  const uint64_t wait = Wait(kProcess);
  UnlockSilently();
  locks().Interrupt(wait);
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kOk);
  EXPECT_EQ(Holder(), kProcess);
}

TEST_F(RuleL8Mount, ACancelWhoseAnswerWasLostIsTheSameOneAgain) {
  LockByOthers();
  cluster_.script().Add({v1::METADATA_CANCEL_LOCK, Status(ErrorCode::kUnavailable, "lost"),
                         /*run_first=*/true});
  locks().Interrupt(Wait(kProcess));
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kCancelled);
}

TEST_F(RuleL8Mount, OneThatIsInterruptedWhileNobodyAnswersGoesOnAndLeavesNoLockBehind) {
  LockByOthers();
  const uint64_t wait = Wait(kProcess);
  cluster_.StopMetaserver();
  locks().Interrupt(wait);
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kCancelled);
  UnlockByOthers();
  EXPECT_EQ(Holder(), kProcess);
  cluster_.StartMetaserver();
  EXPECT_TRUE(Within(std::chrono::seconds(20), [this] { return Holder() == 0; }));
}

TEST_F(RuleL8Mount, OneThatIsInterruptedWhileNobodyAnswersKeepsWhatItHadBefore) {
  InterruptOneThatHasTheLockAlready();
  UnlockByOthers();
  cluster_.StartMetaserver();
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_CANCEL_LOCK, 1));
  locks().EndWaits();
  EXPECT_EQ(Holder(), kProcess);
}

TEST_F(RuleL8Mount, OneThatIsInterruptedAndClosesTheFileKeepsNothing) {
  InterruptOneThatHasTheLockAlready();
  std::thread closing([this] { locks().ReleaseOwner(file_, kProcess); });
  UnlockByOthers();
  cluster_.StartMetaserver();
  closing.join();
  EXPECT_TRUE(Within(std::chrono::seconds(20), [this] { return Holder() == 0; }));
}

TEST_F(LocksTest, WhatIsLetGoLateIsNotWhatWasLockedSince) {
  MountOptions options = cluster_.Options();
  options.timeout = kShortTimeout;
  Close(std::move(file_));
  Mount(std::move(options));
  file_ = Create("other");
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  cluster_.StopMetaserver();
  locks().ReleaseOwner(file_, kProcess);
  cluster_.StartMetaserver();
  ASSERT_TRUE(Within(std::chrono::seconds(20), [&] { return Set(Exclusive(kProcess)).ok(); }));
  // Looked at by the same thread, and later.
  Wait(kOther);
  const uint64_t asked = Asked();
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_LOCK, asked + 1));
  EXPECT_EQ(Holder(), kProcess);
}

TEST_F(LocksTest, TellsWhoIsInTheWay) {
  EXPECT_EQ(locks().Test(file_, Exclusive(kProcess))->type, FileLock::Type::kNone);
  FileLock held = Exclusive(kProcess);
  held.pid = 77;
  held.first = 5;
  EXPECT_TRUE(Set(held).ok());
  const Result<FileLock> found = locks().Test(file_, Exclusive(kOther));
  EXPECT_EQ(found->type, FileLock::Type::kExclusive);
  EXPECT_EQ(found->pid, 77u);
  EXPECT_EQ(found->first, 5u);
}

TEST_F(LocksTest, RuleL1LocksGoWithTheSessionAndTheFileAnswersIoErrors) {
  EXPECT_TRUE(Set(Exclusive(kProcess)).ok());
  Wait(kOther);
  cluster_.metadata().DropSessions();
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kIoError);
  EXPECT_EQ(Set(Exclusive(kProcess)).code(), ErrorCode::kIoError);
  EXPECT_EQ(Set(Nothing(kProcess)).code(), ErrorCode::kIoError);
  EXPECT_EQ(locks().Test(file_, Exclusive(kProcess)).error().code(), ErrorCode::kIoError);
}

TEST_F(LocksTest, RuleL14ALostLockIsListedUntilItsFileIsClosed) {
  FileLock of_file = Exclusive(kOther, /*flock=*/true);
  of_file.pid = 77;
  ASSERT_TRUE(Set(of_file).ok());
  ASSERT_TRUE(Set(Exclusive(kProcess)).ok());
  EXPECT_TRUE(locks().LostLocks().empty());
  cluster_.metadata().DropSessions();
  const OpenFilePtr later = Create("later");
  locks().Set(later, Exclusive(kProcess), [](const Status& status) { return status.ok(); });
  EXPECT_EQ(Set(Nothing(kProcess)).code(), ErrorCode::kIoError);
  EXPECT_EQ(locks().LostLocks().size(), 2u);

  locks().ReleaseOwner(file_, kProcess);
  ASSERT_EQ(locks().LostLocks().size(), 1u);
  EXPECT_EQ(locks().LostLocks()[0].inode, file_->inode);
  EXPECT_EQ(locks().LostLocks()[0].pid, 77u);
  locks().ReleaseFile(file_);
  EXPECT_TRUE(locks().LostLocks().empty());
  Close(later);
}

TEST_F(LocksTest, RuleL14ACloseThatFindsTheSessionGoneLeavesNoLostLock) {
  ASSERT_TRUE(Set(Exclusive(kProcess)).ok());
  cluster_.script().Add({v1::METADATA_LOCK, Status(ErrorCode::kUnknownSession, "scripted")});
  locks().ReleaseFile(file_);
  cluster_.metadata().DropSessions();
  EXPECT_TRUE(locks().LostLocks().empty());
}

TEST_F(LocksTest, RuleL14AChangeThatFindsTheSessionGoneIsCheckedAgain) {
  ASSERT_TRUE(Set(Exclusive(kProcess)).ok());
  Identity holder;
  holder.check_change = [&] {
    if (!locks().LostLocks().empty()) return Status(ErrorCode::kIoError, "a lock is lost");
    cluster_.metadata().DropSessions();
    return OkStatus();
  };
  ExpectCode(mount_->Unlink(holder, kRootInode, "file"), ErrorCode::kIoError);
  ExpectCode(internal::StatusOf(mount_->Open(holder, inode_, O_WRONLY)), ErrorCode::kIoError);
  Close(ValueOf(mount_->Open(holder, inode_, O_RDONLY)).file);
  EXPECT_TRUE(mount_->Unlink(who_, kRootInode, "file").ok());
}

TEST_F(LocksTest, WhoeverWaitsWhenTheMountEndsIsTold) {
  LockByOthers();
  Wait(kProcess);
  locks().EndWaits();
  EXPECT_EQ(AwaitAnswer(), ErrorCode::kIoError);
}

}  // namespace
}  // namespace cairn::testing
