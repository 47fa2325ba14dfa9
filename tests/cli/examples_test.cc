// The examples in help texts cover every command and are valid command lines.
#include "cli/examples.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iomanip>
#include <sstream>

#include "cli/command_tree.h"
#include "cli/coordination/guarded_command.h"
#include "cli/help.h"
#include "cli/verb.h"

namespace cairn {
namespace {

// Returns the arguments in reverse order, as CLI11 expects them.
std::vector<std::string> ArgumentsOfExample(const std::string& example) {
  std::istringstream line(example.substr(example.find(' ')));
  std::vector<std::string> words;
  for (std::string word; line >> std::quoted(word, '\'');) words.push_back(word);
  JoinCommandWords(words);
  std::reverse(words.begin(), words.end());
  return words;
}

TEST(ExamplesTest, TheHelpOfEveryCommandHasAnExample) {
  CLI::App app("", "cairn");
  Action chosen;
  AddVerbs(app, chosen);
  const CommandNode root = DescribeCommand(app);
  for (const CommandNode* command : AllCommands(root)) {
    EXPECT_THAT(HelpText(*command), testing::HasSubstr("\nExamples:\n  $ " + command->Path(" ")));
  }
}

TEST(ExamplesTest, EveryExampleParses) {
  for (const std::string_view example : AllExamples()) {
    CLI::App app("", "cairn");
    Action chosen;
    app.require_subcommand(1);
    AddVerbs(app, chosen);
    EXPECT_NO_THROW(app.parse(ArgumentsOfExample(std::string(example)))) << example;
    EXPECT_TRUE(chosen != nullptr) << example;
  }
}

TEST(ExamplesTest, AGroupShowsThreeExamplesAndOnlyWholeWordsMatch) {
  EXPECT_THAT(ExamplesOf("cairn server"), testing::SizeIs(3));
  EXPECT_THAT(ExamplesOf("cairn stat"), testing::IsEmpty());
}

}  // namespace
}  // namespace cairn
