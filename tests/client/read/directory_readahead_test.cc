// The round trips and the coherence of prefetched entries and files (decision 0066).
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class PrefetchTest : public MountTest {
 protected:
  static constexpr size_t kChunkFileBytes = 16384;

  void MakeFiles(uint32_t count, size_t size) {
    size_ = size;
    for (uint32_t i = 0; i < count; ++i) {
      const OpenFilePtr file = Create(NameOf(i));
      RequireOk(Write(file, 0, Pattern(size, i)));
      Close(file);
      inodes_.push_back(inode_);
    }
    options_.access_times = AccessTimeRule::kNever;
    Mount(options_);
    CAIRN_REQUIRE(
        Within(std::chrono::seconds(20), [&] { return cluster_.metadata().Leases() == 1; }));
    cluster_.script().ForgetEvents();
  }
  static std::string NameOf(uint32_t number) { return std::to_string(1000 + number); }
  Result<Entry> Stat(uint32_t number) {
    return mount_->Lookup(reader_, kRootInode, NameOf(number));
  }
  void StatRange(uint32_t begin, uint32_t end) {
    for (uint32_t i = begin; i < end; ++i) RequireOk(Stat(i));
  }
  std::string ReadFile(uint32_t number) {
    const InodeId inode(ValueOf(Stat(number)).attributes.st_ino);
    const OpenFilePtr file = ValueOf(mount_->Open(reader_, inode, O_RDONLY)).file;
    std::string bytes = Read(file, 0, size_);
    Close(file);
    return bytes;
  }
  void ReadRange(uint32_t begin, uint32_t end) {
    for (uint32_t i = begin; i < end; ++i) EXPECT_TRUE(ReadFile(i) == Pattern(size_, i)) << i;
  }
  // Reads files 0 and 1, which prefetches files 2 to 5. The listing brings root's tokens.
  void StartReading() {
    RequireOk(mount_->ReadDirectory(who_, kRootInode, 0, 1000, /*attributes=*/true));
    ReadRange(0, 2);
  }
  void PrefetchFourFiles() {
    MakeFiles(6, kChunkFileBytes);
    StartReading();
    CAIRN_REQUIRE(cluster_.script().AwaitCount(v1::CHUNK_READ, 6));
  }
  void Overwrite(MountedFileSystem& mount, uint32_t number) {
    const OpenFilePtr file = ValueOf(mount.Open(who_, inodes_[number], O_WRONLY)).file;
    RequireOk(mount.Write(0, file, 0, std::as_bytes(std::span(new_bytes_)), O_WRONLY));
    RequireOk(mount.Fdatasync(file));
    mount.Release(file);
  }
  void Chmod(MountedFileSystem& mount, InodeId inode, uint32_t mode) {
    AttributeChanges change;
    change.mode = mode;
    RequireOk(mount.SetAttributesOf(who_, inode, change));
  }
  uint64_t Calls(v1::Method method) { return cluster_.script().Count(method); }

  const Identity reader_{.uid = 1000, .gid = 1000, .groups = {}};
  const std::string new_bytes_ = Pattern(kChunkFileBytes, 999);
  MountOptions options_ = cluster_.Options();
  std::vector<InodeId> inodes_;
  size_t size_ = 0;
};

TEST_F(PrefetchTest, RepeatedMissesFetchTheDirectory) {
  MakeFiles(300, 1);
  StatRange(0, 15);
  EXPECT_EQ(Calls(v1::METADATA_READ_DIRECTORY), 0U);
  StatRange(15, 300);
  EXPECT_EQ(Calls(v1::METADATA_READ_DIRECTORY), 2U);
  EXPECT_EQ(Calls(v1::METADATA_LOOKUP), 17U);
  EXPECT_EQ(Calls(v1::METADATA_GET_ATTRIBUTES), 0U);
}

TEST_F(PrefetchTest, AbsentNamesAndAChangingDirectoryFetchNoListing) {
  MakeFiles(40, 1);
  for (uint32_t i = 100; i < 140; ++i) EXPECT_FALSE(Stat(i).has_value());
  RequireOk(MountAnother()->MakeDirectory(who_, kRootInode, "new", 0755));
  StatRange(0, 40);
  EXPECT_EQ(Calls(v1::METADATA_READ_DIRECTORY), 0U);
}

TEST_F(PrefetchTest, ADirectoryThatTheUserMayNotListIsNotFetched) {
  Chmod(*mount_, kRootInode, 0711);
  MakeFiles(40, 1);
  StatRange(0, 40);
  EXPECT_EQ(Calls(v1::METADATA_READ_DIRECTORY), 0U);
}

