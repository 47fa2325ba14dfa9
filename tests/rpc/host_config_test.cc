#include "rpc/host_config.h"

#include <gmock/gmock.h>

#include "tests/cli/scratch_directory.h"

namespace cairn {
namespace {

class HostConfigTest : public testing::Test {
 protected:
  Result<HostConfig> Load(ConfigKind kind, CertificateUse use = CertificateUse::kCommand) const {
    return HostConfig::Load(kind, "", etc_.path(), use);
  }
  static std::string Refusal(std::string_view text) {
    const auto config = HostConfig::Parse(ConfigKind::kChunkserver, "f", text);
    return config.has_value() ? "accepted" : config.error().message();
  }
  std::string Issue(const std::string& role) const {
    etc_.Write("tls/" + role + ".crt", "");
    return etc_.Write("tls/" + role + ".key", "");
  }
  std::string KeyFor(CertificateUse use) const {
    return Load(ConfigKind::kClient, use).value().Tls().key;
  }

  ScratchDirectory etc_;
};

TEST_F(HostConfigTest, AServerNeedsNoFile) {
  const HostConfig config = Load(ConfigKind::kMetaserver).value();
  EXPECT_EQ(config.text("directory"), "/var/lib/cairn/metaserver");
  EXPECT_EQ(config.address("grpc_listen").ToString(), "[::]:7401");
  EXPECT_EQ(config.Tls().key, "/etc/cairn/tls/metaserver.key");
  EXPECT_EQ(config.text("unix_socket"), "");
}

TEST_F(HostConfigTest, AFileThatCannotBeReadIsNotReplacedByTheDefaults) {
  EXPECT_FALSE(HostConfig::Load(ConfigKind::kMetaserver, etc_.path() + "/absent").has_value());
  EXPECT_FALSE(HostConfig::Load(ConfigKind::kMetaserver, "/dev/null").has_value());
  std::filesystem::create_symlink("absent", etc_.path() + "/metaserver.toml");
  EXPECT_FALSE(Load(ConfigKind::kMetaserver).has_value());
}

TEST_F(HostConfigTest, AChunkserverTakesTheMetaserversOfTheClientUnlessItHasItsOwn) {
  EXPECT_FALSE(Load(ConfigKind::kChunkserver).value().Metaservers().has_value());
  const std::string client = etc_.Write("client.toml", "\nmetaservers = ['a']");
  const HostConfig config = Load(ConfigKind::kChunkserver).value();
  EXPECT_EQ(config.Metaservers().value().at(0).ToString(), "a:7401");
  EXPECT_EQ(config.origin("metaservers"), client + ":2");

  etc_.Write("client.toml", "broken");
  EXPECT_FALSE(Load(ConfigKind::kChunkserver).has_value());
  etc_.Write("chunkserver.toml", "metaservers = ['b']");
  EXPECT_EQ(Load(ConfigKind::kChunkserver).value().list("metaservers").at(0), "b");
}

TEST_F(HostConfigTest, CommandsPreferTheAdminCertificateAndMountsTheClientOne) {
  EXPECT_TRUE(Load(ConfigKind::kClient).value().Tls().empty());
  const std::string admin = Issue("admin");
  EXPECT_EQ(KeyFor(CertificateUse::kMount), admin);
  const std::string client = Issue("client");
  EXPECT_EQ(KeyFor(CertificateUse::kMount), client);
  EXPECT_EQ(KeyFor(CertificateUse::kCommand), admin);
  std::filesystem::remove(admin);
  EXPECT_EQ(KeyFor(CertificateUse::kCommand), client);
  etc_.Write("client.toml", "[tls]\ncertificate = '/c'\nkey = '/k'");
  EXPECT_EQ(KeyFor(CertificateUse::kMount), "/k");
}

TEST_F(HostConfigTest, ABadValueIsNamedWithItsPlace) {
  EXPECT_EQ(Refusal("listen = 'a:x'"), "f:1:10: invalid port in address 'a:x'");
  EXPECT_EQ(Refusal("metaservers = ['a', 'b,c']"), "f:1:21: invalid address 'b,c'");
  EXPECT_EQ(Refusal("directory = ''"), "f:1:13: 'directory' must be a non-empty string");
  EXPECT_EQ(Refusal("log.level = 'loud'"),
            "f:1:13: unknown log level 'loud': expected one of trace, debug, info, warn, error");
  EXPECT_EQ(Refusal("[log]\nrack = 'r'"),
            "f:2:1: unknown key 'log.rack': move 'rack' above the first [table]");
}

TEST_F(HostConfigTest, FilesFromWindowsAreReadOrRefusedWithTheCause) {
  const auto config =
      HostConfig::Parse(ConfigKind::kChunkserver, "f", "\xef\xbb\xbfrack = 'r'\r\n");
  EXPECT_EQ(config.value().text("rack"), "r");
  EXPECT_EQ(Refusal("\xff\xfer"), "f:1:1: the file is in UTF-16; save it as UTF-8");
}

}  // namespace
}  // namespace cairn
