// Of test_main.cc, by the program that it is the main() of.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

namespace cairn {
namespace {

using ::testing::HasSubstr;

TEST(TestMainTest, DISABLED_EndsTheProgram) {
  std::raise(SIGKILL);
}

TEST(TestMainTest, DISABLED_ComesBehindIt) {}

TEST(TestMainTest, ATestThatEndsTheProgramFailsAloneAndTheNextOneRuns) {
  const std::string program = std::filesystem::read_symlink("/proc/self/exe");
  const std::string words =
      " --gtest_also_run_disabled_tests --gtest_filter='TestMainTest.DISABLED_*'"
      " 2>&1";
  FILE* output = popen((program + words).c_str(), "r");
  ASSERT_NE(output, nullptr);
  std::string text;
  std::array<char, 4096> piece;
  while (const size_t got = std::fread(piece.data(), 1, piece.size(), output)) {
    text.append(piece.data(), got);
  }
  const int status = pclose(output);
  EXPECT_THAT(text, HasSubstr("TestMainTest.DISABLED_EndsTheProgram ended the program: Killed"));
  EXPECT_THAT(text, HasSubstr("[       OK ] TestMainTest.DISABLED_ComesBehindIt"));
  EXPECT_EQ(WEXITSTATUS(status), EXIT_FAILURE);
}

}  // namespace
}  // namespace cairn
