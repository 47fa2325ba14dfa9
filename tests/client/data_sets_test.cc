// What it costs to read many small files, and what an open under lease still promises.
#include <sys/stat.h>

#include <algorithm>
#include <numeric>
#include <random>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

using ::testing::ElementsAre;

constexpr size_t kSampleBytes = 8192;
constexpr size_t kInlineSampleBytes = 100;
constexpr Duration kDataSetPatience = std::chrono::seconds(20);

class DataSetTest : public MountTest {
 protected:
  explicit DataSetTest(const FakeClusterOptions& options = {}) : MountTest(options) {}

  // Writes the files "0", "1" and so on, and then mounts anew.
  void MakeDataSet(int files, size_t size, uint32_t mode = 0644) {
    contents_ = Pattern(size);
    OpenFilePtr first = Create("first");
    RequireOk(Write(first, 0, Pattern(kSampleBytes)));
    const InodeId first_inode = inode_;
    Close(std::move(first));
    for (int i = 0; i < files; ++i) {
      const auto made = ValueOf(mount_->Create(who_, kRootInode, std::to_string(i), mode, O_RDWR));
      inode_ = made.file->inode;
      RequireOk(Write(made.file, 0, contents_));
      Close(made.file);
    }
    Mount(options_);
    OpenFilePtr file = Open(first_inode, O_RDWR | O_NOATIME).file;
    Read(file, 0, 1);  // This fetches the cluster map.
    Close(std::move(file));
    cluster_.script().ForgetEvents();
  }
  MountedFileSystem::Opened OpenName(int number) {
    const Entry entry = ValueOf(mount_->Lookup(who_, kRootInode, std::to_string(number)));
    return Open(InodeId(entry.attributes.st_ino), O_RDONLY);
  }
  // Reads a file as the kernel does. Returns whether the kernel could keep its pages.
  bool ReadName(int number) {
    const MountedFileSystem::Opened opened = OpenName(number);
    if (!opened.entry.keep_cache) {
      EXPECT_EQ(Read(opened.file, 0, kSampleBytes), contents_);
    }
    Close(opened.file);
    return opened.entry.keep_cache;
  }
  // Returns how many files kept their pages.
  int ReadShuffled(int files, uint32_t pass) {
    std::vector<int> order(static_cast<size_t>(files));
    std::iota(order.begin(), order.end(), 0);
    std::shuffle(order.begin(), order.end(), std::mt19937(pass));
    return static_cast<int>(std::ranges::count_if(order, [&](int i) { return ReadName(i); }));
  }
  // Returns the calls since the last time. Closes are left out, because nobody waits for them.
  std::vector<v1::Method> TakeRoundTrips() {
    std::vector<v1::Method> calls = cluster_.script().events();
    cluster_.script().ForgetEvents();
    std::erase(calls, v1::METADATA_CLOSE);
    return calls;
  }
  uint64_t Calls(v1::Method method) { return cluster_.script().Count(method); }
  void RefuseReports() {
    cluster_.script().Add({v1::METADATA_CLOSE, Status(ErrorCode::kBusy, "later"), false, false, 0});
  }
  v1::RemovedResponse UnlinkByOther(const std::string& name) {
    v1::UnlinkRequest request;
    request.set_parent(kRootInode.value);
    request.set_name(name);
    return ValueOf(cluster_.metadata().Call<v1::RemovedResponse>(v1::METADATA_UNLINK, request));
  }
  bool IsClosedSoon() {
    return Within(std::chrono::seconds(20), [&] { return !cluster_.metadata().IsOpen(inode_); });
  }

  MountOptions options_ = [this] {
    MountOptions options = cluster_.Options();
    options.access_times = AccessTimeRule::kNever;
    options.timeout = kDataSetPatience;
    return options;
  }();
  std::string contents_;
};

TEST_F(DataSetTest, AnUnseenFileCostsALookupAndARead) {
  MakeDataSet(1, kSampleBytes);
  RefuseReports();  // So nothing can have waited for one.
  ReadName(0);
  EXPECT_THAT(TakeRoundTrips(), ElementsAre(v1::METADATA_LOOKUP, v1::CHUNK_READ));
}

TEST_F(DataSetTest, AnUnseenInlineFileCostsALookup) {
  MakeDataSet(1, kInlineSampleBytes);
  ReadName(0);
  EXPECT_THAT(TakeRoundTrips(), ElementsAre(v1::METADATA_LOOKUP));
}

TEST_F(DataSetTest, AListedFileCostsARead) {
  MakeDataSet(1, kSampleBytes);
  RequireOk(mount_->ReadDirectory(who_, kRootInode, 0, 10, /*attributes=*/true));
  ReadName(0);
  EXPECT_THAT(TakeRoundTrips(), ElementsAre(v1::METADATA_READ_DIRECTORY, v1::CHUNK_READ));
}

