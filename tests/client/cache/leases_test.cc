// What a mount does with leases, and what it pays when it is alone.
#include <sys/stat.h>

#include <atomic>
#include <thread>
#include <vector>

#include "cairn/v1/diagnosis.pb.h"
#include "tests/client/fake_kernel.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {

namespace {

class LeasedTest : public MountTest {
 protected:
  // Questions and changes that a caller waited for, or causes.
  size_t RoundTrips() { return cluster_.script().events().size(); }
  void ForgetRoundTrips() { cluster_.script().ForgetEvents(); }
  struct stat Stat(InodeId inode) {
    auto entry = mount_->GetAttributes(inode);
    EXPECT_TRUE(entry.has_value()) << entry.error().ToString();
    return entry.has_value() ? entry->attributes : (struct stat){};
  }
  bool IsThere(const std::string& name) {
    auto entry = mount_->Lookup(who_, kRootInode, name);
    if (!entry.has_value()) ExpectCode(entry.error(), ErrorCode::kNotFound);
    return entry.has_value();
  }
  // A file that was never written is closed at the metaserver a little later.
  void MakeEmptyFile(const std::string& name) {
    Close(Create(name));
    ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_CLOSE, 1));
  }
  void RenameByOther(const std::string& name, const std::string& new_name) {
    v1::RenameRequest request;
    request.set_parent(kRootInode.value);
    request.set_name(name);
    request.set_new_parent(kRootInode.value);
    request.set_new_name(new_name);
    EXPECT_TRUE(cluster_.metadata().Call<v1::RemovedResponse>(v1::METADATA_RENAME, request));
  }
};

TEST_F(LeasedTest, AMountAloneAsksOnce) {
  OpenFilePtr file = Create("x");
  ForgetRoundTrips();
  EXPECT_TRUE(IsThere("x"));
  EXPECT_EQ(Stat(inode_).st_ino, inode_.value);
  EXPECT_TRUE(mount_->CheckAccess(who_, inode_, R_OK).ok());
  EXPECT_EQ(RoundTrips(), 0u);
  EXPECT_FALSE(IsThere("absent"));
  EXPECT_EQ(RoundTrips(), 1u);
  EXPECT_FALSE(IsThere("absent"));
  EXPECT_EQ(RoundTrips(), 1u);
  Close(std::move(file));
}

TEST_F(LeasedTest, OwnChangesAreKnownAtOnce) {
  MountWithoutDelegations();  // Delegated rows would answer in place of the cache.
  EXPECT_FALSE(IsThere("a"));
  Close(Create("a"));
  EXPECT_TRUE(IsThere("a"));
  ASSERT_TRUE(mount_->Rename(who_, kRootInode, "a", kRootInode, "b", 0).ok());
  EXPECT_FALSE(IsThere("a"));
  EXPECT_TRUE(IsThere("b"));
  ASSERT_TRUE(mount_->Unlink(who_, kRootInode, "b").ok());
  EXPECT_FALSE(IsThere("b"));
}

TEST_F(LeasedTest, AnOpenReadAndCloseOfAFileThatIsKnownAskNobody) {
  OpenFilePtr made = Create("x");
  ASSERT_TRUE(Write(made, 0, "known").ok());
  Close(std::move(made));
  Close(Open(inode_, O_RDONLY).file);
  AwaitCommitted();
  ForgetRoundTrips();
  MountedFileSystem::Opened opened = Open(inode_, O_RDONLY);
  EXPECT_TRUE(opened.entry.keep_cache) << "of a large file the kernel has the bytes";
  EXPECT_EQ(Read(opened.file, 0, 10), "known");
  Close(std::move(opened.file));
  EXPECT_EQ(RoundTrips(), 0u);
}

TEST_F(LeasedTest, ARenameIsOneRoundTrip) {
  MountWithoutDelegations();  // Counts the RPCs of direct changes.
  MakeEmptyFile("a");
  ForgetRoundTrips();
  ASSERT_TRUE(mount_->Rename(who_, kRootInode, "a", kRootInode, "b", 0).ok());
  EXPECT_EQ(RoundTrips(), 1u);
}

