#include "common/server_command_line.h"

#include <gmock/gmock.h>

#include <vector>

namespace cairn {
namespace {

ServerCommandLine ParseAsMetaserver(std::vector<const char*> words) {
  words.insert(words.begin(), "cairn-metaserver");
  return ParseServerCommandLine("metaserver", "Keeps names", words);
}

TEST(ServerCommandLineTest, StartsWithTheDefaultFileOrWithTheNamedOne) {
  EXPECT_EQ(ParseAsMetaserver({}).exit_code, std::nullopt);
  EXPECT_EQ(ParseAsMetaserver({}).config_file, "");
  const ServerCommandLine line = ParseAsMetaserver({"--config", "/a b.toml"});
  EXPECT_EQ(line.exit_code, std::nullopt);
  EXPECT_EQ(line.config_file, "/a b.toml");
}

TEST(ServerCommandLineTest, EndsWithSuccessAfterTheHelpOrTheVersion) {
  ::testing::internal::CaptureStdout();
  EXPECT_EQ(ParseAsMetaserver({"--version"}).exit_code, 0);
  EXPECT_EQ(ParseAsMetaserver({"--help"}).exit_code, 0);
  EXPECT_THAT(::testing::internal::GetCapturedStdout(),
              ::testing::AllOf(::testing::StartsWith("cairn-metaserver 0."),
                               ::testing::HasSubstr("/etc/cairn/metaserver.toml")));
}

TEST(ServerCommandLineTest, RefusesAnEmptyNameAndAnUnknownOption) {
  EXPECT_GT(ParseAsMetaserver({"--config", ""}).exit_code, 0);
  EXPECT_GT(ParseAsMetaserver({"--confg", "a.toml"}).exit_code, 0);
}

}  // namespace
}  // namespace cairn
