#include "metaserver/leader/access/export_scope.h"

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