TEST_F(LeasedTest, BothNamesAreKnownAfterARename) {
  MountWithoutDelegations();  // Delegated rows would answer in place of the cache.
  MakeEmptyFile("a");
  ASSERT_TRUE(mount_->Rename(who_, kRootInode, "a", kRootInode, "b", 0).ok());
  ForgetRoundTrips();
  EXPECT_FALSE(IsThere("a"));
  EXPECT_TRUE(IsThere("b"));
  EXPECT_EQ(RoundTrips(), 0u);
}

// Another client changes the name after the mount has begun its rename.
TEST_F(LeasedTest, ARenameDoesNotCacheAnInodeThatHadLostTheName) {
  MountWithoutDelegations();  // Delays the Rename RPC.
  const InodeId target(mount_->MakeDirectory(who_, kRootInode, "to", 0755)->attributes.st_ino);
  Close(Create("newer"));
  const InodeId newer = inode_;
  Close(Create("a"));
  EXPECT_FALSE(mount_->Lookup(who_, target, "b").has_value());
  cluster_.script().Add({v1::METADATA_RENAME, Status(ErrorCode::kBusy, "later"), false, false, 0});
  std::thread renamer(
      [&] { EXPECT_TRUE(mount_->Rename(who_, kRootInode, "a", target, "b", 0).ok()); });
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_RENAME, 1));
  RenameByOther("a", "older");
  RenameByOther("newer", "a");
  cluster_.script().Clear();
  renamer.join();
  EXPECT_EQ(mount_->Lookup(who_, target, "b")->attributes.st_ino, newer.value);
}

TEST_F(LeasedTest, ARenameBetweenTwoNamesOfOneFileLeavesBoth) {
  MountWithoutDelegations();  // Delegated rows would answer in place of the cache.
  Close(Create("a"));
  ASSERT_TRUE(mount_->Link(who_, inode_, kRootInode, "b").has_value());
  ASSERT_TRUE(mount_->Rename(who_, kRootInode, "a", kRootInode, "b", 0).ok());
  EXPECT_TRUE(IsThere("a"));
  EXPECT_TRUE(IsThere("b"));
}

TEST_F(LeasedTest, AThousandNamesAndTheirAttributesAreOneRoundTrip) {
  constexpr uint32_t kFiles = 1000;
  mount_.reset();
  v1::MakeNodeRequest request;
  request.set_parent(kRootInode.value);
  request.set_mode(S_IFREG | 0644);
  for (uint32_t i = 0; i < kFiles; ++i) {
    request.set_name(std::to_string(i));
    RequireOk(cluster_.metadata().Call<v1::EntryResponse>(v1::METADATA_MAKE_NODE, request));
  }
  MountOptions options = cluster_.Options();
  options.access_times = AccessTimeRule::kNever;  // The listing's would follow after a second.
  Mount(std::move(options));
  ForgetRoundTrips();
  const auto items = mount_->ReadDirectory(who_, kRootInode, 0, kFiles, true);
  ASSERT_TRUE(items.has_value());
  ASSERT_EQ(items->size(), kFiles);
  EXPECT_TRUE(items->back().last);
  for (const DirectoryItem& item : *items) EXPECT_TRUE(IsThere(item.name));
  EXPECT_EQ(RoundTrips(), 1u);
}

TEST_F(LeasedTest, ARecalledDirectoryIsAskedForAgain) {
  EXPECT_FALSE(IsThere("absent"));
  ForgetRoundTrips();
  ASSERT_TRUE(cluster_.metadata().Recall(kRootInode, v1::LEASE_NONE));
  EXPECT_FALSE(IsThere("absent"));
  EXPECT_EQ(RoundTrips(), 1u);
}

