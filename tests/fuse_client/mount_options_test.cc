#include "fuse_client/mount_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace cairn {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(MountOptionsTest, AMountThatMayLagOnlyReads) {
  const auto bounded = ParseMountArguments("m", "consistency=bounded:2m,rw");
  ASSERT_TRUE(bounded.has_value());
  EXPECT_EQ(bounded->mount.buffers.consistency.bound, std::chrono::minutes(2));
  EXPECT_THAT(bounded->kernel, ElementsAre("ro"));
  EXPECT_THAT(ParseMountArguments("m", "consistency=eventual,consistency=strong")->kernel,
              ElementsAre());
  for (const std::string level : {"", "bounded", "bounded:", "bounded:5ms", "bounded:61m"}) {
    EXPECT_FALSE(ParseMountArguments("m", "consistency=" + level).has_value()) << level;
  }
}

TEST(MountOptionsTest, TakesSeveralMetaserversWithTheDefaultPort) {
  auto arguments = ParseMountArguments("m1,m2:7500,[::1]", "");
  ASSERT_TRUE(arguments.has_value());
  std::vector<std::string> addresses;
  for (const Address& address : arguments->mount.metaservers) {
    addresses.push_back(address.ToString());
  }
  EXPECT_THAT(addresses, ElementsAre("m1:7400", "m2:7500", "[::1]:7400"));
}

TEST(MountOptionsTest, NamesTheUnknownOption) {
  auto arguments = ParseMountArguments("m1", "ro,frobnicate=3");
  ASSERT_FALSE(arguments.has_value());
  EXPECT_EQ(arguments.error().code(), ErrorCode::kInvalidArgument);
  EXPECT_THAT(arguments.error().message(), HasSubstr("frobnicate"));
}

TEST(MountOptionsTest, MetricsAreOnLoopbackUnlessAHostIsNamed) {
  EXPECT_EQ(ParseMountArguments("m1", "metrics=9100")->metrics.ToString(), "127.0.0.1:9100");
  EXPECT_EQ(ParseMountArguments("m1", "metrics=[::]:9100")->metrics.ToString(), "[::]:9100");
  for (const std::string value : {"", "0", "65536", "node1", "unix:/run/metrics", ":9100"}) {
    const auto arguments = ParseMountArguments("m1", "metrics=" + value);
    ASSERT_FALSE(arguments.has_value()) << value;
    EXPECT_THAT(arguments.error().message(), HasSubstr("metrics")) << value;
  }
}

TEST(MountOptionsTest, TreatsDashAndUnderscoreAlike) {
  auto arguments = ParseMountArguments("m1", "allow-other,log-level=debug");
  ASSERT_TRUE(arguments.has_value());
  EXPECT_THAT(arguments->kernel, ElementsAre("allow_other"));
  EXPECT_EQ(arguments->log.level, "debug");
}

TEST(MountOptionsTest, PassesOverTheWordsOfFstab) {
  auto arguments = ParseMountArguments("m1", "rw,_netdev,nofail,x-systemd.automount,noauto");
  ASSERT_TRUE(arguments.has_value());
  EXPECT_TRUE(arguments->kernel.empty());
}

TEST(MountOptionsTest, LocalReadsAreOnUnlessSwitchedOff) {
  EXPECT_TRUE(ParseMountArguments("m1", "")->mount.transport.local_reads);
  EXPECT_FALSE(ParseMountArguments("m1", "no-local-reads")->mount.transport.local_reads);
}

TEST(MountOptionsTest, ClonesAreOnUnlessSwitchedOff) {
  EXPECT_TRUE(ParseMountArguments("m1", "")->mount.transport.clones);
  EXPECT_FALSE(ParseMountArguments("m1", "noclone")->mount.transport.clones);
}

TEST(MountOptionsTest, AccessTimesAreRelativeUnlessSaidOtherwise) {
  const auto rule = [](std::string_view options) {
    return ParseMountArguments("m1", options)->mount.access_times;
  };
  EXPECT_EQ(rule("relatime"), AccessTimeRule::kRelative);
  EXPECT_EQ(rule("strictatime"), AccessTimeRule::kAlways);
  EXPECT_EQ(rule("noatime"), AccessTimeRule::kNever);
  EXPECT_EQ(rule("noatime,relatime"), AccessTimeRule::kRelative);  // the later word counts
}

