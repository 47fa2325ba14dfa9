// Real mounts on the real Metadata service: what a delegation saves, and what it must not change.
#include "client/metadata/delegation.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <atomic>
#include <future>

#include "client/file_locks.h"
#include "client/file_system.h"
#include "client/open_file.h"
#include "common/disk_room.h"
#include "common/periodic_thread.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "rpc/channel_pool.h"
#include "rpc/server.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"
#include "tests/support/memory_metaserver.h"

namespace cairn::testing {
namespace {

using namespace std::chrono_literals;
using MountPtr = std::unique_ptr<MountedFileSystem>;

constexpr uint64_t kDiskBytes = uint64_t{100} << 30;

class DelegationTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (int method = v1::METADATA_OPEN_SESSION; method <= v1::METADATA_COMMIT_CHANGES; ++method) {
      counting_.HandleRaw(static_cast<v1::Method>(method), [this, method](auto call) {
        Serve(static_cast<v1::Method>(method), std::move(call));
      });
    }
    FrameServerOptions options;
    options.unix_path = place_ / "meta.sock";
    options.hello.set_min_version(1);
    options.hello.set_max_version(1);
    options.hello.set_cluster_id("test");
    options.hello.set_role(v1::ROLE_METASERVER);
    server_ = FrameServer::Start(options, counting_).value();
    ticker_.Start("test-ticker", 10ms, [this] { leader_.Tick(); });
    mount_ = Mount();
    top_ = MakeDirectory(*mount_, kRootInode, "top");
    AwaitDelegation();
  }
  void TearDown() override {
    refuses_batches_ = false;
    mount_.reset();
    ticker_.Stop();
    server_->Stop();
  }

  void Serve(v1::Method method, std::shared_ptr<ServerCall> call) {
    const bool is_periodic = method == v1::METADATA_LISTEN || method == v1::METADATA_FIND_LEADER ||
                             method == v1::METADATA_RENEW_SESSION;
    if (is_away_) return call->Fail(Status(ErrorCode::kUnavailable, "away for the test"));
    if (!is_periodic) ++round_trips_;
    if (method == v1::METADATA_COMMIT_WRITE) ++write_commits_;
    if (method == v1::METADATA_COMMIT_CHANGES) {
      ++batches_;
      if (refuses_batches_) return call->Fail(Status(ErrorCode::kBusy, "refused by the test"));
    }
    leader_.dispatcher().Dispatch(method, std::move(call));
  }

  // Nothing is sent for the sake of time alone, so the counts do not depend on the machine.
  MountPtr Mount(const std::function<void(MountOptions&)>& adjust = [](MountOptions&) {}) {
    MountOptions options;
    options.metaservers = {{"", 0, place_ / "meta.sock"}};
    options.timeout = 30s;
    options.access_times = AccessTimeRule::kNever;
    options.buffers.batch_delay = 1h;
    options.buffers.idle_delegation = 1h;
    options.silence_clock = &silence_clock_;
    adjust(options);
    return MountedFileSystem::Mount(std::move(options)).value();
  }

  // The first changes go to the leader, because the mount has not heard yet that it may ask.
  void AwaitDelegation() {
    const Deadline deadline = Deadline::After(30s);
    ASSERT_THAT(mount_->Lookup(root_, kRootInode, "top"), IsOk());
    AttributeChanges touch;
    touch.mode = 0755;
    for (int before = -1; before != round_trips_;) {
      before = round_trips_;
      ASSERT_FALSE(deadline.Passed());
      ASSERT_THAT(mount_->SetAttributesOf(root_, top_, touch), IsOk());
    }
    ASSERT_THAT(mount_->FsyncDirectory(top_), IsOk());
    round_trips_ = batches_ = 0;
  }