TEST_F(LeasedTest, RuleL3ARecallIsAnsweredWhenTheKernelsNamesAreRevoked) {
  const InodeId child(mount_->MakeDirectory(who_, kRootInode, "d", 0755)->attributes.st_ino);
  EXPECT_TRUE(mount_->IsNameLeased(kRootInode, "d", child));
  EXPECT_FALSE(mount_->IsNameLeased(kRootInode, "d", kRootInode));
  FakeKernel kernel;
  std::atomic<bool> is_revoked{false};
  kernel.on_revoke = [&](InodeId inode) {
    EXPECT_FALSE(mount_->IsNameLeased(kRootInode, "d", child));
    if (inode == kRootInode) is_revoked = true;
  };
  mount_->SetKernelCache(&kernel);
  EXPECT_TRUE(cluster_.metadata().Recall(kRootInode, v1::LEASE_NONE));
  EXPECT_TRUE(is_revoked);
  mount_->SetKernelCache(nullptr);
}

TEST_F(LeasedTest, RuleL3ANewLeaderHearsFromTheMountWhenTheKernelsNamesAreRevoked) {
  FakeKernel kernel;
  std::atomic<bool> is_revoked_first{false};
  kernel.on_revoke = [&](InodeId inode) {
    if (inode == InodeId() && cluster_.script().Count(v1::METADATA_OPEN_SESSION) == 0)
      is_revoked_first = true;
  };
  mount_->SetKernelCache(&kernel);
  cluster_.script().ForgetEvents();
  cluster_.metadata().BeginNewTerm();
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_OPEN_SESSION, 1));
  EXPECT_TRUE(is_revoked_first);
  mount_->SetKernelCache(nullptr);
}

TEST_F(LeasedTest, OnlyAWriterBuffers) {
  OpenFilePtr made = Create("x");
  EXPECT_TRUE(Write(made, 0, "x").ok());
  Close(std::move(made));
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_READ));
  OpenFilePtr file = Open(inode_).file;
  ForgetRoundTrips();
  EXPECT_TRUE(Write(file, 0, "first").ok());
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 1u);
  EXPECT_TRUE(Write(file, 0, "second").ok());
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 1u);
  Close(std::move(file));
}

// Each lease is recalled before its reply arrives, so the leader sees no request that waits.
TEST_F(LeasedTest, AWriteThatBacksOffIsReportedAsWaitingForTheLease) {
  Close(Create("x"));
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  OpenFilePtr file = Open(inode_).file;
  cluster_.script().Add({v1::METADATA_EXTEND, OkStatus(), true, true, 0});
  std::jthread writer([&] { EXPECT_TRUE(Write(file, 0, "late").ok()); });
  v1::MountReport report;
  std::atomic<bool> is_observed{false};
  std::jthread observer([&] {
    mount_->ObserveServers({.interval = std::chrono::seconds(2),
                            .on_begin = [] {},
                            .on_end = [] { return std::vector<InodeId>(); }},
                           report);
    is_observed = true;
  });
  while (!is_observed && cluster_.script().AwaitHeld(1)) {
    EXPECT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
    cluster_.script().LetGo();
  }
  cluster_.script().Clear();
  cluster_.script().LetGo();
  observer.join();
  writer.join();
  Close(std::move(file));

  ASSERT_EQ(report.cluster().leases_size(), 1) << report.DebugString();
  EXPECT_EQ(report.cluster().leases(0).inode(), inode_.value);
  EXPECT_GT(report.cluster().leases(0).time_share(), 0.5);
}

TEST_F(LeasedTest, ARecallBringsWhatIsBufferedToTheServersFirst) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(100000)).ok());
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_READ));
  EXPECT_EQ(SizeAtServer(), 100000u);
  ForgetRoundTrips();
  EXPECT_EQ(Read(file, 0, 10), Pattern(100000).substr(0, 10));
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_GET_ATTRIBUTES), 0u);  // it reads on
  ASSERT_TRUE(Write(file, 0, "more").ok());
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 1u);
  Close(std::move(file));
}