TEST(MountOptionsTest, ReadsTimesWithTheirUnits) {
  EXPECT_EQ(ParseMountArguments("m1", "timeout=2m")->mount.timeout, std::chrono::minutes(2));
  EXPECT_EQ(ParseMountArguments("m1", "timeout=90")->mount.timeout, std::chrono::seconds(90));
  EXPECT_FALSE(ParseMountArguments("m1", "timeout=soon").has_value());
  EXPECT_FALSE(ParseMountArguments("m1", "timeout=10ms").has_value());
}

TEST(MountOptionsTest, AMountIsSoftUnlessTheLastWordSaysHard) {
  EXPECT_FALSE(ParseMountArguments("m1", "")->mount.transport.hard);
  EXPECT_TRUE(ParseMountArguments("m1", "soft,hard,timeout=5")->mount.transport.hard);
  EXPECT_FALSE(ParseMountArguments("m1", "hard,soft")->mount.transport.hard);
}

TEST(MountOptionsTest, ReadsWindowsAndThreads) {
  EXPECT_FALSE(ParseMountArguments("m1", "")->mount.buffers.read_ahead_bytes.has_value());
  const MountOptions mount =
      ParseMountArguments("m1", "read-ahead=0,write_window=16MiB,io_threads=4,rack=r1")->mount;
  EXPECT_EQ(mount.buffers.read_ahead_bytes, 0u);
  EXPECT_EQ(mount.buffers.write_window_bytes, 16u << 20);
  EXPECT_EQ(mount.transport.io_threads, 4u);
  EXPECT_EQ(mount.transport.rack, "r1");
  EXPECT_EQ(ParseMountArguments("m1", "read_ahead=1g")->mount.buffers.read_ahead_bytes, 1u << 30);
  for (const char* wrong : {"read_ahead=", "read_ahead=-1", "read_ahead=2G", "read_ahead=4X",
                            "read_ahead=1.5", "write_window=4K", "io_threads=65", "io_threads=x"}) {
    EXPECT_THAT(ParseMountArguments("m1", wrong).error().message(), testing::HasSubstr(wrong));
  }
}

TEST(MountOptionsTest, TheMetadataCacheHasAtLeast32MiB) {
  EXPECT_EQ(ParseMountArguments("m1", "metadata_cache=8G")->mount.buffers.metadata_cache_bytes,
            uint64_t{8} << 30);
  EXPECT_FALSE(ParseMountArguments("m1", "metadata_cache=31M").has_value());
}

TEST(MountOptionsTest, ABackslashKeepsACommaInsideItsWord) {
  auto arguments = ParseMountArguments("unix:/a\\,b/\\\\c,m2", "ca=/x\\,y/ca.crt,ro");
  ASSERT_TRUE(arguments.has_value()) << arguments.error().ToString();
  ASSERT_EQ(arguments->mount.metaservers.size(), 2u);
  EXPECT_EQ(arguments->mount.metaservers[0].unix_path, "/a,b/\\c");
  EXPECT_EQ(arguments->tls.ca, "/x,y/ca.crt");
  EXPECT_THAT(arguments->kernel, ElementsAre("ro"));
}

TEST(MountOptionsTest, RelativeFilesAreMeantFromTheGivenDirectory) {
  auto arguments = ParseMountArguments("m1", "ca=tls/ca.crt,cert=/etc/client.crt,log=mount.log");
  ASSERT_TRUE(arguments.has_value());
  ResolvePaths(*arguments, "/home/ann");
  EXPECT_EQ(arguments->tls.ca, "/home/ann/tls/ca.crt");
  EXPECT_EQ(arguments->tls.certificate, "/etc/client.crt");
  EXPECT_EQ(arguments->tls.key, "");
  EXPECT_EQ(arguments->log.file, "/home/ann/mount.log");
}