TEST_F(DataSetTest, AListedInlineFileCostsAnOpenOnce) {
  options_.buffers.metadata_cache_bytes = 1U << 20;  // Only a few files stay idle.
  MakeDataSet(40, kInlineSampleBytes);
  RequireOk(mount_->ReadDirectory(who_, kRootInode, 0, 100, /*attributes=*/true));
  TakeRoundTrips();
  ReadShuffled(40, 1);
  EXPECT_EQ(TakeRoundTrips(), std::vector<v1::Method>(40, v1::METADATA_OPEN));
  ASSERT_TRUE(Within(std::chrono::seconds(20), [&] {  // A Close in flight makes an open ask.
    return ReadShuffled(40, 2) == 40 && TakeRoundTrips().empty();
  }));
}

TEST_F(DataSetTest, NamesThatWereListedWithoutAttributesGetThemByThePage) {
  MakeDataSet(50, kSampleBytes);
  RequireOk(mount_->ReadDirectory(who_, kRootInode, 0, 100, /*attributes=*/false));
  ReadShuffled(50, 1);
  EXPECT_EQ(Calls(v1::METADATA_READ_DIRECTORY), 2U);
  EXPECT_EQ(Calls(v1::METADATA_GET_ATTRIBUTES), 7U);
  EXPECT_EQ(Calls(v1::CHUNK_READ), 50U);
  EXPECT_EQ(TakeRoundTrips().size(), 59U);
}

TEST_F(DataSetTest, AFileInADelegatedDirectoryCostsTwoRoundTripsToo) {
  options_.buffers.idle_delegation = std::chrono::hours(1);
  MakeDataSet(1, kSampleBytes);
  ASSERT_TRUE(Within(std::chrono::seconds(20), [&, made = 0]() mutable {
    RequireOk(mount_->MakeDirectory(who_, kRootInode, "d" + std::to_string(++made), 0755));
    AwaitCommitted();
    return std::ranges::count(TakeRoundTrips(), v1::METADATA_MAKE_DIRECTORY) == 0;
  }));
  ReadName(0);
  EXPECT_THAT(TakeRoundTrips(), ElementsAre(v1::METADATA_GET_ATTRIBUTES, v1::CHUNK_READ));
}

TEST_F(DataSetTest, EvictedLeasesGoBackAndThePagesOutlastThem) {
  constexpr int kFiles = 100;
  options_.buffers.metadata_cache_bytes = 200U << 10;  // It holds about ten such files.
  MakeDataSet(kFiles, 4000);
  EXPECT_EQ(ReadShuffled(kFiles, 1), 0);
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return cluster_.metadata().Leases() < 15; }));
  EXPECT_EQ(ReadShuffled(kFiles, 2), kFiles);
  cluster_.metadata().TruncateByOther(inode_, 1);
  EXPECT_FALSE(OpenName(kFiles - 1).entry.keep_cache);
}

TEST_F(DataSetTest, AccessTimesShareALogEntry) {
  constexpr int kFiles = 30;
  options_.access_times = AccessTimeRule::kRelative;
  MakeDataSet(kFiles, kInlineSampleBytes);
  const auto shown = [&] { return ValueOf(mount_->GetAttributes(inode_)).attributes.st_atim; };
  const Status later(ErrorCode::kUnavailable, "later");
  cluster_.script().Add({v1::METADATA_COMMIT_ACCESS_TIMES, later, false, false, 0});
  ReadShuffled(kFiles, 1);
  const timespec read = shown();
  const auto committed = [&] { return cluster_.metadata().Inode(inode_).attributes(); };
  const uint64_t version = committed().version();
  const uint64_t entries = cluster_.metadata().LogEntries();
  cluster_.script().Clear();
  ASSERT_TRUE(Within(std::chrono::seconds(20),
                     [&] { return committed().access_time().nanoseconds() == read.tv_nsec; }));
  EXPECT_EQ(shown().tv_nsec, read.tv_nsec);
  EXPECT_EQ(committed().version(), version);
  mount_.reset();
  // A batch may have been taken while the files were read, and the session's end is an entry too.
  EXPECT_LE(cluster_.metadata().LogEntries() - entries, 3U);
}

TEST_F(DataSetTest, ATokenOfOneUserOpensNothingForAnother) {
  MakeDataSet(1, kSampleBytes, 0600);
  ReadName(0);
  const Identity stranger{.uid = 1000, .gid = 1000, .groups = {}};
  ExpectCode(mount_->Open(stranger, inode_, O_RDONLY).error(), ErrorCode::kAccessDenied);
}

