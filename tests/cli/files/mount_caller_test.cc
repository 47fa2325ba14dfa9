#include "cli/files/mount_caller.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(MountCallerErrors, AnErrorAboutAnInodeNamesThePathOnce) {
  const Status error = ExplainLeaderError(
      v1::FILES_GET_USAGE, "home/a", {ErrorCode::kAccessDenied, "inode 7 mode 40700 uid 2002"});
  EXPECT_EQ(error.code(), ErrorCode::kAccessDenied);
  EXPECT_EQ(error.message(), "home/a: Permission denied (inode 7 mode 40700 uid 2002)");
  EXPECT_EQ(PrefixWithPath("home/a", error).message(), error.message());
}

TEST(MountCallerErrors, OtherErrorsAreUnchanged) {
  for (const char* text : {"step 1 (put a): inode 7", "no such directory a", "no job 1"}) {
    EXPECT_EQ(ExplainLeaderError(v1::FILES_TRANSACT, "d", {ErrorCode::kNotFound, text}).message(),
              text);
  }
}

}  // namespace
}  // namespace cairn
