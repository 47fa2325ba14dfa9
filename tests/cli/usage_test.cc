// What `cairn` says when it is called wrongly or cannot do what it is asked.
#include "cli/usage.h"

#include "tests/cli/fleet_test.h"

namespace cairn {
namespace {

class UsageTest : public FleetTest {
 protected:
  int Type(std::vector<std::string> words) {
    out_.str("");
    err_.str("");
    return static_cast<int>(RunCairn(std::move(words), Console{out_, err_, false}));
  }
  std::string Refusal(std::vector<std::string> words) {
    EXPECT_EQ(Type(std::move(words)), 2);
    return err_.str();
  }
};

TEST_F(UsageTest, CairnAlonePrintsItsHelp) {
  EXPECT_EQ(Type({"--help"}), 0);
  const std::string help = out_.str();
  EXPECT_EQ(Type({}), 2);
  EXPECT_EQ(out_.str(), help);
  EXPECT_EQ(Type({"help", "server", "drain"}), 0);
  EXPECT_THAT(out_.str(), testing::HasSubstr("--wait"));
}

TEST_F(UsageTest, TheHelpListsTheVerbsInGroups) {
  EXPECT_EQ(Type({"--help"}), 0);
  EXPECT_THAT(out_.str(), testing::ContainsRegex("\nServers and disks:\n  server [^\n]*\n  disk "));
  // A new verb needs a group in cli/help.cc.
  EXPECT_THAT(out_.str(), testing::ContainsRegex("\nOther commands:\n  version [^\n]*\n  manual "
                                                 "[^\n]*\n  completion [^\n]*\n\n"));
}

TEST_F(UsageTest, TheHelpNamesValuesAndDefaultsInPlainWords) {
  EXPECT_EQ(Type({"status", "--help"}), 0);
  EXPECT_THAT(out_.str(), testing::ContainsRegex("--every SECONDS +Refresh interval in seconds "
                                                 ".default 1.; needs --watch\n"));
  EXPECT_EQ(Type({"dev", "up", "--help"}), 0);
  EXPECT_THAT(out_.str(), testing::ContainsRegex("[(]default\\s+~/.local/state/cairn/dev"));
  EXPECT_EQ(Type({"disk", "set", "--help"}), 0);
  EXPECT_THAT(out_.str(), testing::ContainsRegex("Usage: cairn disk set .*--class [A-Z]+ "));
}

TEST_F(UsageTest, ASnapshotOfFilesIsNotPromised) {}

TEST_F(UsageTest, DfTakesTheFlagForUnitsAndNotForHelp) {
  AddServer(1);
  EXPECT_EQ(Ask({"df", "-h"}), 0);
  EXPECT_THAT(out_.str(), testing::StartsWith("DISK "));
  EXPECT_EQ(Type({"df", "--help"}), 0);
  EXPECT_THAT(out_.str(), testing::ContainsRegex("\n  --help +Print this help"));
}

TEST_F(UsageTest, TheVersionIsAVerbAndAnOption) {
  EXPECT_EQ(Type({"version"}), 0);
  const std::string version = out_.str();
  EXPECT_EQ(Type({"--version"}), 0);
  EXPECT_EQ(out_.str(), version);
}

TEST_F(UsageTest, AMistypedVerbGetsTheNearestOne) {
  EXPECT_EQ(Refusal({"help", "staus"}), Refusal({"staus"}));
  EXPECT_THAT(Refusal({"backup"}), testing::HasSubstr("cairn meta backup"));
  EXPECT_EQ(Refusal({"staus"}), "cairn: unknown command \"staus\"; did you mean \"status\"?\n");
  EXPECT_EQ(Refusal({"sevrer", "ls"}),
            "cairn: unknown command \"sevrer\"; did you mean \"server\"?\n");
  EXPECT_EQ(Refusal({"scurb", "status"}),
            "cairn: unknown command \"scurb\"; did you mean \"scrub\"?\n");
  EXPECT_EQ(Refusal({"server", "sl"}), "cairn: unknown command \"sl\"; did you mean \"ls\"?\n");
  EXPECT_EQ(Refusal({"init"}),
            "cairn: unknown command \"init\"; did you mean \"cairn cluster init\"?\n");
  EXPECT_EQ(Refusal({"lock", "pick"}),
            "cairn: unknown command \"pick\"; 'cairn lock --help' lists them\n");
}

TEST_F(UsageTest, AGroupAloneNamesItsVerbs) {
  EXPECT_EQ(Refusal({"lock"}), "cairn: 'cairn lock' requires a command: run, ls, break\n");
}

TEST_F(UsageTest, AMistypedOptionGetsTheNearestOne) {
  EXPECT_EQ(Refusal({"pool", "set", "--min-activ=2"}),
            "cairn: unknown option \"--min-activ\"; did you mean \"--min-active\"?\n");
}

TEST_F(UsageTest, ANameInPlaceOfANumberIsToldWhereTheNumbersAre) {
  EXPECT_EQ(
      Refusal({"disk", "drain", "hostA"}),
      "cairn: disk: invalid value 'hostA': expected a valid disk number; see 'cairn disk ls'\n");
  EXPECT_EQ(Refusal({"layout", "set", ".", "--copies", "0"}),
            "cairn: --copies: invalid value '0': expected a number of copies; give 1 or more\n");
}

TEST_F(UsageTest, APermissionErrorNamesTheCommand) {
  CLI::App app("", "cairn");
  app.add_subcommand("top");
  app.parse("top");
  const Status refusal(ErrorCode::kPermission, "web may not call ADMIN_GET_ACTIVITY; use another");
  EXPECT_EQ(NameRefusedCommand(app, refusal).message(), "web may not run 'cairn top'; use another");
}

TEST_F(UsageTest, ListIsAnotherNameForLs) {
  AddServer(1);
  EXPECT_EQ(Ask({"server", "list"}), 0);
  EXPECT_THAT(out_.str(), testing::HasSubstr("stone1"));
}

TEST_F(UsageTest, AFailureIsJsonTooWhenJsonIsAskedFor) {
  EXPECT_EQ(Refusal({"where", "--json"}), "cairn: path is required\n");
  EXPECT_EQ(out_.str(), "{\"error\":\"path is required\",\"exit_code\":2}\n");
}

TEST_F(UsageTest, MetaserversThatAreAwayForOneReasonAreNamedTogether) {
  for (int number = 1; number <= 3; ++number) group_.Stop(number);
  EXPECT_EQ(Ask({"status"}), 5);
  EXPECT_THAT(err_.str(), testing::MatchesRegex(
                              "cairn: no metaserver is reachable: [0-9.:]+, [0-9.:]+, [0-9.:]+ "
                              ".connection refused; is cairn-metaserver running there..\n"));
}

}  // namespace
}  // namespace cairn