  InodeId MakeDirectory(MountedFileSystem& mount, InodeId parent, const std::string& name) {
    return InodeId(mount.MakeDirectory(root_, parent, name, 0755).value().attributes.st_ino);
  }
  OpenFilePtr Create(MountedFileSystem& mount, InodeId parent, const std::string& name,
                     const std::string& contents) {
    OpenFilePtr file = mount.Create(root_, parent, name, 0644, O_RDWR | O_EXCL).value().file;
    EXPECT_THAT(mount.Write(0, file, 0, std::as_bytes(std::span(contents)), O_RDWR), IsOk());
    return file;
  }
  InodeId WriteFile(MountedFileSystem& mount, InodeId parent, const std::string& name,
                    const std::string& contents) {
    OpenFilePtr file = Create(mount, parent, name, contents);
    const InodeId inode = file->inode;
    EXPECT_THAT(mount.Flush(file), IsOk());
    mount.Release(std::move(file));
    return inode;
  }
  std::string ReadFile(MountedFileSystem& mount, InodeId parent, const std::string& name) {
    const InodeId inode(mount.Lookup(root_, parent, name).value().attributes.st_ino);
    OpenFilePtr file = mount.Open(root_, inode, O_RDONLY).value().file;
    std::string contents;
    const std::vector<Payload> slices = mount.Read(file, 0, 8192).value();
    for (const Payload& slice : slices) contents += slice.view();
    mount.Release(std::move(file));
    return contents;
  }
  bool IsCommitted(InodeId parent, const std::string& name) {
    return FindEntry(*leader_.state().View(), parent, name).value().has_value();
  }
  static Status Lock(MountedFileSystem& mount, const OpenFilePtr& file, uint64_t owner,
                     FileLock::Type type) {
    FileLock lock;
    lock.owner = owner;
    lock.type = type;
    Status outcome;
    mount.locks().Set(file, lock, [&](const Status& status) {
      outcome = status;
      return true;
    });
    return outcome;
  }
  uint64_t LogEntries() { return LoadState(*leader_.state().View()).value().applied_index(); }
  Status Evict(SessionId session) {
    std::promise<Status> done;
    leader_.service().keeper().ShutOut(session,
                                       [&](const Status& status) { done.set_value(status); });
    return done.get_future().get();
  }

  void SleepUntilItIsLost(SessionId session) {
    is_away_ = true;
    silence_clock_.Advance(45s);
    EXPECT_THAT(Evict(session), IsOk());
    is_away_ = false;
  }

  const Identity root_{};
  ManualClock silence_clock_;
  std::atomic<bool> is_away_{false};
  TemporaryDirectory place_;
  const SystemClock clock_{};
  std::atomic<uint64_t> free_bytes_{kDiskBytes};
  std::vector<LogEntry> entries_;
  MemoryMetaserver leader_{entries_, clock_, Term(1), std::make_unique<DiskReserve>([this] {
                             return Result<DiskSpace>(DiskSpace{kDiskBytes, free_bytes_});
                           })};
  std::atomic<int> round_trips_{0};
  std::atomic<int> batches_{0};
  std::atomic<int> write_commits_{0};
  std::atomic<bool> refuses_batches_{false};
  Dispatcher counting_;
  std::unique_ptr<FrameServer> server_;
  PeriodicThread ticker_;
  MountPtr mount_;
  InodeId top_;
};

TEST_F(DelegationTest, AThousandSmallFilesAreFiveFramesAndFiveLogEntries) {
  const uint64_t entries = LogEntries();
  for (int i = 0; i < 1000; ++i) {
    const std::string name = std::to_string(i);
    EXPECT_THAT(mount_->Lookup(root_, top_, name), StatusIs(ErrorCode::kNotFound));
    WriteFile(*mount_, top_, name, std::string(4096, 'x'));
  }
  ASSERT_THAT(mount_->FsyncDirectory(top_), IsOk());
  EXPECT_LE(round_trips_, 5);
  EXPECT_LE(LogEntries() - entries, 5u);
  EXPECT_EQ(ReadFile(*Mount(), top_, "999"), std::string(4096, 'x'));
}

