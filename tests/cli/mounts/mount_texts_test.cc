#include "cli/mounts/mount_texts.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

using testing::HasSubstr;

const std::string kOrderAndEnd =
    ",x-systemd.before=remote-fs.target,x-systemd.after=cairn-metaserver.service,"
    "x-systemd.after=cairn-chunkserver.service 0 0\n";

TEST(FstabLineTest, StartsWithoutTheClusterToo) {
  EXPECT_EQ(FstabLine({"m1,m2,m3:/sub", "/mnt/data", ""}),
            "m1,m2,m3:/sub /mnt/data cairn _netdev,nofail" + kOrderAndEnd);
  EXPECT_THAT(FstabLine({"m1", "/mnt", "ca=/x,ro"}), HasSubstr(" _netdev,nofail,ca=/x,ro,"));
}

TEST(FstabLineTest, KeepsBlanksAndBackslashesInsideTheirField) {
  EXPECT_EQ(FstabLine({"unix:/a\\,b", "/my data", "ca=/x\ty"}),
            "unix:/a\\134,b /my\\040data cairn _netdev,nofail,ca=/x\\011y" + kOrderAndEnd);
}

TEST(MountUnitTest, IsNamedAsSystemdLooksForIt) {
  EXPECT_EQ(MountUnitName("/mnt/data"), "mnt-data.mount");
  EXPECT_EQ(MountUnitName("/mnt/my data-1/"), "mnt-my\\x20data\\x2d1.mount");
  EXPECT_EQ(MountUnitName("/.hidden/.x"), "\\x2ehidden-.x.mount");
  EXPECT_EQ(MountUnitName("/"), "-.mount");
}

TEST(MountUnitTest, IsOrderedBeforeTheServicesThatUseIt) {
  EXPECT_THAT(MountUnit({"m1", "/mnt/data", ""}), HasSubstr("\nBefore=remote-fs.target\n"));
}

TEST(MountUnitTest, SaysWhatWhereAndHow) {
  const std::string unit = MountUnit({"m1:/100%", "/mnt/data", "ro"});
  EXPECT_THAT(unit, HasSubstr("# /etc/systemd/system/mnt-data.mount\n"));
  EXPECT_THAT(unit, HasSubstr("\nWhat=m1:/100%%\nWhere=/mnt/data\nType=cairn\n"));
  EXPECT_THAT(unit, HasSubstr("\nOptions=_netdev,nofail,ro\n"));
}

}  // namespace
}  // namespace cairn
