#include "tests/metaserver/machine/apply/exporting.h"

namespace cairn::testing {
namespace {

class SetExportTest : public ExportingTest {};
CAIRN_OVER_BOTH_STORES(SetExportTest);

TEST_P(SetExportTest, OnlyAChangeTakesANewSerial) {
  ASSERT_EQ(fs_.MakeDirectory("/web"), Code::kOk);
  EXPECT_TRUE(Export("web", "/").changed());
  EXPECT_FALSE(Export("web", "/").changed());
  EXPECT_EQ(Export("web", "/").export_serial(), 1u);
  EXPECT_EQ(Export("web", "/web").export_serial(), 2u);
  EXPECT_EQ(fs_.State().export_count(), 1u);
}

TEST_P(SetExportTest, AFileCannotBeExported) {
  ASSERT_EQ(fs_.MakeFile("/file"), Code::kOk);
  EXPECT_EQ(Namespace::CodeOf(Export("web", "/file")), Code::kNotDirectory);
  EXPECT_EQ(fs_.State().export_count(), 0u);
}

}  // namespace
}  // namespace cairn::testing