// The answer to open(2) is from before a truncate(2) whose own came first, and brought the lease.
TEST_F(LeasedTest, AReadKnowsWhatTheAnswerToAnotherCallBrought) {
  constexpr size_t kLonger = 4096;
  Close(Create("x"));
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  cluster_.script().Add({v1::METADATA_OPEN, OkStatus(), true, true, 1});
  OpenFilePtr file;
  std::thread opener([&] { file = Open(inode_, O_RDONLY).file; });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  AttributeChanges longer;
  longer.size = kLonger;
  EXPECT_TRUE(mount_->SetAttributesOf(who_, inode_, longer).has_value());
  cluster_.script().LetGo();
  opener.join();
  EXPECT_EQ(Read(file, 0, 2 * kLonger).size(), kLonger);
  Close(std::move(file));
}

TEST_F(LeasedTest, AWriterTellsItsSizeAndWritesOn) {
  OpenFilePtr file = Create("x");
  // The size stays uncommitted, however long the question takes.
  cluster_.script().Add(
      {v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kBusy, "later"), false, false, 0});
  ASSERT_TRUE(Write(file, 0, "12345").ok());
  const auto question = cluster_.metadata().BeginRecall(inode_, v1::LEASE_WRITE);
  ASSERT_TRUE(ScriptedMetadata::AwaitAnswer(question));
  EXPECT_EQ(question.get().size(), 5u);
  cluster_.script().Clear();
  ASSERT_TRUE(Write(file, 5, "6").ok());
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 0u);
  Close(std::move(file));
}

TEST_F(LeasedTest, WhatOthersWroteIsReadAfterARecall) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, "mine").ok());
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  cluster_.metadata().TruncateByOther(inode_, 2);
  EXPECT_EQ(Read(file, 0, 10), "mi");
  EXPECT_EQ(Stat(inode_).st_size, 2);
  Close(std::move(file));
}

TEST_F(LeasedTest, TheKernelIsGivenOnceTheSizeThatAnotherMountHasSet) {
  OpenFilePtr file = Create("x");
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  ASSERT_TRUE(Write(file, 0, "mine").ok());
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  EXPECT_EQ(Stat(inode_).st_size, 4);
  EXPECT_TRUE(kernel.Sizes().empty()) << "it knows of its own writes";

  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  const int recalled = kernel.pages();
  cluster_.metadata().TruncateByOther(inode_, 9000);
  EXPECT_TRUE(IsThere("x"));
  EXPECT_EQ(kernel.Sizes(), std::vector<uint64_t>{9000});
  EXPECT_EQ(Stat(inode_).st_size, 9000);
  EXPECT_TRUE(kernel.Sizes().empty());
  EXPECT_EQ(kernel.pages(), recalled) << "that would void a reply that shrinks the file";
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

TEST_F(LeasedTest, RuleL2AStatInsistsOnALeaseOnlyIfTheFileIsOpen) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(cluster_.metadata().RefuseLeases(inode_));
  ForgetRoundTrips();
  EXPECT_EQ(Stat(inode_).st_ino, inode_.value);
  EXPECT_GT(cluster_.script().Count(v1::METADATA_GET_ATTRIBUTES), 1u);
  EXPECT_GT(cluster_.metadata().TakeRequestsToRead(), 0u);
  Close(std::move(file));
  CloseAtServer();
  ForgetRoundTrips();
  EXPECT_EQ(Stat(inode_).st_ino, inode_.value);
  EXPECT_EQ(cluster_.metadata().TakeRequestsToRead(), 0u);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_GET_ATTRIBUTES), 1u);
}

