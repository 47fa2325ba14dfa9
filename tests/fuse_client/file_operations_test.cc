#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>

#include "tests/fuse_client/played_mount.h"

namespace cairn::fuse {
namespace {

// Before the kernel can create a name another mount makes it, for a file that is open here.
class OvertakenFileSystem : public FakeFileSystem {
 public:
  Result<Entry> Lookup(const Identity&, InodeId, std::string_view) override {
    return created_ ? File() : Absent();
  }
  Result<Entry> GetAttributes(InodeId inode) override {
    return inode == kRootInode ? FakeFileSystem::GetAttributes(inode) : File();
  }
  Result<Opened> Create(const Identity&, InodeId, std::string_view, uint32_t, int) override {
    created_ = true;
    return Opened{*File(), nullptr, /*was_open=*/true};
  }
  Result<Opened> Open(const Identity&, InodeId, int) override {
    ++opened;
    return Opened{*File(), OpenFilePtr(open_files, nullptr)};
  }
  void Release(OpenFilePtr) override { ++released; }

  std::atomic<int> opened{0};
  std::atomic<int> released{0};
  const std::shared_ptr<int> open_files = std::make_shared<int>();  // Each open file shares it.

 private:
  static Result<Entry> File() {
    Entry entry;
    entry.attributes.st_ino = 2;
    entry.attributes.st_mode = S_IFREG | 0644;
    entry.attributes.st_nlink = 2;
    return entry;
  }
  std::atomic<bool> created_{false};
};

using FileOperationsTest = PlayedMountTest;

TEST_F(FileOperationsTest, ACreateThatFindsAFileThatIsOpenBecomesAnOpen) {
  OvertakenFileSystem files;
  Play(files, [&] {
    const int file = open(PathOf("name").c_str(), O_CREAT | O_RDWR, 0644);
    EXPECT_GE(file, 0) << errno;
    EXPECT_EQ(files.opened, 1);
    EXPECT_EQ(files.released, 1) << "what the create opened";
    close(file);
  });
}

TEST_F(FileOperationsTest, AFileThatTheKernelNeverReleasesGoesWithTheMount) {
  OvertakenFileSystem files;
  const auto abort_with_an_open_file = [&] {
    const int file = open(PathOf("name").c_str(), O_CREAT | O_RDWR, 0644);
    EXPECT_EQ(files.open_files.use_count(), 2);
    EXPECT_EQ(umount2(mount_point_.c_str(), MNT_FORCE | MNT_DETACH), 0);
    close(file);
  };
  std::jthread user;
  const auto begin = [&] { user = std::jthread(abort_with_an_open_file); };
  EXPECT_TRUE(ServeMount(files, {"played", mount_point_, {}, begin, kRootInode, Squash()}).ok());
  EXPECT_EQ(files.open_files.use_count(), 1);
}

// Its file has 100 bytes, and the kernel may cache that for an hour.
class CachedFileSystem : public FakeFileSystem {
 public:
  static constexpr InodeId kFile{2};

  Result<Entry> Lookup(const Identity&, InodeId, std::string_view) override { return File(); }
  Result<Entry> GetAttributes(InodeId inode) override {
    return inode == kFile ? File() : FakeFileSystem::GetAttributes(inode);
  }
  Result<Opened> Open(const Identity&, InodeId, int) override { return Opened{*File(), nullptr}; }
  Result<std::vector<Payload>> Read(const OpenFilePtr&, uint64_t, size_t length) override {
    return std::vector<Payload>{Payload::CopyOf(std::string(length, 'x'))};
  }
  void SetKernelCache(KernelCache* cache) override { kernel = cache; }

  KernelCache* kernel = nullptr;

 private:
  static Result<Entry> File() {
    Entry entry{.valid = std::chrono::hours(1)};
    entry.attributes.st_ino = kFile.value;
    entry.attributes.st_mode = S_IFREG | 0644;
    entry.attributes.st_nlink = 1;
    entry.attributes.st_size = 100;
    return entry;
  }
};

TEST_F(FileOperationsTest, TheKernelsSizeCanBeRaisedWithoutChangingAByte) {
  CachedFileSystem files;
  Play(files, [&] {
    const int file = open(PathOf("name").c_str(), O_RDONLY);
    std::string bytes(100, '?');
    EXPECT_EQ(pread(file, bytes.data(), bytes.size(), 0), 100);
    files.kernel->RaiseSize(CachedFileSystem::kFile, 50);
    EXPECT_EQ(pread(file, bytes.data(), bytes.size(), 0), 100);
    EXPECT_EQ(bytes, std::string(100, 'x'));

    files.kernel->RaiseSize(CachedFileSystem::kFile, 10000);
    struct statx cached{};
    EXPECT_EQ(statx(file, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_SIZE, &cached), 0);
    EXPECT_EQ(cached.stx_size, 10000u);
    close(file);
  });
}

}  // namespace
}  // namespace cairn::fuse
