#include "common/file_presence.h"

#include <gtest/gtest.h>

#include "tests/common/require.h"
#include "tests/common/short_disk.h"

namespace cairn {
namespace {

class FilePresenceTest : public ::testing::Test {
 protected:
  FilePresenceTest() {
    RequireOk(medium_.MakeDirectory("/folder"));
    RequireOk(medium_.Open("/folder/file", OpenMode::kCreate));
  }

  // Memory is short from the first call on.
  FileSystem& ShortFiles(bool lasts) {
    disk_.reset();
    episode_.emplace(shortage::Case{.lack = shortage::Lack::kMemory, .lasts = lasts, .call = 1},
                     [] { return Duration(); });
    return disk_.emplace(*episode_, medium_).Attach(medium_, /*unclean_boot=*/false);
  }

  ForgetfulFiles medium_;
  std::optional<shortage::Episode> episode_;
  std::optional<shortage::ShortDisk> disk_;
};

TEST_F(FilePresenceTest, WhatIsThereIsFound) {
  EXPECT_TRUE(ValueOf(HasFile(medium_, "/folder/file")));
  EXPECT_TRUE(ValueOf(HasDirectory(medium_, "/folder")));
  EXPECT_FALSE(ValueOf(HasFile(medium_, "/folder/none")));
  EXPECT_FALSE(ValueOf(HasDirectory(medium_, "/none")));
}

TEST_F(FilePresenceTest, AWrongYesIsNotBelieved) {
  EXPECT_FALSE(ValueOf(HasFile(ShortFiles(/*lasts=*/false), "/folder/none")));
  EXPECT_FALSE(ValueOf(HasDirectory(ShortFiles(/*lasts=*/false), "/none")));
}

TEST_F(FilePresenceTest, MemoryThatStaysShortIsAnError) {
  EXPECT_EQ(ErrorOf(HasFile(ShortFiles(/*lasts=*/true), "/folder/none")).code(),
            ErrorCode::kUnavailable);
  EXPECT_EQ(ErrorOf(HasDirectory(ShortFiles(/*lasts=*/true), "/none")).code(),
            ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace cairn
