#include "common/format.h"

#include <gmock/gmock.h>

#include "common/ids.h"
#include "common/status.h"

namespace cairn {

namespace {

TEST(FormatTest, IdsAndStatusesTakeTheSpecifiersOfNumbersAndStrings) {
  EXPECT_EQ(fmt::format("{} {:04x}", InodeId(UINT64_MAX), ServerId(255)),
            "18446744073709551615 00ff");
  EXPECT_EQ(fmt::format("{:>5}", ChunkId{InodeId(7), 3}), "  7/3");
  const Status status(ErrorCode::kBusy, "{braces}");
  EXPECT_EQ(fmt::format("{}", status), status.ToString());
}

}  // namespace

}  // namespace cairn
