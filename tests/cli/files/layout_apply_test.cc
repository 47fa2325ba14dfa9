#include "cli/files/layout_apply.h"

#include <nlohmann/json.hpp>

#include "tests/cli/files/layout_walk_fixture.h"

namespace cairn {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class LayoutApplyTest : public LayoutWalkFixture {
 protected:
  ErrorCode Apply(const LayoutApplyFlags& flags) {
    const Result<Json> answer = ApplyLayoutToPath(walker_, "dir", flags, console_);
    return answer ? ErrorCode::kOk : answer.error().code();
  }
};

TEST_F(LayoutApplyTest, ADryWalkComesBeforeTheRealOne) {
  EXPECT_EQ(Apply({}), ErrorCode::kOk);
  EXPECT_THAT(calls_, ElementsAre("dry first", "dry second", "real first", "real second"));
  EXPECT_THAT(out_.str(), HasSubstr("dir: 2 files examined, 8.0 MiB to move\n"));
}

TEST_F(LayoutApplyTest, ALessSafeMoveNeedsTheFlag) {
  page_ = PageWithMove(1, 3, 4);
  EXPECT_EQ(Apply({}), ErrorCode::kNotEmpty);
  EXPECT_THAT(calls_, ElementsAre("dry first", "dry second"));
  EXPECT_EQ(Apply({.less_safe = true}), ErrorCode::kOk);
  EXPECT_EQ(calls_.back(), "real second");
}

TEST_F(LayoutApplyTest, NoFlagAllowsAMoveThatDoesNotFit) {
  page_ = PageWithMove(2, 3, 4096);
  EXPECT_EQ(Apply({.less_safe = true}), ErrorCode::kNoSpace);
  EXPECT_THAT(calls_, ElementsAre("dry first", "dry second"));
}

TEST_F(LayoutApplyTest, ADryRunNotesRefusalsAndChangesNothing) {
  page_ = PageWithMove(2, 3, 4096);
  EXPECT_EQ(Apply({.is_dry_run = true}), ErrorCode::kOk);
  EXPECT_THAT(calls_, ElementsAre("dry first", "dry second"));
  EXPECT_THAT(out_.str(), HasSubstr("would be refused: moving from pool 2"));
  EXPECT_THAT(out_.str(), HasSubstr("would be refused: not enough space"));
}

TEST_F(LayoutApplyTest, JsonComesWithoutText) {
  const Json answer = ApplyLayoutToPath(walker_, "dir", {.json = true}, console_).value();
  EXPECT_EQ(answer["files"], "2");
  EXPECT_EQ(answer["is_settled"], false);
  EXPECT_EQ(out_.str(), "");
}

}  // namespace
}  // namespace cairn
