#include "cli/files/shell_scanner.h"

#include <gtest/gtest.h>

#include <string>

namespace cairn {
namespace {

TEST(ShellScannerTest, FindsTheNameAndTheEndOfTheFinalCommand) {
  const FinalCommand last = FindFinalCommand("a | B=1 2>c 'd' e ;\n");
  EXPECT_EQ(last.name, "'d'");
  EXPECT_EQ(last.name_offset, 12U);
  EXPECT_EQ(last.end_offset, 17U);
  EXPECT_TRUE(last.has_arguments && last.is_terminated && !last.has_open_redirection);
}

TEST(ShellScannerTest, FindsNoNameWhereAnotherWordWouldNotBeAnArgument) {
  for (const char* script : {"", "a &&", "a &\\\n&", "a; B\\\n=1", "a; B+=1", "a; >|b", "a # b",
                             "a \"", "a `", "a ${", "a $(b", "a \\", "a <<E\nb", "a )", "a >&"}) {
    EXPECT_EQ(FindFinalCommand(script).name, "") << script;
  }
}

TEST(ShellScannerTest, DeepNestingDoesNotExhaustTheStack) {
  std::string script;
  for (int level = 0; level < 100'000; ++level) script += "$(";
  EXPECT_EQ(FindFinalCommand(script).name, "");
}

}  // namespace
}  // namespace cairn