TEST_F(LeasedTest, ARecallWaitsForTheRestOfAnAppendThatTheKernelHasSplit) {
  MountOptions options = cluster_.Options();
  options.buffers.rest_of_append = std::chrono::minutes(1);
  Mount(std::move(options));
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  OpenFilePtr file = Create("x", O_WRONLY | O_APPEND);
  ASSERT_TRUE(Write(file, 0, Pattern(page - 10)).ok());
  ASSERT_TRUE(Write(file, page - 10, Pattern(10)).ok());
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  const auto recall = cluster_.metadata().BeginRecall(inode_, v1::LEASE_NONE);
  EXPECT_TRUE(Within(std::chrono::seconds(10), [&] { return !kernel.Forgotten().empty(); }));
  EXPECT_TRUE(mount_->Flush(file).ok());  // A child closes the descriptor that it has inherited.
  EXPECT_FALSE(Within(std::chrono::milliseconds(100), [&] { return kernel.pages() > 0; }));
  EXPECT_TRUE(Write(file, page, Pattern(20)).ok());
  EXPECT_TRUE(ScriptedMetadata::AwaitAnswer(recall));
  EXPECT_EQ(SizeAtServer(), page + 20);
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

TEST_F(LeasedTest, AnAppendAfterTheRecallNeedsTheLeaseAgain) {
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  OpenFilePtr file = Create("x", O_WRONLY | O_APPEND);
  ASSERT_TRUE(Write(file, 0, Pattern(page - 10)).ok());
  ASSERT_TRUE(Write(file, page - 10, Pattern(10)).ok());
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  cluster_.metadata().TruncateByOther(inode_, 3 * page);
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  EXPECT_TRUE(Write(file, page, Pattern(20)).ok());
  EXPECT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(SizeAtServer(), 3 * page + 20);
  EXPECT_TRUE(Within(std::chrono::seconds(10), [&] { return kernel.pages() > 0; }))
      << "the kernel has cached the bytes at its own end of the file";
  EXPECT_EQ(Stat(inode_).st_size, static_cast<off_t>(3 * page + 20));
  EXPECT_EQ(kernel.Sizes(), std::vector<uint64_t>{3 * page + 20});
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

// The kernel writes whole pages: later it would bring back what others have changed by then.
TEST_F(LeasedTest, RuleL4WhatWasStoredInPagesGoesOutBeforeOthersWrite) {
  MountWithoutDelegations();  // Counts the RPCs of direct changes.
  for (const size_t size : {size_t{10}, size_t{100000}}) {
    OpenFilePtr file = Create(std::to_string(size));
    ASSERT_TRUE(Write(file, 0, Pattern(size)).ok());
    ASSERT_TRUE(mount_->Fsync(file).ok());
    FakeKernel kernel;
    kernel.write_back = [&] { EXPECT_TRUE(WriteWith(kOfPage, file, 3, "stored").ok()); };
    mount_->SetKernelCache(&kernel);
    cluster_.script().ForgetEvents();
    ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
    EXPECT_EQ(kernel.pages(), 1);
    EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 0u);
    EXPECT_EQ(cluster_.script().Count(v1::METADATA_COMMIT_WRITE), 1u);
    mount_->SetKernelCache(nullptr);
    EXPECT_EQ(Read(file, 0, 10), Pattern(size).substr(0, 3) + "stored" + Pattern(size)[9]);
    Close(std::move(file));
  }
}

TEST_F(LeasedTest, RuleL4ARecallCommitsThePagesWhoseWriteBackHadBegun) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, "old").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  FakeKernel kernel;
  kernel.late_write_back = [&] { EXPECT_TRUE(WriteWith(kOfPage, file, 0, "stored").ok()); };
  mount_->SetKernelCache(&kernel);
  cluster_.script().ForgetEvents();
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  EXPECT_EQ(SizeAtServer(), 6u);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 0u);
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

TEST_F(LeasedTest, ARecallAwaitsNoPagesOfAFileThatCannotBeMappedForWriting) {
  OpenFilePtr writer = Create("x", O_WRONLY);
  OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  ASSERT_TRUE(Write(writer, 0, "bytes").ok());
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  EXPECT_EQ(kernel.pages(), 1);
  EXPECT_EQ(kernel.page_waits, 0);
  mount_->SetKernelCache(nullptr);
  Close(std::move(reader));
  Close(std::move(writer));
}

