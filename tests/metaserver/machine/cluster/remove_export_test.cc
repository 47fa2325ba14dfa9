#include "tests/metaserver/machine/apply/exporting.h"

namespace cairn::testing {
namespace {

class RemoveExportTest : public ExportingTest {};
CAIRN_OVER_BOTH_STORES(RemoveExportTest);

TEST_P(RemoveExportTest, TheLastOneGoesOnlyByForceAndSerialsAreNotReused) {
  Export("a", "/");
  Export("b", "/");
  EXPECT_EQ(Unexport("a"), Code::kOk);
  EXPECT_EQ(Unexport("a"), Code::kNotFound);
  EXPECT_EQ(Unexport("b"), Code::kNotEmpty);
  EXPECT_EQ(Unexport("b", /*force=*/true), Code::kOk);
  EXPECT_EQ(fs_.State().export_count(), 0u);
  EXPECT_EQ(Export("a", "/").export_serial(), 3u);
}

}  // namespace
}  // namespace cairn::testing
