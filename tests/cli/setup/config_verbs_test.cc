#include <gmock/gmock.h>

#include <sstream>

#include "cli/app/app.h"
#include "cli/setup/config_texts.h"
#include "tests/cli/scratch_directory.h"

namespace cairn {
namespace {

class ConfigVerbsTest : public testing::Test {
 protected:
  // The output, or the exit code and the error.
  static std::string Cairn(std::vector<std::string> arguments) {
    std::ostringstream out;
    std::ostringstream err;
    const int code = static_cast<int>(RunCairn(std::move(arguments), Console{out, err, false}));
    return code == 0 ? out.str() : fmt::format("{} {}", code, err.str());
  }
  static std::string Effective(ConfigKind kind, const std::string& text) {
    return EffectiveConfigText(kind, HostConfig::Parse(kind, "f", text).value(), false);
  }

  ScratchDirectory scratch_;
  const std::string client_ =
      scratch_.Write("client.toml", "metaservers = ['a']\n[tls]\ncertificate = '/c'\nkey = '/k'\n");
};

TEST_F(ConfigVerbsTest, NeitherAScaffoldNorWhatIsShownChangesAValue) {
  for (const ConfigKind kind : kConfigKinds) {
    const std::string defaults = Effective(kind, "");
    EXPECT_EQ(Effective(kind, Cairn({"config", "scaffold", ConfigKindName(kind)})), defaults);
    EXPECT_EQ(Effective(kind, defaults), defaults);
  }
}

TEST_F(ConfigVerbsTest, EveryKeyOfAScaffoldCanBeSwitchedOn) {
  for (const ConfigKind kind : kConfigKinds) {
    for (const ConfigKey& key : ConfigKeys(kind)) {
      std::string text = ConfigScaffold(kind, {});
      text.erase(text.find("#" + key.name + " = "), 1);
      EXPECT_NE(HostConfig::Parse(kind, "f", text).value().origin(key.name), "") << key.name;
    }
  }
}

TEST_F(ConfigVerbsTest, AScaffoldNamesTheMetaservers) {
  EXPECT_THAT(Cairn({"config", "scaffold", "client", "--metaservers", "a,b:9,[::1]"}),
              testing::HasSubstr("\nmetaservers = [\"a\", \"b:9\", \"[::1]\"]\n"));
  EXPECT_THAT(Cairn({"config", "scaffold", "client", "--json"}),
              testing::StartsWith(R"({"file":"/etc/cairn/client.toml","text":"# /etc/cairn/)"));
}

TEST_F(ConfigVerbsTest, ShowTellsEachValueAndItsOrigin) {
  const std::string ca = client_.substr(0, client_.rfind('/')) + "/tls/ca.crt";
  EXPECT_EQ(Cairn({"config", "show", "client", "--file", client_, "--origin"}),
            fmt::format(R"(metaservers = ["a"]                                 # {0}:1
mount_source = "a:7400"                             # default
{1:<50}  # default
tls.certificate = "/c"                              # {0}:3
tls.key = "/k"                                      # {0}:4
)",
                        client_, "tls.ca = \"" + ca + "\""));
  EXPECT_THAT(Cairn({"config", "show", "client", "--file", client_, "--json"}),
              testing::StartsWith(R"({"metaservers":{"value":["a"],"origin":")" + client_ +
                                  R"(:1"},"mount_source":{"value":"a:7400","origin":"default"},)"));
}

TEST_F(ConfigVerbsTest, CheckAcceptsAGoodFileAndNamesThePlaceOfAnError) {
  EXPECT_EQ(Cairn({"config", "check", "--file", client_}), client_ + ": ok\n");
  EXPECT_EQ(Cairn({"config", "check", "--file", client_, "--json"}),
            R"({"files":[{"kind":"client","file":")" + client_ + "\",\"exists\":true}]}\n");
  EXPECT_EQ(Cairn({"config", "check", "metaserver", "--file", client_}),
            "2 cairn: " + client_ + ":1:1: unknown key 'metaservers'\n");
  EXPECT_THAT(Cairn({"config", "check", "client", "--file", client_ + ".absent"}),
              testing::StartsWith("3 cairn: "));
}

TEST_F(ConfigVerbsTest, CheckRefusesValuesThatCannotBeMeant) {
  const auto check = [&](const std::string& kind, const std::string& line) {
    const std::string file = scratch_.Write(kind + ".toml", "metaservers = ['a']\n" + line);
    return Cairn({"config", "check", "--file", file});
  };
  for (const char* line : {"host = 'node1:7410'", "host = '[::1]'", "host = ''", "host = '0.0.0.0'",
                           "directory = '~/cairn'", "directories = ['/a', '~/b']",
                           "log.file = '~/log'", "unix_socket = '~/s'", "tls.ca = '~/ca.crt'"}) {
    EXPECT_THAT(check("chunkserver", line), testing::ContainsRegex("^2 cairn: .*toml:2: ")) << line;
  }
  for (const char* line : {"tls.key = ''", "tls.ca = ''", "mount_source = 'a:x'"}) {
    EXPECT_THAT(check("client", line), testing::ContainsRegex("^2 cairn: .*toml:2: ")) << line;
  }
  for (const char* line : {"host = 'node1'", "host = '10.0.0.1'", "host = 'fd00::1'",
                           "directory = 'data~'", "log.file = ''", "rack = '~'"}) {
    EXPECT_THAT(check("chunkserver", line), testing::EndsWith(": ok\n")) << line;
  }
}

TEST_F(ConfigVerbsTest, ADirectoryAsTheSourceOfAMountIsToldItsColon) {
  EXPECT_EQ(Cairn({"mount", "--print-fstab", "/scratch", "/mnt"}),
            "2 cairn: invalid source '/scratch': no metaserver specified; "
            "did you mean ':/scratch'?\n");
}

TEST_F(ConfigVerbsTest, WrongUsageEndsWithCodeTwo) {
  const std::vector<std::vector<std::string>> lines = {
      {"config", "show"},
      {"config", "scaffold", "server"},
      {"config", "scaffold", "metaserver", "--metaservers", "a"},
      {"config", "scaffold", "client", "--metaservers", "a,,b"},
      {"config", "scaffold", "client", "--metaservers", "unix:/s"},
      {"config", "check", "--file", "other.toml"}};
  for (const auto& line : lines) EXPECT_THAT(Cairn(line), testing::StartsWith("2 cairn: "));
}

TEST_F(ConfigVerbsTest, AMountOfTheConfiguredClusterNeedsAMountPoint) {
  const std::string refusal = "2 cairn: missing mount point; usage: cairn mount :/ MOUNTPOINT\n";
  EXPECT_EQ(Cairn({"mount", ":/"}), refusal);
  EXPECT_EQ(Cairn({"mount", "--print-unit", ":/"}), refusal);
}

}  // namespace
}  // namespace cairn