TEST_F(LeasedTest, APageWhoseWriteBackHadBegunIsNoHole) {
  OpenFilePtr file = Create("x");
  Truncate(1 << 20);
  FakeKernel kernel;
  kernel.late_write_back = [&] { EXPECT_TRUE(WriteWith(kOfPage, file, 0, "stored").ok()); };
  mount_->SetKernelCache(&kernel);
  EXPECT_EQ(mount_->Seek(file, 0, SEEK_DATA).value_or(1), 0u);
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

TEST_F(LeasedTest, RuleL2TheKernelKeepsNothingThatWasReadWithoutALease) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(5000)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  EXPECT_EQ(Read(file, 0, 5000), Pattern(5000));
  EXPECT_EQ(kernel.pages(), 0);
  ASSERT_TRUE(cluster_.metadata().RefuseLeases(inode_));
  const int recalled = kernel.pages();
  EXPECT_EQ(Read(file, 0, 5000), Pattern(5000));
  EXPECT_TRUE(Within(std::chrono::seconds(10), [&] { return kernel.pages() > recalled; }));
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

TEST_F(LeasedTest, TheKernelForgetsItsPagesAfterATimeInWhichNothingWasRecalled) {
  OpenFilePtr file = Create("x");
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  cluster_.metadata().BeginNewTerm();  // a new leader, who knows of no lease
  EXPECT_TRUE(Within(std::chrono::seconds(10), [&] { return kernel.pages() > 0; }));
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

TEST_F(LeasedTest, WhatCannotBeFlushedKeepsTheAnswerWaiting) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(5000)).ok());
  cluster_.script().Add({v1::CHUNK_WRITE, OkStatus(), true, true, 1});
  const auto recall = cluster_.metadata().BeginRecall(inode_, v1::LEASE_NONE);
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  EXPECT_EQ(SizeAtServer(), 0u);
  cluster_.script().LetGo();
  EXPECT_TRUE(ScriptedMetadata::AwaitAnswer(recall));
  EXPECT_EQ(SizeAtServer(), 5000u);
  Close(std::move(file));
}

TEST_F(LeasedTest, FilesThatCannotBeFlushedHoldUpNoOther) {
  OpenFilePtr clean = Create("clean");
  const InodeId unwritten = inode_;
  cluster_.script().Add({v1::CHUNK_WRITE, OkStatus(), true, true, 0});
  std::vector<OpenFilePtr> files;
  for (int i = 0; i < 20; ++i) {
    files.push_back(Create("dirty" + std::to_string(i)));
    ASSERT_TRUE(Write(files.back(), 0, Pattern(5000)).ok());
    cluster_.metadata().BeginRecall(inode_, v1::LEASE_NONE);
  }
  EXPECT_TRUE(cluster_.metadata().Recall(unwritten, v1::LEASE_NONE));
  cluster_.script().Clear();
  cluster_.script().LetGo();
  for (OpenFilePtr& file : files) Close(std::move(file));
  Close(std::move(clean));
}

// Another mount may have written since, and not told the servers yet.
TEST_F(LeasedTest, AReadAsksAgainAsSoonAsAMetaserverIsThere) {
  MountOptions options = cluster_.Options();
  options.timeout = std::chrono::seconds(3);
  Mount(std::move(options));
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(100000)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  cluster_.StopMetaserver();
  ASSERT_TRUE(Within(std::chrono::seconds(10),
                     [&] { return !mount_->GetAttributes(kRootInode).has_value(); }));
  EXPECT_EQ(Read(file, 0, 1), Pattern(1));
  cluster_.StartMetaserver();
  AwaitLeases(*mount_);
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  ForgetRoundTrips();
  EXPECT_EQ(Read(file, 0, 1), Pattern(1));
  EXPECT_GE(cluster_.script().Count(v1::METADATA_GET_ATTRIBUTES), 1u);
  Close(std::move(file));
}

