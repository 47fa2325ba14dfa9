// A mount of a fake cluster, and words for what tests do with it.
#pragma once

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "client/file_system.h"
#include "client/open_file.h"
#include "tests/common/require.h"
#include "tests/support/fake_cluster.h"

namespace cairn::testing {

// The timeout of a mount in tests that wait for it to run out. Their other calls must succeed
// within it, also under a sanitizer on a busy machine.
inline constexpr Duration kShortTimeout = std::chrono::seconds(2);

class MountTest : public ::testing::Test {
 protected:
  explicit MountTest(const FakeClusterOptions& options = {}) : cluster_(options) {}

  void SetUp() override { Mount(cluster_.Options()); }
  void TearDown() override {
    cluster_.script().Clear();
    cluster_.script().LetGo();
    mount_.reset();
  }

  void Mount(MountOptions options) {
    mount_.reset();
    mounted_with_ = std::move(options);
    mount_ = ValueOf(MountedFileSystem::Mount(mounted_with_));
    AwaitLeases(*mount_);
  }
  // A mount normally queues its changes from the second one on. After this each is an RPC of its
  // own, as in a directory that other mounts use too, which the script can count and disturb.
  void MountWithoutDelegations() {
    mounted_with_.buffers.queue_changes = false;
    Mount(mounted_with_);
    cluster_.script().ForgetEvents();
  }
  std::unique_ptr<MountedFileSystem> MountAnother() {
    auto mount = ValueOf(MountedFileSystem::Mount(cluster_.Options()));
    AwaitLeases(*mount);
    return mount;
  }
  // Leases count once the metaserver has renewed them, and a second stat then asks nobody.
  void AwaitLeases(MountedFileSystem& mount) {
    CAIRN_REQUIRE(Within(std::chrono::seconds(30), [&] {
      const uint64_t asked = cluster_.script().Count(v1::METADATA_GET_ATTRIBUTES);
      return mount.GetAttributes(kRootInode).has_value() &&
             cluster_.script().Count(v1::METADATA_GET_ATTRIBUTES) == asked;
    }));
  }
  // From now on Create also cuts its file, after which even a few bytes go into a chunk.
  void KeepNothingInInodes(bool keep_nothing = true) { cuts_new_files_ = keep_nothing; }
  OpenFilePtr Create(const std::string& name, int flags = O_RDWR) {
    auto opened = mount_->Create(who_, kRootInode, name, 0644, flags);
    EXPECT_TRUE(opened.has_value()) << opened.error().ToString();
    if (!opened.has_value()) return nullptr;
    inode_ = InodeId(opened->entry.attributes.st_ino);
    if (cuts_new_files_) {
      Truncate(1);
      Truncate(0);
    }
    return opened->file;
  }
  void Truncate(uint64_t size) {
    AttributeChanges change;
    change.size = size;
    RequireOk(mount_->SetAttributesOf(who_, inode_, change));
  }
  MountedFileSystem::Opened Open(InodeId inode, int flags = O_RDWR) {
    auto opened = mount_->Open(who_, inode, flags);
    EXPECT_TRUE(opened.has_value()) << opened.error().ToString();
    return opened.has_value() ? *opened : MountedFileSystem::Opened();
  }
  // As the kernel does: with the flags that the descriptor was opened with.
  Status Write(const OpenFilePtr& file, uint64_t offset, std::string_view data) {
    return WriteWith(file->flags, file, offset, data);
  }
  Status WriteWith(int flags, const OpenFilePtr& file, uint64_t offset, std::string_view data,
                   uint32_t uid = 0) {
    return mount_->Write(uid, file, offset, std::as_bytes(std::span(data.data(), data.size())),
                         flags);
  }
  std::string Read(const OpenFilePtr& file, uint64_t offset, size_t length) {
    auto slices = mount_->Read(file, offset, length);
    EXPECT_TRUE(slices.has_value()) << slices.error().ToString();
    std::string bytes;
    if (!slices.has_value()) return bytes;
    for (const Payload& slice : *slices) bytes += slice.view();
    return bytes;
  }
  void Close(OpenFilePtr file) {
    EXPECT_TRUE(mount_->Flush(file).ok());
    mount_->Release(std::move(file));
  }
  // The metaserver's count of requests would not tell whether the mount has taken the reply.
  void AwaitCommitted() { RequireOk(mount_->FlushAll(Deadline::After(std::chrono::seconds(20)))); }
  // A file without handles stays open at the metaserver as long as the mount has its lease.
  void CloseAtServer() {
    AwaitCommitted();
    CAIRN_REQUIRE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
    CAIRN_REQUIRE(
        Within(std::chrono::seconds(20), [&] { return !cluster_.metadata().IsOpen(inode_); }));
  }
  uint64_t SizeAtServer() { return cluster_.metadata().Inode(inode_).attributes().size(); }
  static bool Within(std::chrono::milliseconds patience, const std::function<bool()>& condition) {
    Deadline deadline = Deadline::After(patience);
    while (!condition()) {
      if (deadline.Passed()) return false;
      absl::SleepFor(absl::Milliseconds(1));
    }
    return true;
  }
  static void ExpectCode(const Status& status, ErrorCode code) {
    EXPECT_EQ(status.code(), code) << status.ToString();
  }

  const Identity who_{};
  FakeCluster cluster_;
  std::unique_ptr<MountedFileSystem> mount_;
  InodeId inode_;  // of the file created last
  MountOptions mounted_with_;

 private:
  bool cuts_new_files_ = false;
};

// Distinct bytes wherever one looks.
inline std::string Pattern(size_t length, uint32_t seed = 1) {
  std::string bytes(length, '\0');
  uint32_t x = seed * 2654435761u + 1;
  for (char& byte : bytes) {
    x = x * 1664525u + 1013904223u;
    byte = static_cast<char>(x >> 24);
  }
  return bytes;
}

}  // namespace cairn::testing
