#include "common/mount_id.h"

#include <gtest/gtest.h>

#include "common/file.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

// tests/cluster/recovery/remount_test.py mounts file systems, which needs root.
namespace cairn {
namespace {

TEST(MountId, IsTheSameForAllDirectoriesOfAFileSystem) {
  const TemporaryDirectory place;
  ASSERT_THAT(PosixFiles().MakeDirectory(place / "a/b"), IsOk());
  EXPECT_EQ(MountId(place / "a"), MountId(place / "a/b"));
  EXPECT_EQ(MountId(place / "a").find_first_of(" \n"), std::string::npos);
}

TEST(MountId, IsEmptyWhereNothingProvesIt) {
  EXPECT_EQ(MountId("/proc"), "");
  EXPECT_EQ(MountId("/no/such/directory"), "");
}

}  // namespace
}  // namespace cairn
