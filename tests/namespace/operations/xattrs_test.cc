#include "namespace/operations/xattrs.h"

#include "permissions/xattr_rules.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

class XattrsTest : public NamespaceTest {};
CAIRN_OVER_BOTH_STORES(XattrsTest);

TEST_P(XattrsTest, AnInodeHasSoManyBytesOfThemAndNoMore) {
  fs_.MakeFile("/x");
  const std::string value(kMaxXattrBytes, 'v');
  size_t fitting = 0;
  while (fs_.SetXattr("/x", "user." + std::to_string(fitting), value) == Code::kOk) ++fitting;
  EXPECT_EQ(fitting, kMaxXattrTotalBytes / kMaxXattrBytes - 1);
  EXPECT_EQ(fs_.SetXattr("/x", "user.more", value), Code::kNoSpace);
  EXPECT_EQ(fs_.SetXattr("/x", "user.0", value), Code::kOk);  // in the place of the old one
  EXPECT_EQ(fs_.Stat("/x").xattrs(), fitting);
}

// listxattr(2) fails for ever when the names do not fit.
TEST_P(XattrsTest, AllNamesFitIntoOneList) {
  fs_.MakeFile("/x");
  size_t bytes = 0;
  for (uint32_t i = 0;; ++i) {
    std::string name = fmt::format("user.{:0>250}", i);
    if (fs_.SetXattr("/x", name, "") != Code::kOk) break;
    bytes += name.size() + 1;
  }
  EXPECT_LE(bytes, kMaxXattrListBytes);
  EXPECT_GT(bytes, kMaxXattrListBytes - 400);
}

}  // namespace

}  // namespace cairn::testing
