#include "cli/coordination/transaction_paths.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/cli/scratch_directory.h"

namespace cairn {
namespace {

// Returns the common directory as it is named below `root`, and then the paths.
std::string PathsOfSteps(const ScratchDirectory& root, const std::vector<std::string>& paths,
                         bool is_sequential = false) {
  v1::TransactRequest request;
  for (const std::string& path : paths) {
    v1::Step& step = *request.add_steps();
    step.set_path(root.path() + "/" + path);
    step.set_is_sequential(is_sequential);
  }
  const std::filesystem::path top = MovePathsBelowOneDirectory(request).value();
  std::string text = top.lexically_relative(std::filesystem::canonical(root.path())).string() + ":";
  for (const v1::Step& step : request.steps()) text += " " + step.path();
  return text;
}

TEST(TransactionPaths, TheyBeginAtTheDeepestDirectoryThatExists) {
  const ScratchDirectory root;
  root.Write("a/b/f", "");
  root.Write("a/bb/f", "");
  EXPECT_EQ(PathsOfSteps(root, {"a/b/f", "a/b/g"}), "a/b: f g");
  EXPECT_EQ(PathsOfSteps(root, {"a/b/f", "a/bb/f"}), "a: b/f bb/f");
  EXPECT_EQ(PathsOfSteps(root, {"a/new/deep/f"}), "a: new/deep/f");
  EXPECT_EQ(PathsOfSteps(root, {"a//b/", "a/b/../bb/."}), "a: b bb");
}

TEST(TransactionPaths, OnlyTheLastNameMayStayASymbolicLink) {
  const ScratchDirectory root;
  root.Write("v1/f", "");
  std::filesystem::create_symlink("v1", root.path() + "/current");
  EXPECT_EQ(PathsOfSteps(root, {"current", "current/f"}), ".: current v1/f");
}

TEST(TransactionPaths, APrefixKeepsItsSlash) {
  const ScratchDirectory root;
  root.Write("a/f", "");
  EXPECT_EQ(PathsOfSteps(root, {"a/", "b/", "a/.", "n-"}, /*is_sequential=*/true),
            ".: a/ b/ a/ n-");
  EXPECT_EQ(PathsOfSteps(root, {"a/"}, /*is_sequential=*/true), "a: ");
}

}  // namespace
}  // namespace cairn