TEST_F(DelegationTest, NoKindOfChangeNeedsARoundTripAndAnFsyncNeedsOne) {
  const InodeId directory = MakeDirectory(*mount_, top_, "d");
  const InodeId file = WriteFile(*mount_, directory, "f", "contents");
  const Entry link = mount_->MakeSymlink(root_, directory, "s", "f").value();
  EXPECT_EQ(mount_->ReadSymlink(InodeId(link.attributes.st_ino)).value(), "f");
  EXPECT_THAT(mount_->MakeNode(root_, directory, "p", S_IFIFO | 0600, 0), IsOk());
  EXPECT_THAT(mount_->Link(root_, file, top_, "g"), IsOk());
  EXPECT_THAT(mount_->Rename(root_, directory, "f", top_, "h", 0), IsOk());
  AttributeChanges changes;
  changes.mode = 0600;
  changes.uid = 7;
  changes.modify_time = WallTime{5, 6};
  changes.size = 3;
  EXPECT_THAT(mount_->SetAttributesOf(root_, file, changes), IsOk());
  EXPECT_THAT(mount_->SetXattr(root_, file, "user.a", "value", 0), IsOk());
  EXPECT_EQ(mount_->GetXattr(root_, file, "user.a").value(), "value");
  EXPECT_EQ(mount_->ListXattrs(root_, file).value().size(), 1u);
  EXPECT_EQ(mount_->ReadDirectory(root_, directory, 0, 100, true).value().size(), 2u);
  EXPECT_THAT(mount_->Unlink(root_, directory, "s"), IsOk());
  EXPECT_THAT(mount_->Unlink(root_, directory, "p"), IsOk());
  EXPECT_THAT(mount_->RemoveDirectory(root_, top_, "d"), IsOk());
  EXPECT_EQ(ReadFile(*mount_, top_, "h"), "con");
  EXPECT_EQ(round_trips_, 0);
  EXPECT_FALSE(IsCommitted(top_, "h"));

  OpenFilePtr open = mount_->Open(root_, file, O_RDONLY).value().file;
  EXPECT_THAT(mount_->Fsync(open), IsOk());
  mount_->Release(std::move(open));
  EXPECT_EQ(round_trips_, 1);
  const v1::InodeRecord record = LoadInode(*leader_.state().View(), file).value();
  EXPECT_EQ(record.file().inline_data(), "con");
  EXPECT_EQ(record.attributes().links(), 2u);
  EXPECT_EQ(record.attributes().modify_time().seconds(), 5);
}

TEST_F(DelegationTest, ErrorsComeFromTheMountItself) {
  const Identity user{1000, 1000, {}, 0};
  const InodeId directory = MakeDirectory(*mount_, top_, "d");
  WriteFile(*mount_, directory, "f", "x");
  EXPECT_THAT(mount_->MakeDirectory(root_, top_, "d", 0755), StatusIs(ErrorCode::kExists));
  EXPECT_THAT(mount_->RemoveDirectory(root_, top_, "d"), StatusIs(ErrorCode::kNotEmpty));
  EXPECT_THAT(mount_->Unlink(root_, top_, "d"), StatusIs(ErrorCode::kIsDirectory));
  EXPECT_THAT(mount_->Unlink(root_, top_, "absent"), StatusIs(ErrorCode::kNotFound));
  EXPECT_THAT(mount_->Unlink(user, directory, "f"), StatusIs(ErrorCode::kAccessDenied));
  EXPECT_THAT(mount_->Rename(root_, top_, "d", directory, "e", 0),
              StatusIs(ErrorCode::kInvalidArgument));
  EXPECT_EQ(round_trips_, 0);
}

TEST_F(DelegationTest, ChangesAreCommittedWithoutAnFsyncAndAnIdleDelegationEnds) {
  mount_ = Mount([](MountOptions& options) {
    options.buffers.batch_delay = BufferLimits().batch_delay;
    options.buffers.idle_delegation = BufferLimits().idle_delegation;
  });
  AwaitDelegation();
  MakeDirectory(*mount_, top_, "d");
  const Deadline deadline = Deadline::After(30s);
  while (leader_.leases().CountDelegations(SessionId()) > 0) {
    ASSERT_FALSE(deadline.Passed());
    std::this_thread::yield();
  }
  EXPECT_TRUE(IsCommitted(top_, "d"));
}

TEST_F(DelegationTest, RemovingFortyDirectoriesOfAnotherMountTakesAFewRoundTrips) {
  for (int number = 0; number < 40; ++number) {
    const std::string name = std::to_string(number);
    const InodeId directory = MakeDirectory(*mount_, top_, name);
    for (int i = 0; i < 10; ++i) WriteFile(*mount_, directory, std::to_string(i), "x");
  }
  mount_.reset();
  mount_ = Mount();
  AwaitDelegation();
  for (int number = 0; number < 40; ++number) {
    const std::string name = std::to_string(number);
    const InodeId directory(mount_->Lookup(root_, top_, name).value().attributes.st_ino);
    for (int i = 0; i < 10; ++i) {
      ASSERT_THAT(mount_->Unlink(root_, directory, std::to_string(i)), IsOk());
    }
    ASSERT_THAT(mount_->RemoveDirectory(root_, top_, name), IsOk());
  }
  // A machine that stalls for a second sends one change more the ordinary way.
  EXPECT_LE(round_trips_, 8);
}