// It may have to wait for whoever writes: what was read before is not what is there now.
TEST_F(LeasedTest, ALateAnswerIsWaitedForWhileAMetaserverIsThere) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, "mine").ok());
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  cluster_.metadata().TruncateByOther(inode_, 2);
  cluster_.script().Add(
      {v1::METADATA_GET_ATTRIBUTES, Status(ErrorCode::kDeadlineExceeded, "late")});
  EXPECT_EQ(Read(file, 0, 10), "mi");
  Close(std::move(file));
}

TEST_F(LeasedTest, WhoeverClosesAFileWritesItNoMore) {
  Close(Create("x"));
  ASSERT_TRUE(
      Within(std::chrono::seconds(10), [&] { return cluster_.metadata().Extended().empty(); }));
  OpenFilePtr file = Open(inode_).file;
  ForgetRoundTrips();
  EXPECT_TRUE(Write(file, 0, "x").ok());
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 1u);
  Close(std::move(file));
}

TEST_F(LeasedTest, AFileThatRestsIsClosedWhenOthersWantIt) {
  OpenFilePtr file = Create("rests");
  const InodeId rests = inode_;
  ASSERT_TRUE(Write(file, 0, "small: its commit knows that it is closed").ok());
  Close(std::move(file));
  // Its timer has looked at it once more when the one of a later write has.
  file = Create("later");
  ASSERT_TRUE(Write(file, 0, Pattern(5000)).ok());
  ASSERT_TRUE(Within(std::chrono::seconds(10), [&] { return SizeAtServer() == 5000; }));
  ASSERT_TRUE(cluster_.metadata().IsOpen(rests));
  ASSERT_TRUE(cluster_.metadata().Recall(rests, v1::LEASE_NONE));
  EXPECT_TRUE(Within(std::chrono::seconds(10), [&] { return !cluster_.metadata().IsOpen(rests); }));
  Close(std::move(file));
}

TEST_F(LeasedTest, NothingIsKeptOfAFileThatWasRemovedAndThenClosed) {
  MountWithoutDelegations();  // Delegated rows would answer in place of the cache.
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(mount_->Unlink(who_, kRootInode, "x").ok());
  EXPECT_EQ(Stat(inode_).st_nlink, 0u);
  Close(std::move(file));
  ForgetRoundTrips();
  (void)mount_->GetAttributes(inode_);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_GET_ATTRIBUTES), 1u);
}

// After a change of leader, say: nobody would recall it.
TEST_F(LeasedTest, AFileThatRestsWithoutALeaseIsClosed) {
  OpenFilePtr file = Create("rests");
  ASSERT_TRUE(Write(file, 0, "x").ok());
  Close(std::move(file));
  AwaitCommitted();
  ASSERT_TRUE(cluster_.metadata().IsOpen(inode_));
  cluster_.metadata().BeginNewTerm();
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_OPEN_SESSION, 2));
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_CLOSE, 1));
  EXPECT_FALSE(cluster_.metadata().IsOpen(inode_));
}

// The commit is tried again by itself (kBusy), or as another one.
TEST_F(LeasedTest, AnAnswerFromBeforeTheLastCommitMakesNoWriter) {
  MountWithoutDelegations();  // Reorders the replies of two direct changes.
  for (const ErrorCode refusal : {ErrorCode::kBusy, ErrorCode::kUnavailable}) {
    OpenFilePtr file = Create("x" + std::to_string(static_cast<int>(refusal)));
    ASSERT_TRUE(Write(file, 0, "first").ok());
    ForgetRoundTrips();
    cluster_.script().Add({v1::METADATA_COMMIT_WRITE, Status(refusal, "not yet"), false, false, 0});
    std::thread closing([&] { Close(std::move(file)); });
    ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_COMMIT_WRITE, 1));
    cluster_.script().Add({v1::METADATA_SET_ATTRIBUTES, OkStatus(), true, true, 1});
    std::thread changing([&] {
      AttributeChanges change;
      change.mode = 0600;
      EXPECT_TRUE(mount_->SetAttributesOf(who_, inode_, change).has_value());
    });
    ASSERT_TRUE(cluster_.script().AwaitHeld(1));
    cluster_.script().Clear();
    closing.join();
    ASSERT_TRUE(Within(std::chrono::seconds(10), [&] { return SizeAtServer() == 5; }));
    cluster_.script().LetGo();
    changing.join();
    ForgetRoundTrips();
    file = Open(inode_).file;
    EXPECT_TRUE(Write(file, 0, "second").ok());
    EXPECT_EQ(cluster_.script().Count(v1::METADATA_EXTEND), 1u);
    Close(std::move(file));
  }
}

