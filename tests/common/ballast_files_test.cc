#include "common/ballast_files.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "tests/common/require.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

TEST(BallastFilesTest, TheyHoldInodesAsWellAsRoom) {
  const TemporaryDirectory place;
  RequireOk(MakeBallast(PosixFiles(), place.path(), 8192));
  EXPECT_EQ(PosixFiles().List(place.path())->size(), size_t{kBallastInodes});
  EXPECT_EQ(std::filesystem::file_size(place / "ballast"), 8192U);
  EXPECT_TRUE(RemoveBallast(PosixFiles(), place.path()).value());
  EXPECT_TRUE(std::filesystem::is_empty(place.path()));
  EXPECT_FALSE(RemoveBallast(PosixFiles(), place.path()).value());
}

}  // namespace
}  // namespace cairn