TEST_F(DelegationTest, AGrantDoesNotRepeatTheFilesOfEarlierOnes) {
  for (int i = 0; i < 2000; ++i)
    WriteFile(*mount_, top_, std::to_string(i), std::string(4096, 'x'));
  mount_.reset();
  mount_ = Mount();
  AwaitDelegation();
  for (int i = 0; i < 2000; ++i)
    ASSERT_THAT(mount_->Unlink(root_, top_, std::to_string(i)), IsOk());
  EXPECT_LE(round_trips_, 14) << "nine grants of 1 MiB hold all files";
}

TEST_F(DelegationTest, TheAccessTimesOfRemovedInodesAreNotSent) {
  mount_ = Mount([](MountOptions& options) { options.access_times = AccessTimeRule::kAlways; });
  AwaitDelegation();
  const InodeId directory = MakeDirectory(*mount_, top_, "d");
  WriteFile(*mount_, directory, "f", "contents");
  EXPECT_EQ(ReadFile(*mount_, directory, "f"), "contents");
  EXPECT_THAT(mount_->ReadDirectory(root_, directory, 0, 10, false), IsOk());
  EXPECT_THAT(mount_->Unlink(root_, directory, "f"), IsOk());
  EXPECT_THAT(mount_->RemoveDirectory(root_, top_, "d"), IsOk());
  mount_.reset();
  EXPECT_EQ(write_commits_, 0);
}

TEST_F(DelegationTest, AnotherMountSeesQueuedChangesAndBytesThatAreStillBuffered) {
  const MountPtr other = Mount();
  WriteFile(*mount_, top_, "closed", "one");
  OpenFilePtr open = Create(*mount_, top_, "open", "two");
  EXPECT_EQ(other->Lookup(root_, kRootInode, "top").value().attributes.st_mtim.tv_nsec,
            mount_->GetAttributes(top_).value().attributes.st_mtim.tv_nsec);
  EXPECT_EQ(ReadFile(*other, top_, "closed"), "one");
  EXPECT_EQ(ReadFile(*other, top_, "open"), "two");
  mount_->Release(std::move(open));
  // The first mount's cache is recalled as usual afterwards.
  ASSERT_THAT(other->Unlink(root_, top_, "closed"), IsOk());
  EXPECT_THAT(mount_->Lookup(root_, top_, "closed"), StatusIs(ErrorCode::kNotFound));
}

TEST_F(DelegationTest, AClientWithoutLeasesSeesQueuedChanges) {
  ChannelOptions options;
  options.hello.set_role(v1::ROLE_CLIENT);
  ChannelPool channels(options);
  client::LeaderChannel other(&channels, {{"", 0, place_ / "meta.sock"}});
  v1::OpenSessionRequest open;
  open.set_client_id("without leases");
  const Deadline deadline = Deadline::After(30s);
  v1::MakeDirectoryRequest request;
  request.mutable_id()->set_session(
      other.Fetch<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, open, deadline)
          .value()
          .session());
  request.mutable_id()->set_sequence(1);
  request.set_parent(top_.value);
  request.set_name("d");
  MakeDirectory(*mount_, top_, "d");
  EXPECT_THAT(other.Fetch<v1::EntryResponse>(v1::METADATA_MAKE_DIRECTORY, request, deadline),
              StatusIs(ErrorCode::kExists));
}

TEST_F(DelegationTest, RuleC11AFileThatAnotherMountHoldsOpenOutlivesItsName) {
  const MountPtr other = Mount();
  const InodeId file = WriteFile(*mount_, top_, "f", "kept");
  ASSERT_THAT(other->Lookup(root_, top_, "f"), IsOk());
  OpenFilePtr open = other->Open(root_, file, O_RDONLY).value().file;
  // This recalls the other mount's lease, so that only its open protects the file.
  AttributeChanges change;
  change.mode = 0600;
  ASSERT_THAT(mount_->SetAttributesOf(root_, file, change), IsOk());
  AwaitDelegation();
  ASSERT_THAT(mount_->Unlink(root_, top_, "f"), IsOk());
  ASSERT_THAT(mount_->FsyncDirectory(top_), IsOk());
  EXPECT_EQ(other->GetAttributes(file).value().attributes.st_size, 4);
  other->Release(std::move(open));
}

