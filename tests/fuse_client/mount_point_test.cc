// What has no mount; dead and living ones are in tests/cluster/mounts/mount_test.py.
#include "fuse_client/mount_point.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "common/hash.h"

namespace cairn::fuse {
namespace {

using testing::HasSubstr;

class MountPointTest : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directories(root_ + "/dir");
    std::ofstream(root_ + "/file") << "text";
    std::filesystem::create_symlink("dir", root_ + "/link");
    std::filesystem::create_symlink("link", root_ + "/link2");
    std::filesystem::create_symlink("loop", root_ + "/loop");
  }
  void TearDown() override { std::filesystem::remove_all(root_); }
  Result<std::string> Prepare(const std::string& name) {
    return FindMountPoint(root_ + name, "m1");
  }

  const std::string root_ =
      std::filesystem::canonical(testing::TempDir()).string() + "/cairn_point_" + RandomHex(6);
};

TEST_F(MountPointTest, SymbolicLinksAreFollowed) {
  for (const char* name : {"/dir", "/dir/", "/dir/.", "/link", "/link2", "/link/../dir"}) {
    EXPECT_EQ(Prepare(name), root_ + "/dir") << name;
  }
}

TEST_F(MountPointTest, ErrorsSayWhatToDo) {
  EXPECT_EQ(Prepare("/absent").error().code(), ErrorCode::kNotFound);
  EXPECT_THAT(Prepare("/absent").error().message(), HasSubstr("mkdir -p " + root_ + "/absent"));
  EXPECT_EQ(Prepare("/absent/x").error().code(), ErrorCode::kNotFound);
  EXPECT_EQ(Prepare("/file").error().code(), ErrorCode::kNotDirectory);
  EXPECT_FALSE(Prepare("/loop").has_value());
}

TEST_F(MountPointTest, OnlyACairnMountIsRemounted) {
  EXPECT_EQ(OptionsAt(root_ + "/dir").error().code(), ErrorCode::kNotFound);
}

}  // namespace
}  // namespace cairn::fuse
