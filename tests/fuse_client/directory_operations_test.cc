// What a listing tells the kernel, seen through a real mount of a directory that is only played.
#include <dirent.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>

#include "tests/fuse_client/played_mount.h"

namespace cairn::fuse {
namespace {

constexpr size_t kPage = 4096;

// Many empty files, of which the last one in the directory may be made longer.
class ListedFileSystem : public FakeFileSystem {
 public:
  explicit ListedFileSystem(uint64_t files) : last(kFirst + files - 1) {}

  Result<Entry> Lookup(const Identity&, InodeId, std::string_view name) override {
    return Entry{.attributes = AttributesOf(std::stoull(std::string(name)))};
  }
  Result<Entry> GetAttributes(InodeId inode) override {
    if (inode == kRootInode) return FakeFileSystem::GetAttributes(inode);
    return Entry{.attributes = AttributesOf(inode.value)};
  }
  Result<Entry> SetAttributesOf(const Identity&, InodeId inode,
                                const AttributeChanges& change) override {
    size_of_last_ = change.size.value_or(size_of_last_);
    return GetAttributes(inode);
  }
  Result<std::vector<DirectoryItem>> ReadDirectory(const Identity&, InodeId, uint64_t cookie,
                                                   uint32_t, bool) override {
    std::vector<DirectoryItem> items;
    for (uint64_t inode = kFirst; inode <= last; ++inode) {
      const uint64_t place = inode << 50;  // of 63 bits, as the hash of a name
      if (place <= cookie) continue;
      items.push_back({std::to_string(inode), place, AttributesOf(inode), inode == last});
    }
    return items;
  }
  Result<Opened> Open(const Identity&, InodeId inode, int) override {
    return Opened{*GetAttributes(inode), nullptr};
  }
  Result<std::vector<Payload>> Read(const OpenFilePtr&, uint64_t, size_t length) override {
    return std::vector<Payload>{Payload::CopyOf(std::string(length, '\0'))};
  }
  Status Write(uint32_t, const OpenFilePtr&, uint64_t, std::span<const std::byte>, int) override {
    return OkStatus();
  }

  const uint64_t last;

 private:
  static constexpr uint64_t kFirst = 3;

  struct stat AttributesOf(uint64_t inode) const {
    struct stat attributes{};
    attributes.st_ino = inode;
    attributes.st_mode = S_IFREG | 0644;
    attributes.st_nlink = 1;
    attributes.st_size = inode == last ? static_cast<off_t>(size_of_last_) : 0;
    return attributes;
  }
  std::atomic<uint64_t> size_of_last_{0};
};

class ListingTest : public PlayedMountTest {
 protected:
  // As readdir(3), with a buffer that one answer of the kernel fills.
  static long ReadNames(int directory) {
    char buffer[kPage];
    return syscall(SYS_getdents64, directory, buffer, sizeof(buffer));
  }
};

TEST_F(ListingTest, LeavesAloneWhatProgramsStoreInPagesOfFilesThatGrewMeanwhile) {
  ListedFileSystem files(40);  // two answers, both with attributes for the lookup in between
  Play(files, [&] {
    const int directory = open(mount_point_.c_str(), O_RDONLY | O_DIRECTORY);
    EXPECT_GT(ReadNames(directory), 0);
    const std::string last = PathOf(std::to_string(files.last));
    const int file = open(last.c_str(), O_RDWR);
    EXPECT_EQ(ftruncate(file, kPage), 0);
    void* const pages = mmap(nullptr, kPage, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    ASSERT_NE(pages, MAP_FAILED);
    std::memcpy(pages, "data", 4);
    while (ReadNames(directory) > 0) {
    }
    struct stat attributes{};
    EXPECT_EQ(stat(last.c_str(), &attributes), 0);  // else to look would be SIGBUS, not a failure
    EXPECT_EQ(std::memcmp(pages, "data", 4), 0);
    // munmap would write the page with the address space locked, which the server shares.
    EXPECT_EQ(msync(pages, kPage, MS_SYNC), 0);
    munmap(pages, kPage);
    close(file);
    close(directory);
  });
}

TEST_F(ListingTest, TellsEveryNameOnce) {
  ListedFileSystem files(400);
  Play(files, [&] {
    std::vector<std::string> names;
    DIR* const directory = opendir(mount_point_.c_str());
    while (const dirent* entry = readdir(directory)) {
      EXPECT_EQ(entry->d_type, entry->d_name[0] == '.' ? DT_DIR : DT_REG);
      EXPECT_LE(entry->d_off, INT32_MAX) << "programs of 32 bits take no more";
      names.emplace_back(entry->d_name);
    }
    closedir(directory);
    EXPECT_EQ(names.size(), 402u);
    std::sort(names.begin(), names.end());
    EXPECT_EQ(std::unique(names.begin(), names.end()), names.end());
  });
}

}  // namespace
}  // namespace cairn::fuse
