#include "metaserver/access/export_scope.h"

#include <gmock/gmock.h>
#include <sys/stat.h>

#include "permissions/access.h"

namespace cairn::testing {
namespace {

v1::Export Squashing(v1::SquashMode mode) {
  v1::Export rule;
  rule.set_squash(mode);
  rule.set_anonymous_uid(70);
  rule.set_anonymous_gid(80);
  return rule;
}

TEST(ExportScopeTest, SquashingReplacesUsersAndGroups) {
  const auto squashed = [](v1::SquashMode mode, uint32_t uid) {
    v1::Caller caller;
    caller.set_uid(uid);
    caller.add_groups(0);
    caller.add_groups(9);
    SquashCaller(Squashing(mode), caller);
    std::vector<uint32_t> ids{caller.uid(), caller.gid()};
    for (const uint32_t group : caller.groups()) ids.push_back(group);
    return ids;
  };
  EXPECT_THAT(squashed(v1::SQUASH_NONE, 0), ::testing::ElementsAre(0, 0, 0, 9));
  EXPECT_THAT(squashed(v1::SQUASH_ROOT, 0), ::testing::ElementsAre(70, 80));
  EXPECT_THAT(squashed(v1::SQUASH_ROOT, 5), ::testing::ElementsAre(5, 80, 80, 9));
  EXPECT_THAT(squashed(v1::SQUASH_ALL, 5), ::testing::ElementsAre(70, 80));
}

TEST(ExportScopeTest, AFileIsClosedOnlyIfNoPermittedUserCanReadIt) {
  const auto readable = [](v1::SquashMode mode, uint32_t uid, uint32_t gid, uint32_t bits) {
    v1::Attributes attributes;
    attributes.set_uid(uid);
    attributes.set_gid(gid);
    attributes.set_mode(S_IFREG | bits);
    return SomeCallerMay(Squashing(mode), attributes, kMayRead);
  };
  EXPECT_TRUE(readable(v1::SQUASH_NONE, 0, 0, 0));
  EXPECT_FALSE(readable(v1::SQUASH_ROOT, 0, 0, 0660));
  EXPECT_TRUE(readable(v1::SQUASH_ROOT, 0, 5, 0660));
  EXPECT_TRUE(readable(v1::SQUASH_ROOT, 5, 0, 0600));
  EXPECT_FALSE(readable(v1::SQUASH_ALL, 5, 5, 0660));
  EXPECT_TRUE(readable(v1::SQUASH_ALL, 5, 80, 0660));
  EXPECT_TRUE(readable(v1::SQUASH_ALL, 70, 5, 0));
}

}  // namespace
}  // namespace cairn::testing
