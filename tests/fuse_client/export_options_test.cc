#include "fuse_client/export_options.h"

#include <gmock/gmock.h>

#include "tests/common/require.h"

namespace cairn::fuse {
namespace {

MountArguments Narrowed(std::string_view options, v1::SquashMode squash, bool read_only = false) {
  Result<MountArguments> arguments = ParseMountArguments("node1", options);
  CAIRN_REQUIRE(arguments.has_value() && CompleteFor(0, "", *arguments).ok());
  v1::Export rule;
  rule.set_read_only(read_only);
  rule.set_squash(squash);
  rule.set_anonymous_uid(70);
  NarrowToExport(rule, *arguments);
  return *arguments;
}

TEST(ExportOptionsTest, OptionsDoNotWidenAnExport) {
  const MountArguments mount = Narrowed("rw,dev,root_squash,anonuid=5", v1::SQUASH_ALL, true);
  EXPECT_THAT(mount.kernel, ::testing::Contains("ro"));
  EXPECT_THAT(mount.kernel, ::testing::Not(::testing::Contains("dev")));
  EXPECT_EQ(mount.squash.whom, Squash::Whom::kAll);
  EXPECT_EQ(mount.squash.uid, 70u);
  EXPECT_EQ(Narrowed("all_squash,anonuid=0", v1::SQUASH_ROOT).squash.uid, 70u);
}

TEST(ExportOptionsTest, OptionsMayNarrowAnExport) {
  const MountArguments mount = Narrowed("ro,all_squash,anonuid=5", v1::SQUASH_ROOT);
  EXPECT_THAT(mount.kernel, ::testing::Contains("ro"));
  EXPECT_EQ(mount.squash.whom, Squash::Whom::kAll);
  EXPECT_EQ(mount.squash.uid, 5u);
}

}  // namespace
}  // namespace cairn::fuse
