#include "fuse_client/mount_defaults.h"

#include <gmock/gmock.h>

#include "tests/cli/scratch_directory.h"

namespace cairn {
namespace {

class MountDefaultsTest : public testing::Test {
 protected:
  // The key that the mount would use, or the error.
  std::string KeyOf(const std::string& source, const std::string& options) const {
    MountArguments arguments = ParseMountArguments(source, options).value();
    const Status status = CompleteCertificates(arguments, etc_.path());
    return status.ok() ? arguments.tls.key : status.message();
  }

  ScratchDirectory etc_;
};

TEST_F(MountDefaultsTest, ASourceWithoutHostsTakesThoseOfTheFile) {
  EXPECT_FALSE(CompleteMountSource(":/", etc_.path()).has_value());
  etc_.Write("client.toml", "metaservers = ['a', 'b']");
  EXPECT_EQ(CompleteMountSource(":/home", etc_.path()).value(), "a:7400,b:7400:/home");
  EXPECT_EQ(CompleteMountSource("c:/home", etc_.path()).value(), "c:/home");
}

TEST_F(MountDefaultsTest, OptionsGoBeforeTheFileAndTheFileBeforeTheDefaults) {
  EXPECT_THAT(KeyOf("a", ""), testing::StartsWith("no certificates in " + etc_.path()));
  etc_.Write("tls/client.crt", "");
  const std::string key = etc_.Write("tls/client.key", "");
  EXPECT_EQ(KeyOf("a", ""), key);
  EXPECT_EQ(KeyOf("unix:/s", ""), "");  // the empty files do not load
  etc_.Write("client.toml", "[tls]\ncertificate = '/c'\nkey = '/k'");
  EXPECT_EQ(KeyOf("a", ""), "/k");
  EXPECT_EQ(KeyOf("a", "cert=/x,key=/y"), "/y");
}

TEST_F(MountDefaultsTest, ABrokenFileStopsOnlyTheMountsThatNeedIt) {
  etc_.Write("client.toml", "broken");
  EXPECT_THAT(KeyOf("a", ""), testing::HasSubstr("client.toml:1:"));
  EXPECT_EQ(KeyOf("a", "ca=/w,cert=/x,key=/y"), "/y");
  EXPECT_EQ(KeyOf("unix:/s", ""), "");
}

TEST_F(MountDefaultsTest, AWaitingMountNamesTheServersAndAWrongPort) {
  EXPECT_EQ(MountWaitText(ParseMountArguments("a,b:7401", "").value().mount),
            "waiting up to 60 s for the cluster at a:7400, b:7401; port 7401 is for commands, "
            "mounts use port 7400");
}

}  // namespace
}  // namespace cairn