TEST_F(DataSetTest, AFileThatStaysOpenIsReported) {
  MakeDataSet(1, kSampleBytes);
  const OpenFilePtr file = OpenName(0).file;
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return cluster_.metadata().IsOpen(inode_); }));
  EXPECT_THAT(TakeRoundTrips(), ElementsAre(v1::METADATA_LOOKUP));
  Close(file);
  CloseAtServer();
}

TEST_F(DataSetTest, RuleC11ARecallIsAnsweredOnlyWhenTheOpenIsReported) {
  MakeDataSet(1, kSampleBytes);
  RefuseReports();
  const OpenFilePtr file = OpenName(0).file;
  const auto recall = cluster_.metadata().BeginRecall(inode_, v1::LEASE_NONE);
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_CLOSE, 5));
  EXPECT_TRUE(cluster_.metadata().IsRecalling());
  cluster_.script().Clear();
  ASSERT_TRUE(ScriptedMetadata::AwaitAnswer(recall));
  EXPECT_TRUE(UnlinkByOther("0").still_open());
  EXPECT_EQ(Read(file, 0, kSampleBytes), contents_);
  Close(file);
  EXPECT_TRUE(IsClosedSoon());
}

TEST_F(DataSetTest, RuleC11AnOwnUnlinkWaitsForTheReport) {
  MakeDataSet(1, kInlineSampleBytes);
  cluster_.script().Add({v1::METADATA_CLOSE, Status(ErrorCode::kBusy, "later"), false, false, 3});
  const OpenFilePtr file = OpenName(0).file;
  RequireOk(mount_->Unlink(who_, kRootInode, "0"));
  EXPECT_TRUE(cluster_.metadata().Inode(inode_).has_attributes());
  EXPECT_EQ(Read(file, 0, kSampleBytes), contents_);
  Close(file);
  EXPECT_TRUE(Within(std::chrono::seconds(20),
                     [&] { return !cluster_.metadata().Inode(inode_).has_attributes(); }));
}

TEST_F(DataSetTest, RuleC11AFileThatIsDelegatedAfterItsOpenOutlivesAQueuedUnlink) {
  options_.buffers.idle_delegation = std::chrono::hours(1);
  MakeDataSet(10, kInlineSampleBytes);
  RefuseReports();
  const OpenFilePtr file = OpenName(9).file;
  // A link asks for the directory with all its files, and reports no open.
  for (int i = 0; i < 9 && Calls(v1::METADATA_COMMIT_CHANGES) == 0; ++i) {
    const InodeId other(mount_->Lookup(who_, kRootInode, std::to_string(i))->attributes.st_ino);
    RequireOk(mount_->Link(who_, other, kRootInode, "link" + std::to_string(i)));
  }
  cluster_.script().Clear();
  RequireOk(mount_->Unlink(who_, kRootInode, "9"));
  EXPECT_EQ(Calls(v1::METADATA_UNLINK), 0U);
  AwaitCommitted();
  EXPECT_TRUE(cluster_.metadata().Inode(inode_).has_attributes());
  EXPECT_EQ(Read(file, 0, kSampleBytes), contents_);
  Close(file);
}

TEST_F(DataSetTest, RuleM8ANewLeaderHearsOfAnUnreportedOpen) {
  MakeDataSet(1, kSampleBytes);
  RefuseReports();
  const OpenFilePtr file = OpenName(0).file;
  cluster_.metadata().BeginNewTerm();
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return cluster_.metadata().IsOpen(inode_); }));
  cluster_.script().Clear();
  Close(file);
  EXPECT_TRUE(IsClosedSoon());
}

TEST_F(DataSetTest, RuleL1AnOpenUnderLeaseEndsWithItsSessionAndSoDoThePages) {
  MakeDataSet(2, kSampleBytes);
  ReadName(0);
  const OpenFilePtr file = OpenName(1).file;
  cluster_.metadata().DropSessions();
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return !mount_->Read(file, 0, 1); }));
  ExpectCode(mount_->Read(file, 0, 1).error(), ErrorCode::kIoError);
  EXPECT_FALSE(ReadName(0));
  mount_->Release(file);
}

class DataSetOfVersion2Test : public DataSetTest {
 protected:
  DataSetOfVersion2Test() : DataSetTest({.cluster_version = 2}) {}
};

TEST_F(DataSetOfVersion2Test, EachOpenAndEachAccessTimeGoesToTheLeader) {
  options_.access_times = AccessTimeRule::kRelative;
  MakeDataSet(2, kSampleBytes);
  ReadShuffled(2, 1);
  EXPECT_EQ(Calls(v1::METADATA_OPEN), 2U);
  mount_.reset();
  EXPECT_EQ(Calls(v1::METADATA_COMMIT_WRITE), 2U);
  EXPECT_EQ(Calls(v1::METADATA_COMMIT_ACCESS_TIMES), 0U);
}

}  // namespace
}  // namespace cairn::testing