TEST_F(LeasedTest, TheKernelIsToldOfWritesWhenTheyBeginAndNothingFromTheBackground) {
  OpenFilePtr file = Create("x");
  FakeKernel kernel;
  mount_->SetKernelCache(&kernel);
  ASSERT_TRUE(Write(file, 0, Pattern(100000)).ok());
  EXPECT_THAT(kernel.Forgotten(), ::testing::ElementsAre(inode_));
  ASSERT_TRUE(Write(file, 100000, "more").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Read(file, 100000, 10), "more");
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_COMMIT_ACCESS_TIMES, 1));
  EXPECT_THAT(kernel.Forgotten(), ::testing::IsEmpty());
  AttributeChanges change;
  change.mode = 0600;
  EXPECT_TRUE(mount_->SetAttributesOf(who_, inode_, change).has_value());
  EXPECT_THAT(kernel.Forgotten(), ::testing::ElementsAre(inode_));
  mount_->SetKernelCache(nullptr);
  Close(std::move(file));
}

TEST_F(LeasedTest, RuleL1ALostSessionHasNoLeases) {
  OpenFilePtr file = Create("x");
  cluster_.metadata().DropSessions();
  EXPECT_TRUE(Within(std::chrono::seconds(10),
                     [&] { return Write(file, 0, "late").code() == ErrorCode::kIoError; }));
  mount_->Release(std::move(file));
}

// A handle of a lost session has an unreported loss, and its file is idle in the next session.
class LossOfAnEarlierSessionTest : public LeasedTest {
 protected:
  void SetUp() override {
    LeasedTest::SetUp();
    MountWithoutDelegations();  // The loss comes from a refused CommitWrite RPC.
    Close(Create("good"));
    old_ = Create("damaged");
    cluster_.script().Add({v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kIoError, "refused")});
    ASSERT_TRUE(Write(old_, 0, "lost").ok());
    (void)mount_->FlushAll(Deadline::After(std::chrono::seconds(20)));
    cluster_.metadata().DropSessions();
    ASSERT_TRUE(mount_->MakeDirectory(who_, kRootInode, "new session", 0755).has_value());
    AwaitLeases(*mount_);
    Close(Open(inode_, O_RDONLY).file);
  }
  Status ReplaceTheGoodFile() {
    return mount_->Rename(who_, kRootInode, "damaged", kRootInode, "good", 0);
  }

  OpenFilePtr old_;
};

TEST_F(LossOfAnEarlierSessionTest, FailsARename) {
  mount_->Release(std::move(old_));
  ExpectCode(ReplaceTheGoodFile(), ErrorCode::kIoError);
}

TEST_F(LossOfAnEarlierSessionTest, FailsARenameAlthoughTimesWereBeingSet) {
  cluster_.script().Add({v1::METADATA_SET_ATTRIBUTES, OkStatus(), true, /*hold=*/true});
  AttributeChanges change;
  change.modify_time = WallTime{1, 0};
  std::thread toucher([&] { EXPECT_TRUE(mount_->SetAttributesOf(who_, inode_, change)); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  mount_->Release(std::move(old_));
  cluster_.script().LetGo();
  toucher.join();
  ExpectCode(ReplaceTheGoodFile(), ErrorCode::kIoError);
}

}  // namespace

}  // namespace cairn::testing