TEST(MountOptionsTest, OfTwoThatContradictEachOtherTheLaterCounts) {
  EXPECT_THAT(ParseMountArguments("m1", "ro,noexec,rw")->kernel, ElementsAre("noexec"));
  EXPECT_THAT(ParseMountArguments("m1", "rw,suid,nosuid,ro")->kernel, ElementsAre("nosuid", "ro"));
}

TEST(MountOptionsTest, TheDirectoryIsPartOfTheSource) {
  auto arguments = ParseMountArguments("m1,[::1]:7500:/home/ann", "");
  ASSERT_TRUE(arguments.has_value()) << arguments.error().ToString();
  EXPECT_EQ(arguments->mount.metaservers.size(), 2u);
  EXPECT_EQ(arguments->mount.place.directory, "/home/ann");
  EXPECT_EQ(ParseMountArguments("m1", "")->mount.place.directory, "");
}

TEST(MountOptionsTest, SquashesRootOrAllToSomebody) {
  using Whom = fuse::Squash::Whom;
  EXPECT_EQ(ParseMountArguments("m1", "")->squash.whom, Whom::kNone);
  const auto root = ParseMountArguments("m1", "root_squash")->squash;
  EXPECT_TRUE(root.AppliesTo(0));
  EXPECT_FALSE(root.AppliesTo(1000));
  EXPECT_EQ(root.uid, 65534u);
  const auto all = ParseMountArguments("m1", "all_squash,anonuid=99,anongid=98")->squash;
  EXPECT_TRUE(all.AppliesTo(1000));
  EXPECT_EQ(all.uid, 99u);
  EXPECT_EQ(all.gid, 98u);
  EXPECT_FALSE(ParseMountArguments("m1", "anonuid=nobody").has_value());
}

TEST(MountOptionsTest, IdentifiersAreText) {
  EXPECT_EQ(ParseMountArguments("m1", "client_id=caf\xc3\xa9")->mount.client_id, "caf\xc3\xa9");
  EXPECT_FALSE(ParseMountArguments("m1", "client_id=caf\xe9").has_value());
  EXPECT_FALSE(ParseMountArguments("m1", "cluster_id=caf\xe9").has_value());
}

TEST(MountOptionsTest, SloppyPassesOverWhatIsUnknown) {
  const auto arguments = ParseMountArguments("m1", "frobnicate,ro", /*sloppy=*/true);
  ASSERT_TRUE(arguments.has_value());
  EXPECT_THAT(arguments->kernel, ElementsAre("ro"));
  EXPECT_FALSE(ParseMountArguments("m1", "frobnicate,ro").has_value());
}

class WhoMountsTest : public testing::Test {
 protected:
  std::vector<std::string> WordsOf(uint32_t user, std::string_view options) {
    MountArguments arguments = *ParseMountArguments("m1", options);
    status_ = CompleteFor(user, conf_, arguments);
    return arguments.kernel;
  }
  void TearDown() override { std::filesystem::remove(conf_); }

  const std::string conf_ = testing::TempDir() + "cairn_fuse_conf";
  Status status_;
};

TEST_F(WhoMountsTest, RootsMountIsForAllWithSetIdBitsAndDevices) {
  EXPECT_THAT(WordsOf(0, ""), ElementsAre("suid", "dev", "allow_other"));
  EXPECT_THAT(WordsOf(0, "root_squash"), ElementsAre("suid", "allow_other"));
  EXPECT_THAT(WordsOf(0, "nosuid,nodev,no_allow_other"), ElementsAre("nosuid", "nodev"));
}

TEST_F(WhoMountsTest, AUsersMountIsForThatUserUnlessRootHasAllowedMore) {
  EXPECT_THAT(WordsOf(1000, ""), ElementsAre());
  EXPECT_TRUE(status_.ok());
  std::ofstream(conf_) << "#user_allow_other\n";
  WordsOf(1000, "allow_other");
  EXPECT_EQ(status_.code(), ErrorCode::kPermission);
  EXPECT_THAT(status_.message(), HasSubstr("'user_allow_other' to " + conf_));
  std::ofstream(conf_) << "mount_max = 9\n user_allow_other\n";
  EXPECT_THAT(WordsOf(1000, "allow_other"), ElementsAre("allow_other"));
  EXPECT_TRUE(status_.ok());
}

}  // namespace
}  // namespace cairn
