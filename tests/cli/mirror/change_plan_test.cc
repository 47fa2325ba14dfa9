#include "cli/mirror/change_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::mirroring {
namespace {

using ::testing::ElementsAre;

class ChangePlanTest : public ::testing::Test {
 protected:
  void Add(v1::ChangeKind kind, const std::string& path, const std::string& other_path = "") {
    v1::Difference& difference = diff_.emplace_back();
    difference.set_kind(kind);
    difference.set_path(path);
    difference.set_other_path(other_path);
    difference.set_inode(diff_.size());
  }
  static std::vector<std::string> Texts(const std::vector<ChangePlan::Step>& steps) {
    std::vector<std::string> texts;
    texts.reserve(steps.size());
    for (const ChangePlan::Step& step : steps) texts.push_back(step.path + ">" + step.staged_name);
    return texts;
  }

  std::vector<v1::Difference> diff_;
};

TEST_F(ChangePlanTest, ARenamedFileLeavesItsDirectoryBeforeThatIsRemoved) {
  Add(v1::CHANGE_REMOVED, "a");
  Add(v1::CHANGE_REMOVED, "a/junk");
  Add(v1::CHANGE_RENAMED, "b/new", "a/old");
  const ChangePlan plan = PlanChanges(diff_, 0xf);
  EXPECT_THAT(Texts(plan.detached), ElementsAre("a/old>f-3", "a>"));
  EXPECT_EQ(plan.root.children.at("b").children.at("new").staged_name, "f-3");
}

TEST_F(ChangePlanTest, ANewLinkKeepsTheOldFile) {
  Add(v1::CHANGE_CREATED, "link", "file");
  const ChangePlan plan = PlanChanges(diff_, 0xf);
  EXPECT_THAT(Texts(plan.kept), ElementsAre("file>f-1"));
  EXPECT_TRUE(plan.root.children.at("link").is_link);
}

TEST_F(ChangePlanTest, TheSourcesOwnStateNeverMovesThatOfTheTarget) {
  Add(v1::CHANGE_REMOVED, ".cairn-mirror/state");
  Add(v1::CHANGE_RENAMED, "aside", ".cairn-mirror");
  EXPECT_TRUE(PlanChanges(diff_, 1).detached.empty());
}

TEST_F(ChangePlanTest, AReversedDiffFetchesStagedFilesBack) {
  Add(v1::CHANGE_RENAMED, ".cairn-mirror/staging/1-9", "file");
  Add(v1::CHANGE_CREATED, "half");
  const ChangePlan plan = PlanChanges(Reversed(diff_), 2);
  EXPECT_THAT(Texts(plan.detached), ElementsAre(".cairn-mirror/staging/1-9>2-1", "half>"));
  EXPECT_EQ(plan.root.children.at("file").staged_name, "2-1");
}

}  // namespace
}  // namespace cairn::mirroring
