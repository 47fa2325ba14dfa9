#include "cli/mounts/umount_helper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

using ::testing::ElementsAre;

TEST(UmountHelperTest, TakesWhatUmountPasses) {
  EXPECT_FALSE(IsForUmount8({"/mnt", "-t", "fuse.cairn"}));
  EXPECT_THAT(FromUmount8({"/mnt", "-t", "fuse.cairn"}), ElementsAre("umount", "/mnt"));
  EXPECT_THAT(FromUmount8({"/mnt", "-n", "-l"}), ElementsAre("umount", "/mnt", "--lazy"));
}

TEST(UmountHelperTest, LeavesForceAndOtherNamespacesToUmount) {
  EXPECT_TRUE(IsForUmount8({"/mnt", "-f"}));
  EXPECT_TRUE(IsForUmount8({"/mnt", "-l", "-N", "/proc/4711/fd/3"}));
}

}  // namespace
}  // namespace cairn