TEST_F(PrefetchTest, AFileThatAnotherMountIsChangingIsLeftOut) {
  MakeFiles(20, 1);
  const auto other = MountAnother();
  Chmod(*other, inodes_[19], 0640);
  const size_t leases = cluster_.metadata().Leases();
  StatRange(0, 16);
  EXPECT_EQ(cluster_.metadata().Leases(), leases + 19);
  EXPECT_EQ(ValueOf(Stat(19)).attributes.st_mode & 0777, 0640U);
}

TEST_F(PrefetchTest, PrefetchedEntriesShowLaterChanges) {
  MakeFiles(20, 1);
  StatRange(0, 16);
  ASSERT_EQ(Calls(v1::METADATA_READ_DIRECTORY), 1U);
  const auto other = MountAnother();
  Chmod(*other, inodes_[17], 0600);
  EXPECT_EQ(ValueOf(Stat(17)).attributes.st_mode & 0777, 0600U);
  cluster_.metadata().TruncateByOther(inodes_[18], 7);
  EXPECT_EQ(ValueOf(Stat(18)).attributes.st_size, 7);
  RequireOk(other->Unlink(who_, kRootInode, NameOf(19)));
  EXPECT_FALSE(Stat(19).has_value());
}

TEST_F(PrefetchTest, EachFileIsFetchedOnceAndBeforeItIsOpened) {
  MakeFiles(60, kChunkFileBytes);
  StartReading();
  ReadRange(2, 28);
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::CHUNK_READ, 60));
  ReadRange(28, 60);
  EXPECT_EQ(Calls(v1::CHUNK_READ), 60U);
  EXPECT_EQ(Calls(v1::METADATA_OPEN) + Calls(v1::METADATA_GET_ATTRIBUTES), 0U);
}

TEST_F(PrefetchTest, InlineFilesArePrefetchedFromTheLeader) {
  MakeFiles(60, 100);
  StartReading();
  ReadRange(2, 60);
  EXPECT_EQ(Calls(v1::METADATA_OPEN), 2U);
  EXPECT_EQ(Calls(v1::METADATA_GET_ATTRIBUTES), 58U);
}

TEST_F(PrefetchTest, ReadAheadZeroDisablesIt) {
  options_.buffers.read_ahead_bytes = 0;
  MakeFiles(10, 100);
  StartReading();
  ReadRange(2, 10);
  EXPECT_EQ(Calls(v1::METADATA_GET_ATTRIBUTES), 0U);
}

TEST_F(PrefetchTest, AFileThatTheUserMayNotReadIsNotPrefetched) {
  MakeFiles(6, kChunkFileBytes);
  Chmod(*mount_, inodes_[2], 0600);
  StartReading();
  ExpectCode(mount_->Open(reader_, inodes_[2], O_RDONLY).error(), ErrorCode::kAccessDenied);
  ReadRange(3, 6);
  EXPECT_EQ(Calls(v1::CHUNK_READ), 5U);
}

TEST_F(PrefetchTest, PrefetchedFilesShowTheChangesOfAnotherMount) {
  PrefetchFourFiles();
  const auto other = MountAnother();
  Overwrite(*other, 2);
  EXPECT_TRUE(ReadFile(2) == new_bytes_);
  const OpenFilePtr open = Open(inodes_[3], O_RDONLY).file;
  Read(open, 0, 1);  // The file's reader now holds the prefetched bytes.
  Overwrite(*other, 3);
  EXPECT_TRUE(Read(open, 0, size_) == new_bytes_);
  Close(open);
  Chmod(*other, inodes_[4], 0600);
  ExpectCode(mount_->Open(reader_, inodes_[4], O_RDONLY).error(), ErrorCode::kAccessDenied);
  RequireOk(other->Unlink(who_, kRootInode, NameOf(5)));
  EXPECT_FALSE(Stat(5).has_value());
}

TEST_F(PrefetchTest, PrefetchedFilesShowOwnWrites) {
  PrefetchFourFiles();
  Overwrite(*mount_, 2);
  AwaitCommitted();
  EXPECT_TRUE(ReadFile(2) == new_bytes_);
  const OpenFilePtr file = Open(inodes_[3]).file;
  RequireOk(Write(file, 0, new_bytes_));
  RequireOk(mount_->Fdatasync(file));  // This stores the bytes without a new version.
  EXPECT_TRUE(ReadFile(3) == new_bytes_);
  Close(file);
}

// A writer that crashes may have changed the bytes and not the version.
TEST_F(PrefetchTest, ARecallVoidsAPrefetchOfTheSameVersion) {
  PrefetchFourFiles();
  ASSERT_TRUE(cluster_.metadata().Recall(inodes_[2], v1::LEASE_NONE));
  ReadRange(2, 6);
  EXPECT_EQ(Calls(v1::CHUNK_READ), 7U);
}

}  // namespace
}  // namespace cairn::testing