TEST_F(DelegationTest, RuleC11AFileThatWasOpenedUnderTheDelegationOutlivesItsName) {
  const MountPtr other = Mount();
  OpenFilePtr open = Create(*mount_, top_, "f", "kept");
  ASSERT_THAT(other->Unlink(root_, top_, "f"), IsOk());
  EXPECT_EQ(mount_->Read(open, 0, 10).value().at(0).view(), "kept");
  mount_->Release(std::move(open));
}

TEST_F(DelegationTest, AnUnlinkedFileGoesWhenItIsClosed) {
  OpenFilePtr open = Create(*mount_, top_, "f", "kept");
  const InodeId file = open->inode;
  ASSERT_THAT(mount_->Unlink(root_, top_, "f"), IsOk());
  ASSERT_THAT(mount_->Fsync(open), IsOk());
  EXPECT_THAT(LoadInode(*leader_.state().View(), file), IsOk());
  mount_->Release(std::move(open));
  const Deadline deadline = Deadline::After(30s);
  while (LoadInode(*leader_.state().View(), file).has_value()) {
    ASSERT_FALSE(deadline.Passed());
    ASSERT_THAT(mount_->FlushAll(deadline), IsOk());
  }
}

TEST_F(DelegationTest, AnIdleFileWhoseNameOnlyTheDelegationKnowsGoesWithItsName) {
  const InodeId file = WriteFile(*mount_, top_, "f", "contents");
  mount_.reset();
  mount_ = Mount();
  AwaitDelegation();
  EXPECT_EQ(ReadFile(*mount_, top_, "f"), "contents");
  ASSERT_THAT(mount_->Unlink(root_, top_, "f"), IsOk());
  ASSERT_THAT(mount_->FsyncDirectory(top_), IsOk());
  EXPECT_THAT(LoadInode(*leader_.state().View(), file), StatusIs(ErrorCode::kStaleHandle));
}

TEST_F(DelegationTest, MountsThatTakeTurnsStopAskingAndOneThatIsAloneAsksAgain) {
  const MountPtr other = Mount();
  for (int i = 0; i < 200; ++i) {
    MakeDirectory(*mount_, top_, "a" + std::to_string(i));
    MakeDirectory(*other, top_, "b" + std::to_string(i));
  }
  EXPECT_LE(batches_, 80);
  round_trips_ = 0;
  for (int i = 0; i < 2000; ++i) MakeDirectory(*mount_, top_, "c" + std::to_string(i));
  EXPECT_LE(round_trips_, 300);
}

TEST_F(DelegationTest, WithoutQueueingEveryChangeIsCommittedWhenItReturns) {
  MakeDirectory(*mount_, top_, "queued");
  ASSERT_THAT(mount_->StopQueueingChanges(), IsOk());
  EXPECT_TRUE(IsCommitted(top_, "queued"));
  for (int i = 0; i < 10; ++i) {
    MakeDirectory(*mount_, top_, std::to_string(i));
    EXPECT_TRUE(IsCommitted(top_, std::to_string(i)));
  }
}

TEST_F(DelegationTest, WithSyncCloseACloseCommitsTheFileAndItsName) {
  mount_ = Mount([](MountOptions& options) { options.sync_close = true; });
  AwaitDelegation();
  const InodeId file = WriteFile(*mount_, top_, "f", "contents");
  EXPECT_EQ(round_trips_, 1);
  EXPECT_EQ(LoadInode(*leader_.state().View(), file).value().file().inline_data(), "contents");
}

