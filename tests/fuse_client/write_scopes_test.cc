#include "fuse_client/write_scopes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/fuse_client/fake_file_system.h"

namespace cairn::fuse {
namespace {

// The parent of a process has a tenth of its id.
class WriteScopesTest : public ::testing::Test {
 protected:
  static constexpr uint32_t kUser = 1000;
  static constexpr uint64_t kHandle = 1;

  struct Files : FakeFileSystem {
    bool IsSettled(InodeId inode) override { return inode != InodeId(7); }
  };

  std::vector<InodeId> Written(uint64_t handle = kHandle) {
    return scopes_.Collect(handle).value_or(WrittenFiles()).inodes;
  }

  ManualClock clock_;
  Files files_;
  int reads_ = 0;
  WriteScopes scopes_{
      files_, clock_, [this](uint32_t thread) {
        ++reads_;
        return std::optional(
            ProcessIds{.process = thread, .parent = thread / 10, .cgroup = std::to_string(thread)});
      }};
};

TEST_F(WriteScopesTest, HasTheWritesOfDescendantsAndOfItsUsersHiddenProcesses) {
  scopes_.Begin(kHandle, {12, kUser}, false);
  scopes_.Begin(2, {123, kUser}, false);
  scopes_.OnWritten({1234, 0}, InodeId(1));
  scopes_.OnWritten({124, kUser}, InodeId(2));
  scopes_.OnWritten({13, kUser}, InodeId(3));
  scopes_.OnWritten({0, kUser}, InodeId(4));
  scopes_.OnWritten({0, kUser + 1}, InodeId(5));
  EXPECT_THAT(Written(), ::testing::ElementsAre(InodeId(1), InodeId(2), InodeId(4)));
  EXPECT_THAT(Written(2), ::testing::ElementsAre(InodeId(1), InodeId(4)));
}

TEST_F(WriteScopesTest, AHiddenJobOfRootHasTheWritesOfAllHiddenProcesses) {
  scopes_.Begin(kHandle, {0, 0}, false);
  scopes_.OnWritten({0, kUser}, InodeId(1));
  scopes_.OnWritten({12, kUser}, InodeId(2));
  EXPECT_THAT(Written(), ::testing::ElementsAre(InodeId(1)));
}

TEST_F(WriteScopesTest, HasTheFilesThatItsProcessMayHaveMappedEarlier) {
  scopes_.OnOpenedMappable(10, {12, kUser}, InodeId(1));
  scopes_.OnOpenedMappable(11, {12, kUser}, InodeId(2));
  scopes_.OnOpenedMappable(12, {13, kUser}, InodeId(3));
  scopes_.Begin(kHandle, {12, kUser}, false);
  scopes_.OnReleased(11);
  EXPECT_THAT(Written(), ::testing::ElementsAre(InodeId(1), InodeId(2)));
}

TEST_F(WriteScopesTest, ForgetsOnlySettledFilesAndReadsEachProcessOnce) {
  scopes_.Begin(kHandle, {12, kUser}, false);
  for (uint64_t inode = 1; inode < 20'000; ++inode) scopes_.OnWritten({123, kUser}, InodeId(inode));
  EXPECT_LE(Written().size(), 4096U);
  EXPECT_THAT(Written(), ::testing::Contains(InodeId(7)));
  scopes_.OnReleased(kHandle);
  scopes_.OnWritten({99, kUser}, InodeId(1));
  EXPECT_EQ(reads_, 3);
  EXPECT_FALSE(scopes_.Collect(kHandle));
}

}  // namespace
}  // namespace cairn::fuse