TEST_F(DelegationTest, AMountThatIsShutOutReportsWhatItLostAndNeverSendsIt) {
  const InodeId directory = MakeDirectory(*mount_, top_, "d");
  OpenFilePtr open = Create(*mount_, directory, "f", "lost");
  ASSERT_THAT(mount_->Flush(open), IsOk());
  ASSERT_THAT(Evict(open->session), IsOk());
  EXPECT_THAT(mount_->Fsync(open), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(mount_->Flush(open), StatusIs(ErrorCode::kIoError));
  mount_->Release(std::move(open));
  EXPECT_TRUE(mount_->ResumeChanges());
  EXPECT_THAT(mount_->FsyncDirectory(top_), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(mount_->FsyncDirectory(top_), IsOk()) << "a loss is reported once";
  MakeDirectory(*mount_, top_, "later");
  EXPECT_THAT(mount_->Lookup(root_, top_, "d"), StatusIs(ErrorCode::kNotFound));
  mount_.reset();
  EXPECT_FALSE(IsCommitted(top_, "d"));
  EXPECT_TRUE(IsCommitted(top_, "later"));
}

TEST_F(DelegationTest, RuleL1AFileThatWasMadeUnderADelegationComesBackAfterASleep) {
  OpenFilePtr file = Create(*mount_, top_, "f", "kept");
  ASSERT_THAT(mount_->Fsync(file), IsOk());
  SleepUntilItIsLost(file->session);
  // The end of the session has cut the file, so a write would need a chunkserver.
  const Result<std::vector<Payload>> slices = mount_->Read(file, 0, 100);
  ASSERT_THAT(slices, IsOk());
  EXPECT_EQ(slices->at(0).view(), "kept");
  EXPECT_THAT(mount_->Fsync(file), IsOk());
  mount_->Release(std::move(file));
}

TEST_F(DelegationTest, RuleL1AFileWhoseQueuedContentsWereLostDoesNotComeBack) {
  OpenFilePtr untouched = Create(*mount_, top_, "untouched", "kept");
  OpenFilePtr file = Create(*mount_, top_, "f", "good");
  ASSERT_THAT(mount_->Fsync(untouched), IsOk());
  ASSERT_THAT(mount_->Fsync(file), IsOk());
  OpenFilePtr reader = mount_->Open(root_, file->inode, O_RDONLY).value().file;
  OpenFilePtr bystander = mount_->Open(root_, untouched->inode, O_RDONLY).value().file;
  ASSERT_THAT(mount_->Write(0, file, 0, std::as_bytes(std::span("lost", 4)), O_RDWR), IsOk());
  ASSERT_THAT(mount_->Flush(file), IsOk());
  SleepUntilItIsLost(file->session);
  EXPECT_THAT(mount_->Read(reader, 0, 4), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(mount_->Read(bystander, 0, 4), IsOk());
  EXPECT_THAT(mount_->Read(untouched, 0, 4), StatusIs(ErrorCode::kIoError));
  for (const OpenFilePtr& open : {untouched, file, reader, bystander}) mount_->Release(open);
}

TEST_F(DelegationTest, AFileWhoseContentsWereLostReplacesNoOtherAndShowsWhatIsCommitted) {
  WriteFile(*mount_, top_, "final", "good");
  OpenFilePtr open = Create(*mount_, top_, "temporary", "");
  const InodeId file = open->inode;
  const SessionId session = open->session;
  ASSERT_THAT(mount_->Fsync(open), IsOk());
  ASSERT_THAT(mount_->Write(0, open, 0, std::as_bytes(std::span("lost")), O_RDWR), IsOk());
  ASSERT_THAT(mount_->Flush(open), IsOk());
  mount_->Release(std::move(open));
  ASSERT_THAT(Evict(session), IsOk());
  ASSERT_THAT(mount_->Space(kRootInode),
              IsOk());  // It sends the queue, and so finds the session gone.
  EXPECT_TRUE(mount_->ResumeChanges());

  EXPECT_THAT(mount_->Rename(root_, top_, "temporary", top_, "final", 0),
              StatusIs(ErrorCode::kIoError));
  EXPECT_EQ(ReadFile(*mount_, top_, "final"), "good");
  EXPECT_EQ(mount_->GetAttributes(file).value().attributes.st_size, 0);
  EXPECT_EQ(ReadFile(*mount_, top_, "temporary"), "");
}

TEST_F(DelegationTest, RuleL13NoRemovalAndNoFsyncOvertakesALostCopy) {
  const InodeId source = MakeDirectory(*mount_, top_, "source");
  const OpenFilePtr original = Create(*mount_, source, "a", "precious");
  ASSERT_THAT(mount_->Fsync(original), IsOk());
  WriteFile(*mount_, top_, "b", "precious");
  ASSERT_THAT(Evict(original->session), IsOk());
  ASSERT_THAT(mount_->Space(kRootInode), IsOk());
  for (int tries = 0; tries < 3; ++tries) {
    EXPECT_THAT(mount_->FsyncDirectory(kRootInode), StatusIs(ErrorCode::kIoError));
    EXPECT_THAT(mount_->Unlink(root_, source, "a"), StatusIs(ErrorCode::kIoError));
  }
  EXPECT_EQ(ReadFile(*mount_, source, "a"), "precious");

  EXPECT_TRUE(mount_->ResumeChanges());
  EXPECT_THAT(mount_->Fsync(original), StatusIs(ErrorCode::kIoError)) << "its program was not told";
  EXPECT_THAT(mount_->Unlink(root_, source, "a"), IsOk());
  EXPECT_THAT(mount_->FsyncDirectory(source), IsOk());
  mount_->Release(original);
}

TEST_F(DelegationTest, RuleL13QueuedOpensAndLocksAreNoLoss) {
  const OpenFilePtr file = Create(*mount_, top_, "f", "safe");
  ASSERT_THAT(mount_->Fsync(file), IsOk());
  EXPECT_EQ(ReadFile(*mount_, top_, "f"), "safe");
  ASSERT_THAT(Lock(*mount_, file, 1, FileLock::Type::kShared), IsOk());
  ASSERT_THAT(Evict(file->session), IsOk());
  ASSERT_THAT(mount_->Space(kRootInode), IsOk());
  EXPECT_THAT(mount_->MakeDirectory(root_, top_, "later", 0755), IsOk());
  EXPECT_THAT(mount_->FsyncDirectory(top_), IsOk());
  mount_->Release(file);
}

TEST_F(DelegationTest, AnFsyncOfAFileReportsThatItsRenameWasLost) {
  OpenFilePtr open = Create(*mount_, top_, "old", "contents");
  ASSERT_THAT(mount_->Fsync(open), IsOk());
  ASSERT_THAT(mount_->Rename(root_, top_, "old", top_, "new", 0), IsOk());
  ASSERT_THAT(Evict(open->session), IsOk());
  ASSERT_THAT(mount_->Space(kRootInode), IsOk());
  EXPECT_THAT(mount_->Fsync(open), StatusIs(ErrorCode::kIoError));
  mount_->Release(std::move(open));
}

TEST_F(DelegationTest, AnFsyncThatTimesOutLeavesTheChangesQueued) {
  mount_ = Mount([](MountOptions& options) { options.timeout = 2s; });
  AwaitDelegation();
  refuses_batches_ = true;
  MakeDirectory(*mount_, top_, "d");
  EXPECT_THAT(mount_->FsyncDirectory(top_), StatusIs(ErrorCode::kDeadlineExceeded));
  refuses_batches_ = false;
  ASSERT_THAT(mount_->FlushAll(Deadline::After(30s)), IsOk());
  EXPECT_TRUE(IsCommitted(top_, "d"));
}

TEST_F(DelegationTest, WhenTheLeadersDiskFillsUpEveryChangeThatSucceededIsKept) {
  free_bytes_ = MetadataReserveOf(kDiskBytes) - 1;
  const Deadline deadline = Deadline::After(30s);
  int made = 0;
  Result<Entry> entry;
  while ((entry = mount_->MakeDirectory(root_, top_, std::to_string(made), 0755)).has_value()) {
    ASSERT_FALSE(deadline.Passed());
    ++made;
  }
  EXPECT_THAT(entry, StatusIs(ErrorCode::kNoSpace));
  for (int i = 0; i < made; ++i) ASSERT_TRUE(IsCommitted(top_, std::to_string(i)));
}

TEST_F(DelegationTest, ThreadsThatWorkInTheirOwnDirectoriesAllGetThem) {
  const auto work = [&](const std::string& name) {
    const InodeId directory = MakeDirectory(*mount_, kRootInode, name);
    for (int i = 0; i < 200; ++i) {
      WriteFile(*mount_, directory, "new", std::to_string(i));
      EXPECT_THAT(mount_->Rename(root_, directory, "new", directory, "file", 0), IsOk());
    }
    return directory;
  };
  std::vector<std::future<InodeId>> threads;
  for (const char* name : {"a", "b", "c", "d"}) {
    threads.push_back(std::async(std::launch::async, work, name));
  }
  for (const auto& thread : threads) thread.wait();
  EXPECT_LE(round_trips_, 200);
  const MountPtr other = Mount();
  ASSERT_THAT(other->Lookup(root_, kRootInode, "a"), IsOk());
  for (auto& thread : threads) EXPECT_EQ(ReadFile(*other, thread.get(), "file"), "199");
}

constexpr FileLock::Type kExclusive = FileLock::Type::kExclusive;
constexpr FileLock::Type kShared = FileLock::Type::kShared;
constexpr FileLock::Type kUnlock = FileLock::Type::kNone;

TEST_F(DelegationTest, LocksOfADelegatedFileNeedNoRoundTripAndNoFsyncWaitsForThem) {
  const OpenFilePtr file = Create(*mount_, top_, "f", "x");
  ASSERT_THAT(mount_->Fsync(file), IsOk());
  round_trips_ = 0;
  for (int i = 0; i < 100; ++i) {
    for (const FileLock::Type type : {kShared, kExclusive, kUnlock}) {
      ASSERT_THAT(Lock(*mount_, file, 1, type), IsOk());
    }
  }
  EXPECT_THAT(Lock(*mount_, file, 1, kShared), IsOk());
  EXPECT_THAT(Lock(*mount_, file, 2, kShared), IsOk());
  EXPECT_THAT(mount_->Fsync(file), IsOk());
  EXPECT_EQ(round_trips_, 0);
}

TEST_F(DelegationTest, AQueuedLockKeepsOutProgramsOfThisMountAndOfOthers) {
  for (const bool same_mount : {true, false}) {
    const std::string name = same_mount ? "f" : "g";
    const OpenFilePtr file = Create(*mount_, top_, name, "x");
    ASSERT_THAT(Lock(*mount_, file, 1, kExclusive), IsOk());
    const MountPtr second = Mount();
    MountedFileSystem& other = same_mount ? *mount_ : *second;
    ASSERT_THAT(other.Lookup(root_, top_, name), IsOk());
    const OpenFilePtr theirs = other.Open(root_, file->inode, O_RDWR).value().file;
    EXPECT_THAT(Lock(other, theirs, 2, kShared), StatusIs(ErrorCode::kWouldBlock));
    ASSERT_THAT(Lock(*mount_, file, 1, kUnlock), IsOk());
    EXPECT_THAT(Lock(other, theirs, 2, kShared), IsOk());
    EXPECT_THAT(Lock(*mount_, file, 1, kExclusive), StatusIs(ErrorCode::kWouldBlock));
    ASSERT_THAT(mount_->FsyncDirectory(top_), IsOk());
  }
}

TEST_F(DelegationTest, AFileIsAskedForWhenItIsLockedAndComesWithItsLocks) {
  const OpenFilePtr file = Create(*mount_, top_, "database", "x");
  ASSERT_THAT(Lock(*mount_, file, 1, kShared), IsOk());
  // The conflict goes to the leader, and the mount forgets the file.
  ASSERT_THAT(Lock(*mount_, file, 2, kExclusive), StatusIs(ErrorCode::kWouldBlock));
  const Deadline deadline = Deadline::After(30s);
  for (int before = -1; before != round_trips_;) {
    ASSERT_FALSE(deadline.Passed());
    WriteFile(*mount_, top_, "journal", "x");
    ASSERT_THAT(mount_->Unlink(root_, top_, "journal"), IsOk());
    before = round_trips_;
    ASSERT_THAT(Lock(*mount_, file, 3, kShared), IsOk());
  }
  ASSERT_THAT(Lock(*mount_, file, 3, kUnlock), IsOk());
  EXPECT_THAT(Lock(*mount_, file, 2, kExclusive), StatusIs(ErrorCode::kWouldBlock));
}

TEST_F(DelegationTest, AFileThatAnotherMountHasLockedIsNotDelegated) {
  const OpenFilePtr file = Create(*mount_, top_, "database", "x");
  ASSERT_THAT(mount_->Fsync(file), IsOk());
  const MountPtr other = Mount();
  const OpenFilePtr theirs = other->Open(root_, file->inode, O_RDWR).value().file;
  ASSERT_THAT(Lock(*other, theirs, 1, kExclusive), IsOk());
  AwaitDelegation();
  for (int i = 0; i < 20; ++i) {
    WriteFile(*mount_, top_, std::to_string(i), "x");
    ASSERT_THAT(Lock(*mount_, file, 1, kShared), StatusIs(ErrorCode::kWouldBlock));
  }
}

}  // namespace
}  // namespace cairn::testing
